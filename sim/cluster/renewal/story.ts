/** The story in which every node is restarted and then replaced. `promises.ts` has its model. */

import { decodeText } from '../../../src/base/pure/bytes.ts';
import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { Calls } from '../../../src/replication/peer/calls.ts';
import { TOPIC } from '../../../src/replication/replica/topics.ts';
import type { Cluster } from '../cluster.ts';
import { drawFaults, drawQuiet, MILD_FAULTS, TIGHT_HISTORY_BYTES } from '../draw-plan.ts';
import { Faults } from '../faults.ts';
import { intercept } from '../intercept.ts';
import type { Machine, Running } from '../machine.ts';
import { idsIn } from '../rows.ts';
import type { States } from '../states.ts';
import type { Story } from '../story.ts';
import { MOVABLE, PromisedPast } from './promises.ts';

/** A node that runs this long without a fault has fetched what it lacked. */
const CALM_MS = 12_000;

/** How long one step of the operator may take, under faults. */
const STEP_MS = 120_000;

/** Each answer with a part of the past takes this long, as if the past were large. */
const TRANSFER_MS = 250;

/** The same for a dropped database during removals, so that it outlasts their moves. */
const SLOW_TRANSFER_MS = 4000;

/** How the old nodes go. */
type Departure = 'moves' | 'removals' | 'losses';

/** One story for each way in which nodes go. */
export const RENEWAL_STORIES: readonly Story[] = [
  renewal('moves'),
  renewal('removals'),
  renewal('losses'),
];

function renewal(departure: Departure): Story {
  return {
    name: `renewal/${departure}`,
    weight: 4,
    plan: (seed, draw) => ({
      ...drawQuiet(seed, draw),
      historyBytesMax: TIGHT_HISTORY_BYTES,
      trailingBytes: 0,
      faults: drawFaults(draw, MILD_FAULTS, {
        count: draw.below(5),
        untilMs: 20_000,
        longestMs: 3000,
      }),
    }),
    script: (cluster, states) => tell(cluster, states, departure),
  };
}

function delayTransfers(cluster: Cluster, states: States, departure: Departure): Disposable {
  return intercept(Calls.prototype, 'call', (call) => {
    return function (this: Calls, to, question, done): () => void {
      const isTransfer =
        question.topic === TOPIC.past && decodeText(question.body).includes('"read"');
      if (!isTransfer) return call.call(this, to, question, done);
      const nodes = cluster.machines.map(({ running }) => running && states.partsOf(running));
      const caller = nodes.find((parts) => parts?.node.opened.calls === this);
      const clock = caller?.clock;
      const { group } = JSON.parse(decodeText(question.body)) as { group: number };
      const isDropped = caller?.agent.catalog.retired.get(group)?.name === 'dropped-team';
      const isSlow = isDropped && departure === 'removals' && cluster.world.isWorking;
      const delayMs = isSlow ? SLOW_TRANSFER_MS : TRANSFER_MS;
      cluster.world.count('pieces of the past fetched');
      return call.call(this, to, question, (result) =>
        clock === undefined ? done(result) : void clock.after(delayMs, () => done(result)),
      );
    };
  });
}

async function tell(cluster: Cluster, states: States, departure: Departure): Promise<void> {
  using _slow = delayTransfers(cluster, states, departure);
  const { world } = cluster;
  const past = new PromisedPast(cluster);
  const old = [...cluster.machines];
  for (const machine of old) await awaitMember(cluster, machine);
  await past.begin();
  const faults = new Faults(cluster);
  for (const machine of old) {
    await machine.stop();
    await past.write();
    // The databases sleep, so the node needs a snapshot.
    await world.sleep(2 * world.plan.sleepAfterMs);
    machine.start();
    await awaitMember(cluster, machine);
    await past.write();
  }
  const writing = keepWriting(cluster, past);
  if (departure === 'losses') await loseInTurn(cluster, old);
  else await replaceTogether(cluster, old, departure);
  world.isWorking = false;
  await Promise.all([faults.repairAll(), writing]);
  await world.sleep(Math.max(0, world.faults.endedMs + CALM_MS - world.now));
  for (const machine of cluster.members) await awaitMember(cluster, machine);
  await past.check();
}

async function keepWriting({ world }: Cluster, past: PromisedPast): Promise<void> {
  const draw = world.drawFor('renewal');
  while (world.isWorking) {
    await past.write();
    await world.sleep(draw.pick([200, 1000, 5000]));
  }
}

/** Nothing but the cluster itself keeps the old nodes until the past has arrived. */
async function replaceTogether(
  cluster: Cluster,
  old: readonly Machine[],
  departure: Departure,
): Promise<void> {
  const added = old.map(() => cluster.add('voter'));
  for (const machine of added) await awaitMember(cluster, machine);
  const to = added.map(({ id }) => id);
  if (departure === 'moves') {
    for (const name of MOVABLE)
      await operate(cluster, `move ${name}`, ({ node }) => node.databases.placement.move(name, to));
    await awaitMoves(cluster);
  }
  // A node that is down is removed without its past, so no fault may hide all of them.
  await awaitCalm(cluster, 2000);
  await Promise.all(old.map((machine) => remove(cluster, machine)));
}

async function loseInTurn(cluster: Cluster, old: readonly Machine[]): Promise<void> {
  for (const machine of old) {
    cluster.joinThrough(cluster.members);
    await awaitMember(cluster, cluster.add('voter'));
    await awaitMoves(cluster);
    await cluster.world.sleep(CALM_MS / 2);
    await awaitCalm(cluster, CALM_MS);
    machine.retire();
    await remove(cluster, machine);
  }
}

async function awaitCalm({ world }: Cluster, calmMs: number): Promise<void> {
  while (world.faults.count > 0 || world.now < world.faults.endedMs + calmMs)
    await world.sleep(250);
}

/** Waits until a machine answers. */
export async function awaitMember(cluster: Cluster, machine: Machine): Promise<void> {
  const { world } = cluster;
  const read = { client: 'operator', what: 'read main', run: ({ db }: Running) => idsIn(db) };
  world.violate('available', await world.eventually(STEP_MS, () => cluster.insist(machine, read)));
}

/** Waits until no database moves. */
export function awaitMoves(cluster: Cluster): Promise<void> {
  return operate(cluster, 'await the moves', async ({ node }) => {
    const report = await node.databases.placement.report();
    if (report.remaining > 0) throw new QuorliteError('moved', JSON.stringify(report));
  });
}

/** Removes a node, and then switches its machine off. */
export async function remove(cluster: Cluster, machine: Machine): Promise<void> {
  machine.isDismissed = true;
  await operate(cluster, `remove ${machine.id}`, ({ db }) => db.cluster.remove(machine.id));
  machine.retire();
}

/** Repeats a request at the newest node until it succeeds. */
export async function operate(
  cluster: Cluster,
  what: string,
  run: (running: Running) => Promise<unknown>,
): Promise<void> {
  const { world, machines } = cluster;
  const attempt = (): Promise<string | null> =>
    cluster.insist(machines.at(-1) as Machine, { client: 'operator', what, run });
  world.violate('available', await world.eventually(STEP_MS, attempt));
}
