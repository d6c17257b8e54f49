import { quoted } from '../../../sqlite/text/quote.ts';
import type { Connection } from '../../../sqlite/wasm/connection.ts';
import type { SqliteError } from '../../../sqlite/wasm/errors.ts';
import type { StatementKind } from './statement-kind.ts';

/**
 * A transaction that SQLite has rolled back because of the cluster. An application expects to do
 * that itself, so an empty transaction takes its place, in which every write and commit fails.
 */
export class LostTransaction {
  readonly #failure: SqliteError;
  readonly #savepoint: string | null;

  /** `savepoint` has begun the transaction, and its RELEASE has failed. Otherwise it is null. */
  constructor(connection: Connection, failure: SqliteError, savepoint: string | null) {
    this.#failure = failure;
    this.#savepoint = savepoint;
    if (connection.inTransaction) connection.execAsOwner('ROLLBACK');
    connection.execAsOwner(savepoint === null ? 'BEGIN' : `SAVEPOINT ${quoted(savepoint)}`);
  }

  /** Whether a statement rolls all of it back. @throws its failure, if it continues instead */
  isEndedBy({ control, mayWrite }: StatementKind): boolean {
    if (control?.kind === 'rollback') return true;
    if (control?.kind === 'rollback-to' && control.savepoint === this.#savepoint) return true;
    if (mayWrite || control !== null) throw this.#failure;
    return false;
  }
}
