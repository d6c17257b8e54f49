/** Compares the history on each node's disk with the states that the databases have had. */

import { MemoryDisk } from '../../src/base/disk/memory-disk.ts';
import type { DatabaseRecord } from '../../src/cluster/catalog/records.ts';
import { holdersIn } from '../../src/cluster/history/holders.ts';
import { withSource } from '../../src/cluster/history/local-history.ts';
import { LATEST, type Moment, momentText } from '../../src/database/history/moment.ts';
import { PageFile } from '../../src/database/history/page-file.ts';
import { rebuild } from '../../src/database/history/past.ts';
import type { Cluster } from './cluster.ts';
import type { Machine, Running } from './machine.ts';
import { momentsOf, type States, sumOf } from './states.ts';

/** How many groups a run checks of the client that goes back in time, and of all others. */
const GROUPS = 7;

/** Whether a fault or a limit may have taken some history of these groups from all nodes. */
export function mayHaveLost(cluster: Cluster, states: States, groups: readonly number[]): boolean {
  const { world, machines } = cluster;
  const isHit = (one: Machine): boolean =>
    one.hadDiskFault || one.isCorrupt || one.isDismissed || one.isLost;
  const spared = machines.flatMap((one) => (isHit(one) ? [] : (one.running ?? [])));
  const isKept = (group: number): boolean => spared.some((one) => states.hasApplied(one, group));
  const mayBeLost =
    world.plan.historyBytesMax !== undefined || (machines.some(isHit) && !groups.every(isKept));
  world.count(`histories ${mayBeLost ? 'that may be lost' : 'demanded'}`);
  return mayBeLost;
}

/** No node may rebuild a wrong state, or find damage without a cause. One must have each state. */
export async function checkHistories(cluster: Cluster, states: States): Promise<void> {
  const { world, members } = cluster;
  const draw = world.drawFor('histories');
  const { running } = members[0] as Machine;
  const holders = running === null ? [] : holdersIn(states.partsOf(running).agent.catalog);
  const used = holders.filter(({ id }) => states.of(id).length > 0);
  const kinds = Map.groupBy(draw.shuffle(used), ({ name }) => name?.startsWith('past'));
  for (const record of [...kinds.values()].flatMap((some) => some.slice(0, GROUPS))) {
    const all = states.of(record.id);
    for (const moment of [LATEST, ...momentsOf(all, draw)]) {
      const what = `${record.name} (group ${record.id}) at ${momentText(moment)}`;
      const refusals: (string | null)[] = [];
      for (const machine of members.filter(({ role }) => role !== 'witness'))
        refusals.push(await rebuildOn(cluster, states, { machine, record, moment, what }));
      if (!mayHaveLost(cluster, states, [record.id]) && !refusals.includes(null))
        world.violate('past', `no node has ${what}: ${refusals.join('; ')}`);
    }
  }
}

interface Attempt {
  readonly machine: Machine;
  readonly record: DatabaseRecord;
  readonly moment: Moment;
  readonly what: string;
}

/** Returns why the node lacks the state, or null. */
async function rebuildOn(
  cluster: Cluster,
  states: States,
  { machine, record, moment, what }: Attempt,
): Promise<string | null> {
  const { world } = cluster;
  const run = (running: Running) =>
    withSource(states.partsOf(running), record, async (source) => {
      using pages = new PageFile(new MemoryDisk(), '/pages');
      return { ...(await rebuild(source, moment, pages)), sum: sumOf(pages) };
    });
  const answer = await cluster.ask(machine, { client: 'histories', what, run });
  world.count(`history ${answer.kind === 'refused' ? answer.code : answer.kind}`);
  if (answer.kind === 'unknown') return 'no answer';
  if (answer.kind === 'done') {
    const wrong = states.differenceOf(record.id, moment, answer.value);
    world.violate('past', wrong && `${machine.id} has ${what} ${wrong}`);
    return null;
  }
  // A deletion is not synced, so an old file may be back after a power loss.
  const hasCause =
    machine.hadDiskFault || machine.isCorrupt || world.plan.historyBytesMax !== undefined;
  if (answer.code === 'corrupt' && !hasCause)
    world.violate('past', `${machine.id} cannot rebuild ${what}: ${answer.message}`);
  return answer.message;
}
