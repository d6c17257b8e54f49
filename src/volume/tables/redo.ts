/**
 * The table `redo`, which lets a *joint batch* change several databases at once. One transaction of
 * the metadata stores the batch's changes of files, and a row with those of each SQLite file. That
 * decides the batch. The databases then commit side by side.
 *
 * - A state of the metadata stands for its SQLite files *with* the changes in its rows. A new
 *   tenure commits those, and whoever copies a moment makes them in the copy.
 * - A row knows the state before it by a CRC of the size and of the pages that it changes. So it
 *   skips a file of another time, such as one of a volume that a recovery has left out. It cannot
 *   tell a state that differs only in other pages.
 * - The rows are deleted before any later commit, because that could bring the old state back.
 * - A row names its two groups by the index at which each begins. Each load begins at another
 *   index, also in another cluster. So a row is void once either database was replaced.
 */

import type { Change } from '../../cluster/catalog/ask.ts';
import type { Row } from '../../cluster/catalog/records.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { DatabaseToken } from '../core/protocol.ts';
import { ADD_XATTRS, METADATA_FORMAT } from './metadata-schema.ts';
import type { PageChanges } from './page-changes.ts';

/** A row of `redo`. */
export interface Redo extends PageChanges {
  readonly token: DatabaseToken;
  readonly metadataBegins: Index;
  readonly fileBegins: Index;
}

/** The groups of a volume's metadata and of one of its SQLite files. */
export type RedoGroups = Readonly<Record<'metadata' | 'file', { readonly begins: Index }>>;

/** The `RELEASE_FORMAT` from which a new tenure reads the table. */
export const REDO_RELEASE_FORMAT = 9;

/** Selects a row if the volume has the table. */
export const HAS_REDO = "SELECT name FROM sqlite_schema WHERE name = 'redo'";

/** Selects what `redoOf` needs. */
export const ALL_REDO = 'SELECT * FROM redo';

/** Ends a joint batch whose databases have committed. */
export const CLEAR_REDO: Change = ['DELETE FROM redo'];

/** Removes the table. The caller lowers the format. */
export const DROP_REDO: Change = ['DROP TABLE IF EXISTS redo'];

const ADD_REDO: readonly Change[] = [
  ...ADD_XATTRS,
  [
    `CREATE TABLE IF NOT EXISTS redo (
  token TEXT NOT NULL, metadata_begins INTEGER NOT NULL, file_begins INTEGER NOT NULL,
  old_sum INTEGER NOT NULL, page_count INTEGER NOT NULL, body BLOB NOT NULL
) STRICT`,
  ],
  [`UPDATE volume SET format = ${METADATA_FORMAT}`],
];

/** Returns the statements that store a batch. One inserts all rows, to keep the reply short. */
export function storeRedo(
  rows: readonly Redo[],
  { addsTable }: { readonly addsTable: boolean },
): Change[] {
  const places = rows.map(() => '(?, ?, ?, ?, ?, ?)').join();
  const values = rows.flatMap(({ token, metadataBegins, fileBegins, oldSum, pageCount, body }) => [
    token,
    ...[metadataBegins, fileBegins, oldSum, pageCount].map(BigInt),
    body,
  ]);
  return [...(addsTable ? ADD_REDO : []), [`INSERT INTO redo VALUES ${places}`, ...values]];
}

/** Returns the statement that keeps a row valid for exact copies of its two databases. */
export function moveRedo({ token }: Redo, { metadata, file }: RedoGroups): Change {
  const sql = 'UPDATE redo SET metadata_begins = ?, file_begins = ? WHERE token = ?';
  return [sql, BigInt(metadata.begins), BigInt(file.begins), token];
}

/** Returns the rows of a living metadata database. */
export async function readRedo(select: (sql: string) => Promise<readonly Row[]>): Promise<Redo[]> {
  if ((await select(HAS_REDO)).length === 0) return [];
  return (await select(ALL_REDO)).map(redoOf);
}

/** Interprets a row of `redo`. */
export function redoOf(row: Row): Redo {
  return {
    token: String(row['token']),
    metadataBegins: Number(row['metadata_begins']),
    fileBegins: Number(row['file_begins']),
    oldSum: Number(row['old_sum']),
    pageCount: Number(row['page_count']),
    body: row['body'] as Uint8Array,
  };
}

/** Returns the row of a SQLite file, or null if `batch` has none or a void one. */
export function findRedo(
  batch: readonly Redo[],
  token: DatabaseToken,
  groups: RedoGroups,
): Redo | null {
  return batch.find((redo) => redo.token === token && isRedoFor(redo, groups)) ?? null;
}

/** Whether a row was written for these groups, and is not void. */
export function isRedoFor(redo: Redo, { metadata, file }: RedoGroups): boolean {
  return redo.metadataBegins === metadata.begins && redo.fileBegins === file.begins;
}
