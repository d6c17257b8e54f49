/** Scripts for databases that only some nodes have, or that only some vote in. */

import { must } from '../../../src/base/pure/assert.ts';
import type { Machine, Running } from '../machine.ts';
import { append, idsIn } from '../rows.ts';
import { SHARED } from '../sessions.ts';
import type { Stage } from './stage.ts';

/** `checkPlaced` then sees whether the node has given away all its copies. */
export async function drainLeader(stage: Stage): Promise<void> {
  const { id } = await stage.leaderOf(SHARED);
  await stage.expect(stage.first, `drain ${id}`, ({ db }) => db.cluster.drain(id));
}

/** A voter is switched off for good, so that the standby votes in its place. */
export async function loseVoter(stage: Stage): Promise<void> {
  const lost = must(stage.cluster.members[1], () => 'No second voter');
  await stage.pause(1000);
  lost.isLost = true;
  lost.retire();
  await stage.pause(30_000);
}

/** A node without a copy reads, while the leader that it knows misses a write. */
export async function readThroughOldLeader(stage: Stage): Promise<void> {
  const outsider = outsiderOf(stage);
  await write(stage, outsider, 1);
  const leader = await stage.leaderOf(SHARED);
  const followers = stage.cluster.members.filter((one) => one !== leader && one !== outsider);
  const repaired = stage.inject('starve', leader, 8000);
  await stage.pause(3000);
  await write(stage, stage.draw.pick(followers), 2);
  await stage.demand(outsider, 'read', async ({ db }) => {
    const ids = await idsIn(db.database(SHARED));
    if (!ids.includes(2)) stage.world.violate('names', `${outsider.id} reads [${ids.join()}]`);
  });
  await repaired;
}

/** A database has spread to all nodes. A new one reads at level `none` while it gets no entries. */
export async function readArrivingCopy(stage: Stage): Promise<void> {
  const { cluster, world } = stage;
  const run = ({ db }: Running): Promise<unknown[]> =>
    db.database(SHARED).query('SELECT name FROM sqlite_schema', [], { level: 'none' });
  await stage.expect(stage.first, 'copies 0', ({ db }) =>
    db.databases.configure(SHARED, { copies: 0 }),
  );
  await stage.pause(3000);
  const added = cluster.add('voter');
  const repaired = stage.inject('starve', added, 4000);
  for (let left = 10; left > 0; left--) {
    await stage.pause(300);
    const answer = await cluster.ask(added, { client: 'drill', what: 'glance', run });
    if (answer.kind === 'done' && answer.value.length === 0)
      world.violate('placement', `${added.id} reads an empty ${SHARED}`);
  }
  await repaired;
}

function outsiderOf({ first, cluster }: Stage): Machine {
  const { nodes } = must(first.running?.node.databases.knownAs(SHARED), () => 'Not listed');
  const outsider = cluster.members.find(({ id }) => !nodes.includes(id));
  return must(outsider, () => 'All nodes have a copy');
}

function write(stage: Stage, machine: Machine, id: number): Promise<void> {
  return stage.demand(machine, `write ${id}`, ({ db }) => append(db.database(SHARED), id, false));
}
