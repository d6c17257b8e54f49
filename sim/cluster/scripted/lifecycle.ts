/** Scripts about the orders, the versions and the health of an application that does no work. */

import type { OrderRequest } from '../../../src/application/supervisor/next-orders.ts';
import type { Supervision } from '../../../src/application/supervisor/supervisor.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { sleep } from '../../../src/base/system/waiting.ts';
import type { Tenure } from '../../../src/cluster/control/tenure.ts';
import { HEALTH } from '../lifecycle/host.ts';
import type { Machine, Running } from '../machine.ts';
import { SHARED } from '../sessions.ts';
import type { ScriptSteps } from './steps.ts';

const TIMEOUT_MS = 20_000;
const SLOW_INSPECTION_MS = 15_000;

/** A stopped application stays stopped when it moves. */
export async function moveWhileStopped(steps: ScriptSteps): Promise<void> {
  const { first, world } = steps;
  await supervise(steps, first);
  const tenures = await supervise(steps, steps.otherThan(first));
  await steps.demand(first, 'app stop', order('stop'));
  await steps.demand(first, 'app move', order('move'));
  if (tenures.length > 0) world.violate('application', 'a move has started a stopped application');
}

/** A move names the node that has the tenure. That node is lost before its copy has answered. */
export async function moveToLostHost(steps: ScriptSteps): Promise<void> {
  const { first } = steps;
  const standby = steps.otherThan(first);
  const health = { ...HEALTH, probe: () => Promise.reject(new Error('connection refused')) };
  await supervise(steps, first, { health });
  await supervise(steps, standby);
  const run = order('move', first.id);
  const refused = steps.expectRefusal(standby, { what: 'app move', code: 'not-followed', run });
  await steps.pause(500);
  await Promise.all([steps.inject('kill', first, 5000), refused]);
}

/** A node decides to start its version. Before it claims a tenure, a newer one comes and goes. */
export async function claimLate(steps: ScriptSteps): Promise<void> {
  const { first, world } = steps;
  const slow = steps.otherThan(first);
  const checked = Promise.withResolvers<void>();
  const tenures = await supervise(steps, slow, {
    inspect: () => Promise.resolve('1.9'),
    check: () => checked.promise,
  });
  await supervise(steps, first, { inspect: () => Promise.resolve('1.10') });
  await steps.inject('kill', first, 5000);
  await slow.ask(async () => checked.resolve());
  await steps.pause(3000);
  if (tenures.length > 0) world.violate('application', 'version 1.9 has started after 1.10');
}

/** A newer version is installed between a node's claim and its start. No older one may follow. */
export async function deployAfterClaim(steps: ScriptSteps): Promise<void> {
  const { first, world } = steps;
  let version = '1.9';
  const started = await supervise(steps, first, {
    inspect: () => Promise.resolve(version),
    begin: async () => {
      version = '1.10';
    },
  });
  if (started.length === 0) world.violate('application', 'version 1.10 has not started');
  const standby = steps.otherThan(first);
  const tenures = await supervise(steps, standby, { inspect: () => Promise.resolve('1.9') });
  await steps.inject('kill', first, 5000);
  await steps.pause(3000);
  if (tenures.length > 0) world.violate('application', 'version 1.9 has started after 1.10');
}

/** Each inspection takes longer than a step may. That delays the start, and is no obstacle. */
export async function inspectSlowly(steps: ScriptSteps): Promise<void> {
  const { first, world } = steps;
  const { application, clock } = must(first.running, () => `${first.id} is down`).node;
  const inspect = (): Promise<string> => sleep(clock, SLOW_INSPECTION_MS).then(() => '1.0');
  const tenures = await supervise(steps, first, { inspect });
  await steps.pause(4 * SLOW_INSPECTION_MS);
  if (tenures.length !== 1) world.violate('application', `it has started ${tenures.length} times`);
  world.violate('application', application.instance?.obstacle?.message ?? null);
  world.violate('application', first.lines.find((line) => line.includes('not start')) ?? null);
  await steps.demand(steps.cluster.members.at(-1) ?? first, 'app status', async ({ node }) => {
    const { state } = await node.application.control.report();
    if (state !== 'serving') world.violate('application', `the report says that it is ${state}`);
  });
}

/** An inspection hangs after its node has got the tenure. The node says so, and another starts. */
export async function hangInInspection(steps: ScriptSteps): Promise<void> {
  const { first, world } = steps;
  let result = Promise.resolve(null);
  const begin = async (): Promise<void> => {
    result = new Promise(() => {});
  };
  await supervise(steps, first, { begin, inspect: () => result });
  const tenures = await supervise(steps, steps.otherThan(first));
  await steps.pause(75_000);
  if (tenures.length === 0) world.violate('application', 'no other node has taken over');
  if (!first.lines.some((line) => line.includes('a disk hangs')))
    world.violate('application', 'an inspection hangs in silence');
}

/** A copy cannot answer while its node has no majority. That is no failure of the copy. */
export async function probeWithoutMajority(steps: ScriptSteps): Promise<void> {
  const { cluster, first, world } = steps;
  const { application } = must(first.running, () => `${first.id} is down`).node;
  const probe = (): Promise<void> =>
    application.instance?.state === 'cut off'
      ? Promise.reject(new Error('503'))
      : Promise.resolve();
  await supervise(steps, first, { health: { ...HEALTH, probe } });
  const others = cluster.members.filter((one) => one !== first);
  await Promise.all(others.map((one) => steps.inject('kill', one, 3 * HEALTH.timeoutMs)));
  const { failure } = must(application.instance, () => 'No report');
  if (failure !== null) world.violate('application', `a healthy copy ${failure.reason}`);
}

/** A process of an earlier copy wants to write after the next copy has done so. */
export async function lockAfterRestart(steps: ScriptSteps): Promise<void> {
  const { first } = steps;
  const tenures = await supervise(steps, first);
  const lock = async (at: number): Promise<void> => {
    const connection = must(tenures[at], () => 'A copy has not started').connect(SHARED, () => {});
    await connection.begin(TIMEOUT_MS);
    await connection.lock(TIMEOUT_MS).finally(() => connection.release());
  };
  await steps.insist(first, 'lock', () => lock(0));
  await steps.demand(first, 'app restart', order('restart'));
  await steps.insist(first, 'lock', () => lock(1));
  await steps.expectRefusal(first, { what: 'old lock', code: 'forbidden', run: () => lock(0) });
}

/**
 * Gives a node the command until its process ends, and lets it begin a tenure that is free. Returns
 * a list that gets the tenure of each start.
 */
async function supervise(
  steps: ScriptSteps,
  machine: Machine,
  changes: Partial<Supervision> = {},
): Promise<readonly Tenure[]> {
  const tenures: Tenure[] = [];
  const start: Supervision['start'] = (tenure) => {
    const { promise: exited, resolve } = Promise.withResolvers<number>();
    tenures.push(tenure);
    return Promise.resolve({ exited, stop: () => resolve(0) });
  };
  const limits = { runsEverywhere: false, cutOffMs: TIMEOUT_MS, stopMs: 500, restarts: Infinity };
  const { signal } = new AbortController();
  await steps.demand(machine, 'supervise', async ({ node }) => {
    void node.application.supervise({ ...limits, start, ...changes }, signal);
  });
  await steps.pause(2000);
  return tenures;
}

function order(
  kind: OrderRequest['kind'],
  target: string | null = null,
): (running: Running) => Promise<unknown> {
  return ({ node }) =>
    node.application.control.order({ kind, node: target, allowsOlder: false }, TIMEOUT_MS);
}
