/**
 * Two safeguards refuse statements that SQLite runs: a copy with a misquoted column, and the use of
 * a lost temporary object. These invariants keep them from costing rows:
 *
 * - A copy is refused only where the error stops its whole rebuild. Elsewhere it runs and warns.
 * - Other refusals, and those that the database's setting demands, stop the later writes of their
 *   request and transaction. Only a copy that saves rows from a temporary table still runs.
 */

import { sourcesOf } from '../text/double-quotes.ts';
import { tokensIn } from '../text/names.ts';
import { splitScript } from '../text/splitter.ts';
import { statementHead } from '../text/statement-head.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import { type AfterError, UNKNOWN_AFTER_ERROR } from './after-error.ts';
import type { ConnectionState } from './connection-state.ts';
import type { MisquotedCopy } from './quoted-strings.ts';
import { readsByText } from './reads-by-text.ts';
import { COPY_REFUSAL } from './rules.ts';
import type { Compiled } from './statements.ts';
import { isLoss, readTemporarySchema } from './temporary-schema.ts';

/** Each look at the consequences of an error reads the whole request. */
const LOOKS_MAX = 100;

/** Decides on the refusals of one request. */
export class Refusals {
  readonly #state: ConnectionState;
  readonly #afterError: () => AfterError;
  #looks = 0;

  /** `afterError` is about the request's current statement. */
  constructor(state: ConnectionState, afterError: () => AfterError) {
    this.#state = state;
    this.#afterError = afterError;
  }

  /** Whether to refuse a copy that would fill a column with its own name. */
  refusesCopy({ sources }: MisquotedCopy): boolean {
    const { allowsQuotedStrings } = this.#state.rules;
    return allowsQuotedStrings ? this.mayRefuseCopy(sources) : !this.#savesRows(sources);
  }

  /**
   * Whether a copy from `sources` can fail without losing rows. The error must stop the statement
   * that drops or renames the old table, because a later request could otherwise bring it.
   */
  mayRefuseCopy(sources: readonly string[]): boolean {
    if (this.#state.session?.stopsAtError === true) return true;
    const { keepsRemoval, stopped } = this.#look();
    return !keepsRemoval && stopped.some((sql) => removesTable(sql, sources));
  }

  /** Notes the error of the first statement of `sql`. */
  noteError(message: string, sql: string): void {
    if (!isLoss(message) && !message.endsWith(COPY_REFUSAL)) return;
    const [failed] = splitScript(sql);
    if (failed !== undefined && !readsByText({ sql: failed.text })) this.#state.refusal ??= message;
  }

  /** @throws {SqliteError} unless the statement may follow a refused write */
  checkAfterRefusal({ control, isRead, pragma, statement }: Compiled): void {
    if (isRead || control !== null || pragma !== null) return;
    const tokens = tokensIn(statement.sql);
    if (statementHead(tokens).verb === 'create' || this.#savesRows(sourcesOf(tokens))) return;
    const { refusal } = this.#state;
    const cause = `an earlier write of its request or transaction was refused (${refusal})`;
    throw new SqliteError(RESULT.error, `Cannot run the statement: ${cause}`);
  }

  /** Whether a copy from `sources` may store rows that would otherwise end with the request. */
  #savesRows(sources: readonly string[]): boolean {
    if (sources.length === 0) return false;
    const { connection, guard, watch } = this.#state;
    const { own } = watch.exempt(() => guard.asOwner(() => readTemporarySchema(connection)));
    const isTemporary = [...own.values()].some(({ name }) => sources.includes(name));
    return isTemporary && this.#look().keepsRemoval;
  }

  #look(): AfterError {
    return ++this.#looks > LOOKS_MAX ? UNKNOWN_AFTER_ERROR : this.#afterError();
  }
}

function removesTable(sql: string, tables: readonly string[]): boolean {
  const { verb, kind, name, rest } = statementHead(tokensIn(sql));
  const isRenamed = verb === 'alter' && rest[1] === 'to';
  return (verb === 'drop' || isRenamed) && kind === 'table' && tables.includes(name);
}
