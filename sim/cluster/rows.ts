/**
 * The rows that clients write. Each has a unique id and names the row before it, so a consumer of
 * changes sees a gap, a repetition or another database at once.
 */

import { readFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';

import type { TransactionChanges } from '../../src/sdk/api/changes.ts';
import type { Quorlite } from '../../src/sdk/api/quorlite.ts';
import { StatementError } from '../../src/sdk/api/statement-error.ts';
import { temporaryDirectory } from '../temporary-directory.ts';

const CREATE = 'CREATE TABLE IF NOT EXISTS row (id, previous)';
const INSERT = 'INSERT INTO row VALUES (?, (SELECT id FROM row ORDER BY rowid DESC LIMIT 1))';

/** A row as a consumer gets it. */
export interface Row {
  readonly id: number;
  readonly previous: number | null;
}

/** Appends a row, in one request or in an interactive transaction. */
export async function append(db: Quorlite, id: number, isInteractive: boolean): Promise<void> {
  if (!isInteractive) await db.batch([CREATE, [INSERT, [id]]]);
  else
    await db.transaction(async (tx) => {
      await tx.execute(CREATE);
      await tx.execute(INSERT, [id]);
    });
}

/** Returns the ids of all rows, in order, with a linearizable read. */
export async function idsIn(db: Quorlite): Promise<number[]> {
  try {
    const rows = await db.query<Row>('SELECT id FROM row', [], { level: 'linearizable' });
    return rows.map(({ id }) => id);
  } catch (error) {
    if (error instanceof StatementError && error.message.includes('no such table')) return [];
    throw error;
  }
}

/** Returns the rows that a transaction appended. */
export function rowsOf({ changes }: Pick<TransactionChanges, 'changes'>): Row[] {
  return changes.flatMap((change) =>
    change.op === 'insert' ? [change.after as unknown as Row] : [],
  );
}

const files = new Map<number, Uint8Array>();

/** Yields a SQLite file with the one row `id`. It is large enough to be checked on a worker. */
export async function* fileWith(id: number): AsyncGenerator<Uint8Array> {
  if (!files.has(id)) {
    const path = `${temporaryDirectory()}/file${id}.db`;
    using file = new DatabaseSync(path);
    file.exec(`PRAGMA synchronous = OFF; ${CREATE}; INSERT INTO row VALUES (${id}, NULL);
      CREATE TABLE filler AS
      WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n LIMIT 2000`);
    files.set(id, readFileSync(path));
  }
  yield await Promise.resolve(files.get(id) as Uint8Array);
}
