/**
 * The catalog's table `left_out`. It lists the metadata databases of the volumes for which a
 * recovery has found no consistent state. Their files stay, but no program gets them. A restore or
 * a drop ends that, because it ends the group. Their undo lists the new group.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import type { Change } from './ask.ts';
import type { Row } from './records.ts';

const TABLE: Change = ['CREATE TABLE IF NOT EXISTS left_out (holder INTEGER PRIMARY KEY) STRICT'];

/** Selects the groups, as the column `holder`. */
export const ALL_LEFT_OUT = 'SELECT holder FROM left_out';

/** What can be done with such a volume. */
export const LEFT_OUT_REMEDY: string =
  'Restore an earlier time, or drop the volume. To use its files as they are, stop the node, ' +
  'and repeat quorlite recover with --accept-loss';

/** Returns the statements that leave a volume out, or that end this. */
export function setLeftOut(metadata: GroupId, isLeftOut: boolean): Change[] {
  const sql = isLeftOut
    ? 'REPLACE INTO left_out VALUES (?)'
    : 'DELETE FROM left_out WHERE holder = ?';
  return [TABLE, [sql, BigInt(metadata)]];
}

/** Interprets the result of `ALL_LEFT_OUT`. */
export function leftOutIn(rows: readonly Row[]): Set<GroupId> {
  return new Set(rows.map(({ holder }) => Number(holder)));
}
