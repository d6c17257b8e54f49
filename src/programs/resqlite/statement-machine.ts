/**
 * An example for `quorlite/raft` that replicates SQL statements. Each command is SQL text that
 * every node executes. docs/internals/raft-core.md lists what could make nodes diverge, and how it
 * is prevented.
 */

import { ByteReader, ByteWriter, decodeText, encodeText } from '../../base/pure/bytes.ts';
import type { CommandContext, StateMachine } from '../../replication/standalone/index.ts';
import { STACK_BYTES_MAX } from '../../sqlite/execute/guard.ts';
import { usePragma } from '../../sqlite/execute/pragmas.ts';
import { CRYPTO } from '../../sqlite/functions/crypto.ts';
import type { Connection } from '../../sqlite/wasm/connection.ts';
import { RESULT, SqliteError } from '../../sqlite/wasm/errors.ts';
import { MemoryFiles } from '../../sqlite/wasm/memory-files.ts';
import { loadModule } from '../../sqlite/wasm/module.ts';
import type { SqlFunction } from '../../sqlite/wasm/sql-functions.ts';
import { Sqlite } from '../../sqlite/wasm/sqlite.ts';
import type { Statement } from '../../sqlite/wasm/statement.ts';

/** The rows of all statements as text, or the first error. */
export type Outcome = { readonly rows: string[][] } | { readonly error: string };

// Limits count steps and bytes, never time, so a command fails at the same point on every node.
const STEPS_MAX = 20_000_000;
const TEXT_BYTES_MAX = 2 ** 21;
/** Limits SQLite's working memory and the database size to 256 MiB each. */
const LIMITS = 'PRAGMA hard_heap_limit = 268435456; PRAGMA max_page_count = 32768';

const SQLITE = { ok: 0, deny: 1, ignore: 2, pragma: 19, read: 20, attach: 24, limitLength: 0 };
const FILE = 'main.db';

/** A SQLite database in memory. The result of a command is an `Outcome` as JSON. */
export class StatementMachine implements StateMachine {
  readonly #files = new MemoryFiles();
  readonly #sqlite: Sqlite;
  /** The context of the command being executed; null between commands. */
  #context: CommandContext | null = null;
  #lastRowid = 0n;
  #foreignKeys = 0;

  constructor(functions: readonly SqlFunction[] = []) {
    this.#sqlite = new Sqlite({
      module: loadModule(),
      heapBytesMax: 2 ** 30,
      countsMemory: true,
      files: this.#files,
      functions,
      // The log holds statements. One that failed for lack of a function must fail in each replay.
      without: CRYPTO.map(({ name }) => name),
      clock: () => this.#context?.timeMs ?? Date.now(),
      random: (into) =>
        into.set(Buffer.alloc(into.length, this.#context?.seed ?? crypto.randomUUID())),
    });
  }

  /** The database as a standard SQLite file. */
  get file(): Uint8Array {
    return this.#files.read(FILE);
  }

  apply(command: Uint8Array, context: CommandContext): Uint8Array {
    return encodeText(JSON.stringify(this.#run(decodeText(command), context)));
  }

  /** Runs read-only statements on the local database, without replicating them. */
  query(sql: string): Outcome {
    return this.#run(sql, null);
  }

  snapshot(): Uint8Array {
    return new ByteWriter().i64(this.#lastRowid).u8(this.#foreignKeys).raw(this.file).view();
  }

  restore(snapshot: Uint8Array): void {
    const reader = new ByteReader(snapshot);
    this.#lastRowid = reader.i64();
    this.#foreignKeys = reader.u8();
    this.#files.write(FILE, reader.raw(reader.left));
  }

  #run(sql: string, context: CommandContext | null): Outcome {
    this.#context = context;
    // Open a new connection for each command. Connection state, such as temporary tables, is not in
    // snapshots, so keeping it would make a restored node behave differently.
    const connection = this.#sqlite.open(FILE, { readOnly: context === null });
    try {
      this.#sqlite.reseed();
      connection.lastInsertRowid = this.#lastRowid;
      connection.exec(`${LIMITS}; PRAGMA foreign_keys = ${this.#foreignKeys}`);
      restrict(connection);
      const rows = execute(connection, sql);
      if (connection.inTransaction)
        return { error: 'rolled back: the command starts a transaction but has no COMMIT' };
      if (context === null) return { rows };
      connection.setAuthorizer(null);
      this.#lastRowid = connection.lastInsertRowid;
      this.#foreignKeys = Number(execute(connection, 'PRAGMA foreign_keys')[0]?.[0]);
      return { rows };
    } catch (error) {
      // An ordinary SQL error occurs on every node, so it is a valid result. Any other error may
      // occur on this node only, so rethrow it to stop the node before its data diverges. A
      // `SqliteError` with a `cause` is not ordinary: SQLite crashed or a callback threw.
      if (!(error instanceof SqliteError) || error.cause !== undefined) throw error;
      const isLong = error.primary === RESULT.interrupt;
      return { error: isLong ? `interrupted after ${STEPS_MAX} steps` : error.message };
    } finally {
      connection.close();
    }
  }
}

function restrict(connection: Connection): void {
  let steps = 0;
  connection.setLimit(SQLITE.limitLength, TEXT_BYTES_MAX);
  connection.setProgress(1000, () => (steps += 1000) > STEPS_MAX);
  connection.setAuthorizer((action, first, second) => {
    const name = first ?? '';
    // Enforce the step and stack limits here too. With deeply nested views or triggers, merely
    // preparing a statement can take too long or overflow the stack.
    if ((steps += 20) > STEPS_MAX || connection.stackBytes > STACK_BYTES_MAX) return SQLITE.deny;
    // Deny ATTACH, except for the unnamed temporary database that VACUUM attaches internally.
    if (action === SQLITE.attach && first !== '') return SQLITE.deny;
    // These virtual tables expose memory addresses and sizes, which differ between nodes.
    if (action === SQLITE.read && /^(?:bytecode|sqlite_stmt)$/i.test(name)) return SQLITE.deny;
    const isStorageSetting = action === SQLITE.pragma && usePragma(name, second).kind === 'answer';
    return isStorageSetting ? SQLITE.ignore : SQLITE.ok;
  });
}

function execute(connection: Connection, sql: string): string[][] {
  const rows: string[][] = [];
  let bytes = 0;
  const textOf = (row: Statement, column: number): string => {
    row.locate(column);
    bytes += row.length + 3;
    if (bytes > TEXT_BYTES_MAX) throw new SqliteError(RESULT.toobig, 'result too big: add a LIMIT');
    return decodeText(row.bytes.subarray(row.start, row.start + row.length));
  };
  for (let at = 0; at < sql.length;) {
    const { statement, end } = connection.prepare(sql, at);
    while (statement?.step() === true) {
      rows.push(Array.from({ length: statement.columnCount }, (_, i) => textOf(statement, i)));
    }
    statement?.finalize();
    at = end;
  }
  return rows;
}
