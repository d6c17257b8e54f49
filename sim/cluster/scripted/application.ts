/** Scripts whose faults meet the start, the commits and the succession of an application. */

import { must } from '../../../src/base/pure/assert.ts';
import { TOPIC } from '../../../src/replication/replica/topics.ts';
import { APPLICATION_DATABASES } from '../application-instance.ts';
import type { Machine } from '../machine.ts';
import type { ScriptSteps } from './steps.ts';

/** A standby takes over within this time. A copy without a majority goes on for longer. */
const TAKE_OVER_MS = 8000;

/** Longer than a commit waits for its answer, and shorter than its next attempt waits. */
const UNANSWERED_MS = 6000;

/** The only machine with the application's file is down at the first start. */
export async function startWithoutOwner(steps: ScriptSteps): Promise<void> {
  await steps.inject('kill', steps.first, TAKE_OVER_MS);
  await steps.pause(2000);
}

/** A standby must take over while the active node is away, and be the only one afterwards. */
export async function loseHost(steps: ScriptSteps): Promise<void> {
  const { world } = steps;
  for (const kind of steps.draw.shuffle(['isolate', 'power'] as const)) {
    const lost = await awaitHost(steps);
    const repaired = steps.inject(kind, lost, TAKE_OVER_MS);
    const complaint = await world.eventually(TAKE_OVER_MS - 500, () =>
      hostsOf(steps).some((one) => one !== lost) ? null : `no node takes over from ${lost.id}`,
    );
    world.violate('application', complaint);
    await repaired;
    await world.sleep(2000);
    if (hostsOf(steps).length > 1) world.violate('application', `${lost.id} is still active`);
  }
}

/** The application moves to a node that lacks its last commits. */
export async function moveToLaggard(steps: ScriptSteps): Promise<void> {
  const next = steps.otherThan(await awaitHost(steps));
  const repaired = steps.inject('starve', next, 7000);
  await steps.pause(2000);
  await Promise.all([moveTo(steps, next), repaired]);
}

/** A copy does not hear that it is deposed, and one of its databases hears it late. */
export async function fenceLate(steps: ScriptSteps): Promise<void> {
  const deposed = await awaitHost(steps);
  using _late = steps.delayHeaders(steps.draw.pick(APPLICATION_DATABASES), TAKE_OVER_MS);
  using _silent = steps.dropCalls(TOPIC.activeCopy, deposed);
  await steps.inject('deaf-catalog', deposed, 10_000);
}

/** The followers get a commit, but its node does not hear their answers. */
export async function loseAnswers(steps: ScriptSteps): Promise<void> {
  const { world } = steps;
  for (let left = 3; left > 0; left--) {
    const host = await awaitHost(steps);
    await steps.awaitMoment<number>('lock', (resolve) => (world.onLocked = resolve));
    await steps.inject('starve', host, UNANSWERED_MS);
  }
}

/** The application runs on a node that cannot lead its databases. */
export async function moveToReplica(steps: ScriptSteps): Promise<void> {
  await awaitHost(steps);
  await moveTo(steps, steps.otherThan(steps.first));
  await steps.pause(1000);
}

/** Each start fails after its tenure has begun, as with a broken mount. Attempts must get rare. */
export async function failEachStart(steps: ScriptSteps): Promise<void> {
  const { first, world } = steps;
  const stopping = new AbortController();
  let attempts = 0;
  const fail = (): Promise<never> => {
    attempts++;
    return Promise.reject(new Error(`attempt ${attempts} has failed`));
  };
  const supervision = { runsEverywhere: false, cutOffMs: 10_000, stopMs: 500, restarts: null };
  const supervised = steps.demand(first, 'supervise', ({ node }) =>
    node.application.supervise({ ...supervision, begin: fail, start: fail }, stopping.signal),
  );
  await world.sleep(10_000);
  steps.expectRare('starts', attempts);
  await first.ask(async () => stopping.abort());
  await supervised;
}

function hostsOf({ cluster }: ScriptSteps): Machine[] {
  return cluster.members.filter(({ running }) => running?.node.application.isActive === true);
}

/** Lets the application work for a while, and returns the machine of its copy. */
async function awaitHost(steps: ScriptSteps): Promise<Machine> {
  await steps.pause(3000);
  await steps.world.eventually(TAKE_OVER_MS, () => (hostsOf(steps).length > 0 ? null : 'none'));
  return must(hostsOf(steps)[0], () => 'No copy of the application is active');
}

function moveTo(steps: ScriptSteps, { id }: Machine): Promise<void> {
  return steps.insist(steps.first, `app move ${id}`, ({ node }) =>
    node.application.control.order({ kind: 'move', node: id, allowsOlder: false }, 10_000),
  );
}
