import { QuorliteError } from '../../base/pure/errors.ts';

/** A statement failed in SQLite or exceeded a limit. It made no changes. */
export class StatementError extends QuorliteError {
  /**
   * SQLite's error name, such as `SQLITE_CONSTRAINT_UNIQUE`. Null if the error came from quorlite,
   * for example because the statement exceeded a limit.
   */
  readonly sqliteCode: string | null;
  /** Zero-based position of the failed statement in its batch. */
  readonly statement: number;

  constructor(message: string, sqliteCode: string | null, statement: number) {
    super('sql', message);
    this.sqliteCode = sqliteCode;
    this.statement = statement;
  }
}
