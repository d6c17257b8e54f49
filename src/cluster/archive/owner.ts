/** The catalog's table `archive`. It ties a cluster to the archive that it writes or comes from. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { ClusterId } from '../../base/pure/ids.ts';
import type { Change } from '../catalog/ask.ts';
import type { CatalogTable } from '../catalog/table.ts';
import { lastWritten } from './manifest.ts';
import type { Reader } from './reader.ts';

const TABLE =
  'CREATE TABLE IF NOT EXISTS archive (key TEXT PRIMARY KEY, value TEXT NOT NULL) STRICT';

/**
 * `cluster` is the cluster whose archive this one may continue: itself, the one that it was before
 * `quorlite recover`, or the one from which it was restored. In the last case, `number` is the
 * newest log object at that time, `at` the time to which it was restored, and `restore` is
 * `planned` or `done`, or `begun` by release 0.3. `since` is when this cluster took its place,
 * and `names` the last row of the table `names` at that time.
 *
 * `keys` is a copy of the archive's newest keys object. Up to `reserved`, a writer may upload
 * objects without a condition. `revision` counts the changes of these two.
 */
export type Notes = Partial<
  Record<
    'cluster' | 'number' | 'at' | 'restore' | 'since' | 'names' | 'keys' | 'reserved' | 'revision',
    string
  >
>;

/** Reads this node's copy of the table. */
export async function readNotes(table: CatalogTable): Promise<Notes> {
  return Object.fromEntries(await table.readPairs('SELECT key, value FROM archive'));
}

/** Returns the statements that store some notes. */
export function noted(notes: Notes): Change[] {
  const set = (pair: [string, string]): Change => ['REPLACE INTO archive VALUES (?, ?)', ...pair];
  return [[TABLE], ...Object.entries(notes).map(set)];
}

/** Returns the statements which note that this cluster takes the place of another one now. */
export function notedStart(nowMs: number): Change[] {
  const names: Change = ["REPLACE INTO archive SELECT 'names', ifnull(max(id), 0) FROM names"];
  return [...noted({ since: String(nowMs) }), names];
}

/** When a cluster took the place of an earlier one, and its last row of `names` then. */
export interface Start {
  readonly sinceMs: number;
  readonly lastRow: number;
}

/** Reverses `notedStart`. */
export function startIn({ since, names }: Notes): Start | null {
  return since === undefined
    ? null
    : { sinceMs: Number(since), lastRow: Number(names ?? Infinity) };
}

/** The same as `noted`, but it changes no row unless the table still has `revision`. */
export function claimed(notes: Notes, revision: number): Change[] {
  const sql = `REPLACE INTO archive SELECT key, value FROM json_each(?1)
    WHERE ifnull((SELECT value FROM archive WHERE key = 'revision'), '0') = ?2`;
  return [[TABLE], [sql, JSON.stringify(notes), String(revision)]];
}

/** A cluster that wants to write an archive. */
export interface Claimant {
  readonly cluster: ClusterId;
  /** Whether it has written with the keys that the archive has. */
  readonly isKnown: boolean;
  readonly notes: Notes;
}

/** @throws {QuorliteError} `wrong-cluster` or `corrupt` unless the cluster may write the archive */
export function checkOwner({ manifest, damage }: Reader, claimant: Claimant): void {
  const { cluster: own, isKnown, notes } = claimant;
  const { cluster } = manifest;
  const number = lastWritten(manifest);
  const remedy = 'Give this cluster a URL of its own';
  if (damage !== null && cluster !== own && !isKnown)
    throw new QuorliteError('corrupt', `${damage}. Use a new URL`);
  if (cluster === null || cluster === own) return;
  if (cluster !== notes.cluster)
    throw new QuorliteError('wrong-cluster', `it belongs to the cluster ${cluster}. ${remedy}`);
  if (Number(notes.number || number) !== number) {
    const text = `the cluster ${cluster}, from which this one was restored, still writes to it`;
    throw new QuorliteError('wrong-cluster', `${text}. ${remedy}`);
  }
  if ((notes.restore ?? 'done') !== 'done') {
    const text = 'this cluster has only a part of it. Finish the restore with --restore-from';
    throw new QuorliteError('wrong-cluster', text);
  }
}
