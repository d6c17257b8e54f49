/** Scripts for databases that only some nodes have, or that only some vote in. */

import { must } from '../../../src/base/pure/assert.ts';
import type { Machine, Running } from '../machine.ts';
import { append, idsIn } from '../rows.ts';
import { SHARED } from '../sessions.ts';
import type { ScriptSteps } from './steps.ts';

/** `checkPlaced` then sees whether the node has given away all its copies. */
export async function drainLeader(steps: ScriptSteps): Promise<void> {
  const { id } = await steps.leaderOf(SHARED);
  await steps.demand(steps.first, `drain ${id}`, ({ db }) => db.cluster.drain(id));
}

/** A voter is switched off for good, so that the standby votes in its place. */
export async function loseVoter(steps: ScriptSteps): Promise<void> {
  const lost = must(steps.cluster.members[1], () => 'No second voter');
  await steps.pause(1000);
  lost.isLost = true;
  lost.retire();
  await steps.pause(30_000);
}

/** A node without a copy reads, while the leader that it knows misses a write. */
export async function readThroughOldLeader(steps: ScriptSteps): Promise<void> {
  const outsider = outsiderOf(steps);
  await write(steps, outsider, 1);
  const leader = await steps.leaderOf(SHARED);
  const followers = steps.cluster.members.filter((one) => one !== leader && one !== outsider);
  const repaired = steps.inject('starve', leader, 8000);
  await steps.pause(3000);
  await write(steps, steps.draw.pick(followers), 2);
  await steps.insist(outsider, 'read', async ({ db }) => {
    const ids = await idsIn(db.database(SHARED));
    if (!ids.includes(2)) steps.world.violate('names', `${outsider.id} reads [${ids.join()}]`);
  });
  await repaired;
}

/** A database has spread to all nodes. A new one reads at level `none` while it gets no entries. */
export async function readArrivingCopy(steps: ScriptSteps): Promise<void> {
  const { cluster, world } = steps;
  const run = ({ db }: Running): Promise<unknown[]> =>
    db.database(SHARED).query('SELECT name FROM sqlite_schema', [], { level: 'none' });
  await steps.demand(steps.first, 'copies 0', ({ db }) =>
    db.databases.configure(SHARED, { copies: 0 }),
  );
  await steps.pause(3000);
  const added = cluster.add('voter');
  const repaired = steps.inject('starve', added, 4000);
  for (let left = 25; left > 0; left--) {
    await steps.pause(300);
    const answer = await cluster.ask(added, { client: 'script', what: 'glance', run });
    if (left === 1 && answer.kind !== 'done')
      world.violate('available', `${added.id} never gets its copy: ${JSON.stringify(answer)}`);
    if (answer.kind === 'done' && answer.value.length === 0)
      world.violate('placement', `${added.id} reads an empty ${SHARED}`);
  }
  await repaired;
}

/** A voter leaves while `main` spreads to new nodes that lag. `watchMoves` counts the voters. */
export async function leaveWhileSpreading(steps: ScriptSteps): Promise<void> {
  const { cluster, first } = steps;
  const leaving = steps.otherThan(first);
  const added = [cluster.add('voter'), cluster.add('voter')];
  const repairs = added.map((one) => steps.inject('starve', one, 6000));
  await steps.pause(2000);
  await Promise.all([steps.inject('remove', leaving, 500), ...repairs]);
}

function outsiderOf({ first, cluster }: ScriptSteps): Machine {
  const { nodes } = must(first.running?.node.databases.knownAs(SHARED), () => 'Not listed');
  const outsider = cluster.members.find(({ id }) => !nodes.includes(id));
  return must(outsider, () => 'All nodes have a copy');
}

function write(steps: ScriptSteps, machine: Machine, id: number): Promise<void> {
  return steps.insist(machine, `write ${id}`, ({ db }) => append(db.database(SHARED), id, false));
}
