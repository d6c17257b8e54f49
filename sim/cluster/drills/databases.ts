/** Scripts whose faults meet the creation, the settings and the sleep of databases. */

import { sleep } from '../../../src/base/system/waiting.ts';
import { LOST_MS } from '../../../src/cluster/catalog/next-actions.ts';
import { SURVEY_MS } from '../../../src/replication/host/groups/repairs.ts';
import { TOPIC } from '../../../src/replication/replica/topics.ts';
import { LIMITED } from '../limits.ts';
import type { Machine, Running } from '../machine.ts';
import { append, fileWith, upload } from '../rows.ts';
import { SHARED } from '../sessions.ts';
import { intercept, type Stage } from './stage.ts';

/** Long enough for the catalog's leader to give up a node that is down. */
const COPY_MS = LOST_MS + 3000;

/** Makes more databases than a node may read again after one change. */
export async function createMany(stage: Stage): Promise<void> {
  for (let number = 0; number < 15; number++)
    await stage.expect(stage.first, 'create', ({ db }) => db.databases.create(`many${number}`));
}

/** A replica cannot reach the node that makes a copy, and a voter wakes the unfinished database. */
export async function copySlowly(stage: Stage): Promise<void> {
  const leader = stage.catalogLeader;
  const { node, agent } = stage.partsOf(leader);
  const maker = stage.draw.pick(
    stage.cluster.members.filter((one) => one !== leader && one.role === 'voter'),
  );
  using _slow = delayCopies(stage, maker);
  const repaired = stage.inject('cut-replica', maker, 3 * COPY_MS);
  await stage.world.sleep(COPY_MS);
  const loaded = stage.expect(maker, 'load', ({ db }) =>
    db.databases.load('loaded', upload(fileWith(-1))),
  );
  await stage.pause(1000);
  // A node that repairs its journal wakes every database like this.
  for (const id of agent.catalog.unsettled.keys())
    await leader.ask(async () => node.held.get(id)?.use((database) => database.caughtUp(1000)));
  await Promise.all([loaded, repaired]);
}

/** The node that converts a database is lost. The old database must take writes again. */
export async function abortConversion(stage: Stage): Promise<void> {
  const { first, cluster } = stage;
  using _slow = delayCopies(stage, first);
  const run = ({ db }: Running): Promise<void> =>
    db.databases.configure(SHARED, { protocol: 'chain' });
  void cluster.ask(first, { client: 'drill', what: 'convert', run });
  await stage.pause(1000);
  await stage.inject('kill', first, COPY_MS);
  await stage.demand(first, 'write', ({ db }) => append(db.database(SHARED), 1, false));
}

/** The leader of a database misses the changes of its settings in the catalog. */
export async function deafenLeader(stage: Stage): Promise<void> {
  for (let left = 8; left > 0; left--) {
    await stage.inject('deaf-catalog', await stage.leaderOf(LIMITED), 1500);
    await stage.pause(300);
  }
}

/** A database wakes, takes a write and sleeps without a node whose connections stay open. */
export async function sleepWithoutNode(stage: Stage): Promise<void> {
  const silent = stage.otherThan(stage.first);
  await stage.pause(SURVEY_MS + 2000);
  using _dropped = stage.dropCalls(TOPIC.logEnds, silent);
  const repaired = stage.inject('starve', silent, 3 * SURVEY_MS);
  await stage.world.sleep(2 * SURVEY_MS);
  await stage.demand(stage.first, 'write', ({ db }) => append(db.database(SHARED), 1, false));
  await repaired;
}

/** The keys of a client that has not used a database since its load count as expired. */
export async function transactAfterLoad(stage: Stage): Promise<void> {
  await stage.expect(stage.first, 'load', ({ db }) =>
    db.databases.load('loaded', upload(fileWith(-1))),
  );
  for (const machine of stage.cluster.members)
    await stage.expect(machine, 'transaction', ({ db }) =>
      append(db.database('loaded'), machine.number, true),
    );
}

/** The logs take entries, but no node has room for their history. None may try without a pause. */
export async function fillDisks(stage: Stage): Promise<void> {
  const repairs = stage.cluster.members.map((one) => stage.inject('full-disk', one, 10_000));
  await stage.demand(stage.first, 'configure and write', async ({ db }) => {
    await db.databases.configure(SHARED, { maxBytes: 1_000_000 });
    await append(db.database(SHARED), 1, false);
  });
  await Promise.all(repairs);
}

/** A follower needs a snapshot, and has no room for it. */
export async function refuseSnapshots(stage: Stage): Promise<void> {
  const leader = await stage.leaderOf('main');
  const full = stage.otherThan(leader);
  const starved = stage.inject('starve', full, 6000);
  await stage.expect(leader, 'write', ({ db }) => append(db, 1, false));
  await stage.pause(3000);
  await stage.expect(leader, 'compact', ({ node }) => node.database.compact());
  await Promise.all([starved, stage.inject('full-disk', full, 12_000)]);
  const failures = leader.lines.filter((line) => line.startsWith('Cannot send a snapshot'));
  stage.expectRare('snapshots', failures.length);
}

/** Makes each copy on a machine take `COPY_MS`, as if it were large. */
function delayCopies(stage: Stage, machine: Machine): Disposable {
  const { node, clock } = stage.partsOf(machine);
  return intercept(node.host, 'found', (found) => (id, write, team) => {
    const writeLate: typeof write = (path) => sleep(clock, COPY_MS).then(() => write(path));
    return found.call(node.host, id, writeLate, team);
  });
}
