import type { Value } from '../../base/pure/value.ts';
import { TYPE } from '../result/row-source.ts';
import type { Connection } from './connection.ts';
import type { Heap, VirtualFile } from './files.ts';
import { MemoryFiles } from './memory-files.ts';
import { loadModule } from './module.ts';
import { Sqlite, type SqliteOptions } from './sqlite.ts';
import type { Statement } from './statement.ts';

/** Starts a SQLite instance that uses in-memory files. */
export function startSqlite(options: Partial<SqliteOptions> = {}): Sqlite {
  return new Sqlite({
    module: loadModule(),
    heapBytesMax: 2 ** 28,
    files: new MemoryFiles(),
    clock: Date.now,
    ...options,
  });
}

/** A connection to an empty database. */
export function openEmpty(options?: Partial<SqliteOptions>): Connection {
  return startSqlite(options).open('test.db', { readOnly: false });
}

/** Prepares `sql`, which must have one statement. */
export function prepare(connection: Connection, sql: string): Statement {
  const { statement } = connection.prepare(sql);
  if (statement === null) throw new Error(`No statement in '${sql}'`);
  return statement;
}

/** All rows that `sql` returns. */
export function select(connection: Connection, sql: string, ...values: Value[]): Value[][] {
  const statement = prepare(connection, sql);
  statement.bind(values);
  const rows: Value[][] = [];
  while (statement.step()) rows.push(readRow(statement));
  statement.finalize();
  return rows;
}

/** Returns the statement's current row. */
export function readRow(statement: Statement): Value[] {
  return Array.from({ length: statement.columnCount }, (_, i) => {
    const type = statement.typeOf(i);
    if (type === TYPE.null) return null;
    if (type === TYPE.integer) {
      const integer = statement.integer(i);
      return Number.isSafeInteger(integer) ? BigInt(integer) : BigInt(statement.integerText(i));
    }
    if (type === TYPE.real) return statement.real(i);
    statement.locate(i);
    const { bytes, start, length } = statement;
    const value = bytes.slice(start, start + length);
    return type === TYPE.blob ? value : Buffer.from(value).toString();
  });
}

/** Returns replacements for methods of `file`. They may call the originals. */
type Patch = (name: string | null, file: VirtualFile) => Partial<VirtualFile>;

/** Files in memory, with some methods replaced. */
export class PatchedFiles extends MemoryFiles {
  readonly #patch: Patch;

  constructor(patch: Patch) {
    super();
    this.#patch = patch;
  }

  override open(name: string | null, heap: Heap): VirtualFile {
    const file = super.open(name, heap);
    const own: VirtualFile = {
      read: (...where) => file.read(...where),
      write: (...where) => file.write(...where),
      truncate: (size) => file.truncate(size),
      size: () => file.size(),
      sync: () => file.sync(),
      lock: (level) => file.lock(level),
      unlock: (level) => file.unlock(level),
      committed: () => file.committed(),
      pragma: (...pragma) => file.pragma(...pragma),
      close: () => file.close(),
    };
    return { ...own, ...this.#patch(name, file) };
  }
}
