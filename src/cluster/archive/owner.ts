/** The catalog's table `archive`. It ties a cluster to the archive that it writes or comes from. */

import type { Change } from '../catalog/ask.ts';
import type { CatalogTable } from '../catalog/table.ts';

const TABLE =
  'CREATE TABLE IF NOT EXISTS archive (key TEXT PRIMARY KEY, value TEXT NOT NULL) STRICT';

/**
 * `cluster` is the cluster whose archive this one may continue: itself, the one that it was before
 * `quorlite recover`, or the one from which it was restored. In the last case, `number` is the
 * newest log object at that time. `restore` is `begun` or `done`.
 */
export type Notes = Partial<Record<'cluster' | 'number' | 'restore', string>>;

/** Reads this node's copy of the table. */
export async function readNotes(table: CatalogTable): Promise<Notes> {
  return Object.fromEntries(await table.readPairs('SELECT key, value FROM archive'));
}

/** Returns the statements that store some notes. */
export function noted(notes: Notes): Change[] {
  const set = (pair: [string, string]): Change => ['REPLACE INTO archive VALUES (?, ?)', ...pair];
  return [[TABLE], ...Object.entries(notes).map(set)];
}
