/**
 * The rows that clients write. Each has a unique id and names the row before it, so a consumer of
 * changes sees a gap, a repetition or another database at once.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';

import { QuorliteError } from '../../src/base/pure/errors.ts';
import { workOf } from '../../src/cluster/catalog/ask.ts';
import type { AssembledNode } from '../../src/node/assemble.ts';
import { portOf } from '../../src/node/node-port.ts';
import { backupOf } from '../../src/sdk/api/backup.ts';
import type { TransactionChanges } from '../../src/sdk/api/changes.ts';
import type { Quorlite } from '../../src/sdk/api/quorlite.ts';
import { StatementError } from '../../src/sdk/api/statement-error.ts';
import { requestKey } from '../../src/server/common/idempotency.ts';
import { temporaryDirectory } from '../common/temporary-directory.ts';
import { COPIED_SCRIPT_BYTES } from './ports.ts';

const CREATE = 'CREATE TABLE IF NOT EXISTS row (id, previous)';
const SELECT = 'SELECT id FROM row';
const INSERT = 'INSERT INTO row VALUES (?, (SELECT id FROM row ORDER BY rowid DESC LIMIT 1))';

/** A statement that moves its transaction to a worker thread. */
export const TO_WORKER = 'SELECT length(zeroblob(300000) || 1)';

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
      if (id % 2 === 1) await tx.execute(TO_WORKER);
    });
}

/** Appends a row in a transaction that reads another table, and then fails. */
export async function appendInVain(db: Quorlite, id: number): Promise<void> {
  await db.batch([CREATE, 'CREATE TABLE IF NOT EXISTS other (id NOT NULL)']);
  await db.batch([[INSERT, [id]], 'SELECT count(*) FROM other', 'INSERT INTO other VALUES (NULL)']);
}

/** Appends a row, and returns the log index of that write with the ids of all rows there. */
export async function appendAndRead(
  db: Quorlite,
  id: number,
): Promise<{ index: number; ids: number[] }> {
  const [, , all] = await db.batch([CREATE, [INSERT, [id]], SELECT]);
  return { index: all?.index ?? 0, ids: all?.rows.map((row) => Number(row['id'])) ?? [] };
}

/** Appends a row with a key as it comes in `Idempotency-Key`. Returns the reply's log index. */
export async function appendWithKey(
  { databases }: AssembledNode,
  name: string,
  { id, key }: { readonly id: number; readonly key: string },
): Promise<number> {
  const work = workOf([[CREATE], [INSERT, BigInt(id)]], true);
  const request = { work, key: requestKey(key, work), timeoutMs: 10_000, forward: true };
  return (await (await databases.find(name)).execute(request)).index;
}

/** Appends a row as `/db/load` does. A large script may run on a copy of the database. */
export async function appendByScript(
  { databases }: AssembledNode,
  name: string,
  { id, isLarge }: { readonly id: number; readonly isLarge: boolean },
): Promise<void> {
  await databases.find(name);
  const text = `${CREATE}; ${INSERT.replace('?', String(id))};`;
  const bytes = Buffer.from(text.padEnd(isLarge ? COPIED_SCRIPT_BYTES : 0));
  const { script } = await databases.add(name, upload({ bytes, ids: [] }), { timeoutMs: 30_000 });
  if (script !== null && 'error' in script) throw new QuorliteError('sql', script.error);
}

/** Returns the ids of all rows, in order, with a linearizable read. */
export async function idsIn(db: Quorlite, isStreamed = false): Promise<number[]> {
  const asked = [SELECT, [], { level: 'linearizable' }] as const;
  try {
    const rows = await (isStreamed ? all(db.stream<Row>(...asked)) : db.query<Row>(...asked));
    return rows.map(({ id }) => id);
  } catch (error) {
    if (error instanceof StatementError && error.message.includes('no such table')) return [];
    throw error;
  }
}

async function all<T>(source: AsyncIterable<T>): Promise<T[]> {
  const items: T[] = [];
  for await (const item of source) items.push(item);
  return items;
}

/** Returns the rows that a transaction appended. */
export function rowsOf({ changes }: Pick<TransactionChanges, 'changes'>): Row[] {
  return changes.flatMap((change) =>
    change.op === 'insert' ? [change.after as unknown as Row] : [],
  );
}

/** A SQLite file, and the ids of its rows. */
export interface RowsFile {
  readonly bytes: Uint8Array;
  readonly ids: readonly number[];
}

/** Takes a backup, and reads it with `node:sqlite`. @throws if it is not an intact database */
export async function backUp(node: AssembledNode, name: string): Promise<RowsFile> {
  const { pieces } = await portOf(node, true).database(name).backup(backupOf({}, 30_000));
  const bytes = Buffer.concat(await all<Uint8Array>(pieces));
  return { bytes, ids: idsOfFile(bytes) };
}

/** Returns the ids of the rows in a SQLite file. @throws if it is not an intact database */
export function idsOfFile(bytes: Uint8Array): number[] {
  const path = `${temporaryDirectory()}/copy.db`;
  writeFileSync(path, bytes);
  using file = new DatabaseSync(path);
  const verdict = file.prepare('PRAGMA integrity_check').get()?.['integrity_check'];
  if (verdict !== 'ok') throw new Error(`A copy of a database is damaged: ${String(verdict)}`);
  file.exec(`PRAGMA synchronous = OFF; ${CREATE}`);
  return file
    .prepare(SELECT)
    .all()
    .map(({ id }) => Number(id));
}

const files = new Map<number, Uint8Array>();

/** Returns a SQLite file with the one row `id`. */
export function fileWith(id: number): RowsFile {
  if (!files.has(id)) {
    const path = `${temporaryDirectory()}/file${id}.db`;
    using file = new DatabaseSync(path);
    file.exec(`PRAGMA synchronous = OFF; ${CREATE}; INSERT INTO row VALUES (${id}, NULL);
      CREATE TABLE filler AS
      WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n LIMIT 2000`);
    files.set(id, readFileSync(path));
  }
  return { bytes: files.get(id) as Uint8Array, ids: [id] };
}

/** Yields a file as `load` takes it. */
export async function* upload({ bytes }: RowsFile): AsyncGenerator<Uint8Array> {
  yield await Promise.resolve(bytes);
}
