/**
 * The catalog's table `left_out`. It lists the metadata databases of the volumes for which a
 * recovery has found no consistent state. Their files stay, but no program gets them. A restore or
 * a drop ends that, because it ends the group.
 *
 * A copy of such a volume stores new positions, and nothing in its files shows that they do not
 * fit. So the mark goes with each copy: to the group that an undo makes, into the archive, and
 * from there to a restored cluster.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import type { Change } from './ask.ts';
import type { Row } from './records.ts';

/** Since when a group is left out. One that was in use until a `recovery` has a consistent past. */
export type LeftOutSince = 'recovery' | 'beginning';

const TABLE: Change = [
  'CREATE TABLE IF NOT EXISTS left_out (holder INTEGER PRIMARY KEY, since TEXT NOT NULL) STRICT',
];

/** Selects what `leftOutIn` needs. */
export const ALL_LEFT_OUT = 'SELECT holder, since FROM left_out';

/** Why a volume is left out. */
export const LEFT_OUT_REASON = 'a recovery has found no consistent state of it';

/** What can be done with such a volume. */
export const LEFT_OUT_REMEDY: string =
  'Restore an earlier time, or drop the volume. To use its files as they are, stop the node, ' +
  'and repeat quorlite recover with --accept-loss';

/** Returns the statements that leave a volume out. They change nothing if it is left out. */
export function beginLeftOut(metadata: GroupId, since: LeftOutSince): Change[] {
  return [TABLE, ['INSERT OR IGNORE INTO left_out VALUES (?, ?)', BigInt(metadata), since]];
}

/** Returns the statements that let programs have the files of a volume as they are. */
export function endLeftOut(metadata: GroupId): Change[] {
  return [TABLE, ['DELETE FROM left_out WHERE holder = ?', BigInt(metadata)]];
}

/** Interprets the result of `ALL_LEFT_OUT`. */
export function leftOutIn(rows: readonly Row[]): Map<GroupId, LeftOutSince> {
  return new Map(rows.map(({ holder, since }) => [Number(holder), since as LeftOutSince]));
}
