/** Test helpers that run SQLite on a virtual database file that the test provides. */
import type { Connection } from '../wasm/connection.ts';
import type { Heap, VirtualFile } from '../wasm/files.ts';
import { loadModule } from '../wasm/module.ts';
import { Sqlite } from '../wasm/sqlite.ts';
import type { Statement } from '../wasm/statement.ts';

/** Where a connection's files come from. */
export interface TestFiles {
  readonly open: (heap: Heap) => VirtualFile;
  /** Opens journals and temporary files. By default they cannot be opened. */
  readonly openOther?: (heap: Heap, name: string | null) => VirtualFile;
}

/** An instance of SQLite that has one database, `main.db`. */
export function makeSqlite(
  { open, openOther }: TestFiles,
  module: WebAssembly.Module = loadModule(),
): Sqlite {
  return new Sqlite({
    module,
    heapBytesMax: 2 ** 28,
    clock: Date.now,
    files: {
      open: (name, heap) => (name === 'main.db' ? open(heap) : (openOther?.(heap, name) ?? null)),
      exists: () => false,
      remove: () => {},
    },
  });
}

/** Prepares the one statement of `sql`. */
export function prepare(connection: Connection, sql: string): Statement {
  const { statement } = connection.prepare(sql);
  if (statement === null) throw new Error(`There is no statement in: ${sql}`);
  return statement;
}

/** Returns the first row of a statement's result, with the values joined by spaces. */
export function rowOf(statement: Statement): string {
  statement.step();
  const columns = Array.from({ length: statement.columnCount }, (_, i) => {
    statement.locate(i);
    const { start, length } = statement;
    return Buffer.from(statement.bytes.slice(start, start + length)).toString();
  });
  statement.reset();
  return columns.join(' ');
}

/** The first row of the result of `sql`. */
export function ask(connection: Connection, sql: string): string {
  const statement = prepare(connection, sql);
  const row = rowOf(statement);
  statement.finalize();
  return row;
}
