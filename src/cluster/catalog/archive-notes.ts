/** The catalog's table `archive`. It ties a cluster to the archive that it writes or comes from. */

import type { GroupId } from '../../base/pure/ids.ts';
import type { Change } from './ask.ts';
import type { CatalogTable } from './table.ts';

const TABLE =
  'CREATE TABLE IF NOT EXISTS archive (key TEXT PRIMARY KEY, value TEXT NOT NULL) STRICT';

/**
 * `cluster` is the cluster whose archive this one may continue: itself, the one that it was before
 * `quorlite recover`, or the one from which it was restored. In the last case, `number` is the
 * newest log object at that time, `at` the time to which it was restored, and `restore` is
 * `planned` or `done`, or `begun` by release 0.3. `since` is when this cluster took its place,
 * `names` the last row of the table `names` at that time, and `retired` the groups that had ended.
 *
 * `source` is the branch from which it was restored, and `whole` is set if the restore has taken
 * all of that. `forked` is when the cluster first took another one's place since it last wrote.
 *
 * `next` is the id of a branch that it is about to begin, and `predecessors` lists the clusters
 * whose branches it has followed. `reported` is described in `branches/upkeep.ts`.
 *
 * `keys` is a copy of its branch's newest keys object. Up to `reserved`, a writer may upload
 * objects without a condition. `revision` counts the changes of these two.
 *
 * `writer` is the cluster that yields if its archive is taken over; see `takeover-watch.ts`.
 *
 * `marks` is described in `catalog-order.ts`, and `ahead` in `set-back.ts`.
 *
 * `origins` and `originSink` are described in `origin.ts`, and `survived` in `survived.ts`.
 *
 * `restoredFrom` is the cluster from whose archive this one was restored, if it continues that
 * archive. `restoredBackup` is the backup from which it was made. Automatic backups read both; see
 * `backups/ancestry.ts`.
 *
 * A key that begins with `loss ` says what a damaged archive has cost, and its value says when.
 */
export type Notes = Partial<
  Record<
    | 'cluster'
    | 'number'
    | 'at'
    | 'restore'
    | 'since'
    | 'names'
    | 'retired'
    | 'source'
    | 'whole'
    | 'forked'
    | 'next'
    | 'predecessors'
    | 'reported'
    | 'keys'
    | 'reserved'
    | 'writer'
    | 'revision'
    | 'marks'
    | 'ahead'
    | 'origins'
    | 'originSink'
    | 'restoredFrom'
    | 'restoredBackup'
    | 'survived',
    string
  >
>;

/** The note `keys`: a copy of the keys object `name` of the archive at `place`. */
export interface KeysCopy {
  readonly place: string;
  readonly name: string;
  readonly text: string;
  /** Absent for the first branch. */
  readonly branch?: string;
}

/** The log names any further loss. */
const LOSSES_MAX = 20;
const LOSS = 'loss ';

/** For so long, the status of the archive shows a loss of a restore or a recovery. */
const LOSS_SHOWN_MS = 86_400_000;

/** The query for the whole table. */
export const ALL_NOTES = 'SELECT key, value FROM archive';

/** Returns the keys with which this cluster last wrote, if it has written. */
export function keysIn({ keys }: Notes): KeysCopy | null {
  return keys === undefined ? null : (JSON.parse(keys) as KeysCopy);
}

/** Returns the statements which note that `cluster` has taken the archive over. */
export function notedOwner(cluster: string): Change[] {
  return [...noted({ cluster, number: '' }), ...withoutNotes('survived')];
}

/** Returns the statements that delete some notes. */
export function withoutNotes(...keys: readonly (keyof Notes)[]): Change[] {
  return keys.map((key) => ['DELETE FROM archive WHERE key = ?', key]);
}

/** Reads this node's copy of the table. */
export async function readNotes(table: CatalogTable): Promise<Notes> {
  return Object.fromEntries(await table.readPairs(ALL_NOTES));
}

/** Returns the statements that store some notes. */
export function noted(notes: Notes): Change[] {
  const set = (pair: [string, string]): Change => ['REPLACE INTO archive VALUES (?, ?)', ...pair];
  return [[TABLE], ...Object.entries(notes).map(set)];
}

/** Whether the cluster has written an archive, or was restored from one. */
export function knowsArchive({ keys, cluster }: Notes): boolean {
  return keys !== undefined || cluster !== undefined;
}

/** Returns the statements which note that this cluster takes the place of another one now. */
export function notedStart(nowMs: number): Change[] {
  const names: Change = ["REPLACE INTO archive SELECT 'names', ifnull(max(id), 0) FROM names"];
  const retired: Change = [
    "REPLACE INTO archive SELECT 'retired', json_group_array(id) FROM retired",
  ];
  const forked: Change = ["INSERT OR IGNORE INTO archive VALUES ('forked', ?)", String(nowMs)];
  return [...noted({ since: String(nowMs) }), names, retired, forked];
}

/** When a cluster took the place of an earlier one, and its last row of `names` then. */
export interface Start {
  readonly sinceMs: number;
  readonly lastRow: number;
  /** The groups that had ended by then. Release 0.7 has not noted them. */
  readonly retired?: ReadonlySet<GroupId>;
}

/** Reverses `notedStart`. */
export function startIn({ since, names, retired }: Notes): Start | null {
  if (since === undefined) return null;
  const start = { sinceMs: Number(since), lastRow: Number(names ?? Infinity) };
  if (retired === undefined) return start;
  return { ...start, retired: new Set(JSON.parse(retired) as GroupId[]) };
}

/** The same as `noted`, but it changes no row unless the table still has `revision`. */
export function claimed(notes: Notes, revision: number): Change[] {
  const sql = `REPLACE INTO archive SELECT key, value FROM json_each(?1)
    WHERE ifnull((SELECT value FROM archive WHERE key = 'revision'), '0') = ?2`;
  return [[TABLE], [sql, JSON.stringify(notes), String(revision)]];
}

/** Returns the statements that store the note `marks`, unless it is no longer as in `seen`. */
export function replacedMarks(seen: Notes, marks: string): Change[] {
  const sql = `REPLACE INTO archive SELECT 'marks', ?1
    WHERE (SELECT value FROM archive WHERE key = 'marks') IS ?2`;
  return [[TABLE], [sql, marks, seen.marks ?? null]];
}

/** Returns the statements that store a loss of a restore or a recovery. */
export function notedRestoreLoss(text: string, nowMs: number): Change[] {
  const losses = `FROM archive WHERE key GLOB '${LOSS}*'`;
  const added = `REPLACE INTO archive SELECT ?, ?
    WHERE (SELECT count(*) ${losses}) < ${LOSSES_MAX}`;
  return [
    [TABLE],
    [`DELETE ${losses} AND CAST(value AS REAL) < ?`, nowMs - LOSS_SHOWN_MS],
    [added, LOSS + text, String(nowMs)],
  ];
}

/** Reverses `notedRestoreLoss`, for the recent losses. */
export function restoreLossesIn(notes: Notes, nowMs: number): string[] {
  return Object.entries(notes)
    .filter(([key, atMs]) => key.startsWith(LOSS) && nowMs < Number(atMs) + LOSS_SHOWN_MS)
    .map(([key]) => key.slice(LOSS.length));
}
