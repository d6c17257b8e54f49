/**
 * The catalog's table `left_out`. It lists the metadata databases of the volumes for which a
 * recovery has found no consistent state. Their files stay, and `volume/tables/left-out.ts` decides
 * who gets them. The mark belongs to a group, so a restore, a drop or `volume accept` ends it for
 * the volume, and keeps it for the earlier moments.
 *
 * A copy of such a volume stores new positions, and nothing in its files shows that they do not
 * fit. So the mark goes with each copy: to the group that an undo or a load makes, into the
 * archive, and from there to a restored cluster.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import { sh } from '../../base/pure/sh.ts';
import type { Change } from './ask.ts';
import type { Catalog, DatabaseRecord, LeftOutSince, Row } from './records.ts';

const TABLE: Change = [
  'CREATE TABLE IF NOT EXISTS left_out (holder INTEGER PRIMARY KEY, since TEXT NOT NULL) STRICT',
];

/** Selects what `leftOutIn` needs. */
export const ALL_LEFT_OUT = 'SELECT holder, since FROM left_out';

/** Says what can be done with such a volume. */
export function leftOutRemedy(volume: string): string {
  return (
    'Restore an earlier time, or drop the volume. To use its files as they are, run: ' +
    sh`quorlite volume accept ${volume}`
  );
}

/** Returns the statements that leave a volume out. They change nothing if it is left out. */
export function beginLeftOut(metadata: GroupId, since: LeftOutSince): Change[] {
  return [TABLE, ['INSERT OR IGNORE INTO left_out VALUES (?, ?)', BigInt(metadata), since]];
}

/** Returns the statements that give the group `made` the mark of the one that it succeeds. */
export function passLeftOut(
  { leftOut }: Catalog,
  predecessor: DatabaseRecord | null,
  made: GroupId,
): Change[] {
  return predecessor !== null && leftOut.has(predecessor.id) ? beginLeftOut(made, 'beginning') : [];
}

/** Returns the statements that let programs have the files of a volume as they are. */
export function endLeftOut(metadata: GroupId): Change[] {
  return [TABLE, ['DELETE FROM left_out WHERE holder = ?', BigInt(metadata)]];
}

/** Interprets the result of `ALL_LEFT_OUT`. */
export function leftOutIn(rows: readonly Row[]): Map<GroupId, LeftOutSince> {
  return new Map(rows.map(({ holder, since }) => [Number(holder), since as LeftOutSince]));
}
