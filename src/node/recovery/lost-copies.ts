/** Takes back the ended loads, restores and forks of databases whose copy only lost nodes had. */

import { beginLostPeriods } from '../../cluster/catalog/lost-periods.ts';
import { MAIN } from '../../cluster/catalog/names.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import { retiredIn } from '../../cluster/history/holders.ts';
import { momentText } from '../../database/history/moment.ts';
import type { FileState } from '../../volume/past/moment.ts';
import { lacksCopy, lastIndexOf, rebuildKept, unlessLost } from './kept-states.ts';
import { drop, type RecoveryParts, replace, reportLoss } from './replace.ts';

/** Call it after the archive has given its copies. The files of volumes are left alone. */
export async function takeBackLostCopies(parts: RecoveryParts): Promise<void> {
  for (const { record } of parts.agent.named.values().toArray())
    if (record.settings.volume === undefined && lacksCopy(parts, record))
      await takeBack(parts, record);
}

/** For a database without its copy: returns the last state that the node has from before that. */
export async function stateBeforeCopy(
  parts: RecoveryParts,
  record: DatabaseRecord,
): Promise<FileState<DatabaseRecord> | null> {
  if (!lacksCopy(parts, record)) return null;
  for (const group of (retiredIn(parts.agent.catalog).get(record.lineage) ?? []).toReversed()) {
    const index = await lastIndexOf(parts, group);
    if (index >= Math.max(1, group.begins)) return { group, index };
  }
  return null;
}

/** Reports what has become of a database without its copy. */
export function reportLostCopy(parts: RecoveryParts, name: string, outcome: string): Promise<void> {
  const cause = 'the recovered node had no copy of its last load, restore or fork';
  return reportLoss(parts, `The database ${name} ${outcome}, because ${cause}`);
}

async function takeBack(parts: RecoveryParts, record: DatabaseRecord): Promise<void> {
  const name = String(record.name);
  const state = await stateBeforeCopy(parts, record);
  const rebuilt = state && (await rebuildKept(parts, state.group, state.index).catch(unlessLost));
  using _pages = rebuilt?.pages;
  if (rebuilt === null && name === MAIN) return await reportLostCopy(parts, name, 'is empty');
  await parts.table.change(beginLostPeriods([[record.id, 0]]), STEP_MS);
  if (rebuilt === null) {
    await reportLostCopy(parts, name, 'is dropped');
    return await drop(parts, record);
  }
  await reportLostCopy(parts, name, `went back to ${momentText(rebuilt.point)}`);
  await replace(parts, { ...rebuilt, name, settings: {} });
}
