import { QuorliteError } from '../../../base/pure/errors.ts';
import { ChangeRecorder } from '../../../sqlite/execute/change-recorder.ts';
import type { Connection } from '../../../sqlite/wasm/connection.ts';
import type { Statement } from '../../../sqlite/wasm/statement.ts';
import type { ReplicatedFile } from './replicated-file.ts';
import type { StatementKind } from './statement-kind.ts';

const PIECE_BYTES = 1_048_576;

/** Records the rows that a connection changes in its main database. */
export class Recording {
  readonly #connection: Connection;
  readonly #file: ReplicatedFile;
  readonly #recorder = new ChangeRecorder(PIECE_BYTES);
  #changes = -1;
  /** Whether the running statement is in a transaction that was begun for it. */
  #isWrapped = false;

  /** Call it outside a transaction. */
  constructor(connection: Connection, file: ReplicatedFile) {
    this.#connection = connection;
    this.#file = file;
    const asOwner = <T>(read: () => T): T => {
      const { defersForeignKeys } = connection;
      const result = read();
      connection.defersForeignKeys = defersForeignKeys;
      return result;
    };
    this.#recorder.attach({ connection, asOwner, onSchemaUndone: () => {} });
    // Statements that were prepared without the recorder must be prepared again.
    connection.exec('PRAGMA writable_schema = RESET');
  }

  /** Call before the first step of a statement that may write, or controls a transaction. */
  begin({ control, mayWrite, schemaChange }: StatementKind): void {
    const { inTransaction } = this.#connection;
    if (control === null ? !mayWrite : inTransaction) return;
    // The recorder reads the schema, which nobody may change before the statement runs.
    if (mayWrite && !this.#file.isLocked) this.#file.reserve();
    // The record of a new schema is made after the statement, and must commit with it.
    this.#isWrapped = schemaChange !== null && !inTransaction;
    if (this.#isWrapped) this.#connection.exec('BEGIN');
    if (schemaChange !== null || this.#changes !== this.#file.changes)
      this.#recorder.recheckSchema();
    this.#changes = this.#file.changes;
    this.#recorder.begin();
  }

  /** Call when the statement has succeeded. */
  done(statement: Statement, { control, schemaChange }: StatementKind): void {
    this.#recorder.done(statement, control, schemaChange);
    if (this.#isWrapped) this.#connection.exec('COMMIT');
    this.#isWrapped = false;
  }

  /** Call when `begin`, the statement or `done` has failed. */
  failed(statement: Statement, { mayWrite }: StatementKind): void {
    const { inTransaction } = this.#connection;
    if (this.#isWrapped && inTransaction) this.#connection.exec('ROLLBACK');
    else if (mayWrite && inTransaction) this.#recorder.failed(statement.hasKeptChanges);
    this.#isWrapped = false;
  }

  /** Call when a savepoint has been made without `begin` and `done`. */
  onSavepoint(savepoint: string): void {
    this.#recorder.done({ sql: '' }, { kind: 'savepoint', savepoint }, null);
  }

  /** Returns the rows of the transaction that is being committed. @throws {QuorliteError} */
  take(): readonly Uint8Array[] {
    if (!this.#recorder.isFull) return this.#recorder.takeCommitting();
    const text = 'the transaction changes more rows than can be recorded at once';
    throw new QuorliteError('too-large', `${text}; split it into smaller ones`);
  }

  stop(): void {
    this.#connection.setChangeListener(null);
  }
}
