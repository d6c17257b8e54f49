/** Helpers that recognize and rewrite transaction statements, such as BEGIN and COMMIT. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { Condition, Statement } from '../../sqlite/request/command.ts';
import { type HranaResult, readHranaResults } from '../../sqlite/result/hrana-results.ts';
import { mayEnd } from '../../sqlite/text/control.ts';
import { HranaError } from './error.ts';

const READ_ONLY_BEGIN = /^\s*begin\s+(?:transaction\s+)?readonly\s*(?:;\s*)?$/i;
const CONCURRENT_BEGIN = /^(\s*begin\s+)concurrent\b/i;
const BEGIN =
  /^\s*begin(?:\s+(?:deferred|immediate|exclusive|readonly|transaction))*\s*(?:;\s*)?$/i;
const END = /^\s*(?:commit|end|rollback)(?:\s+transaction)?\s*(?:;\s*)?$/i;

/** Conditions have no literals, so true is an empty `and`, and false is an empty `or`. */
const TRUE: Condition = { kind: 'and', conditions: [] };
const FALSE: Condition = { kind: 'or', conditions: [] };

/**
 * Maximum number of conditional BEGIN, COMMIT or ROLLBACK statements that an `is_autocommit` test
 * in a batch may depend on. The test is rewritten to an expression that grows with each of them.
 */
const CONDITIONAL_STEPS_MAX = 8;

/** The transaction state at one position in a batch. */
interface Autocommit {
  /** A condition that is true if no transaction is open. */
  readonly condition: Condition;
  /** The number of statements that `condition` refers to. */
  readonly steps: number;
}

/** Rewrites libSQL's `BEGIN CONCURRENT` to `BEGIN IMMEDIATE`: quorlite has a single writer. */
export function withoutConcurrent(statement: Statement): Statement {
  const sql = statement.sql.replace(CONCURRENT_BEGIN, '$1immediate');
  return sql === statement.sql ? statement : { ...statement, sql };
}

/** Detects libSQL's `BEGIN TRANSACTION READONLY`, which SQLite does not support. */
export function beginsReadOnly({ sql }: Statement): boolean {
  return READ_ONLY_BEGIN.test(sql);
}

/** Returns whether all statements run in a transaction that stays open, so none is committed. */
export function commitNothing(statements: readonly Statement[], isOpen: boolean): boolean {
  const [first] = statements;
  const begins = first !== undefined && first.condition === undefined && BEGIN.test(first.sql);
  return (isOpen || begins) && !statements.some(mayEnd);
}

/**
 * Returns `statements` without the leading `BEGIN` and the closing `COMMIT` or `ROLLBACK`, if
 * present. Returns null if the list has transaction statements that do not fit this pattern.
 */
export function insideOf(statements: readonly Statement[]): readonly Statement[] | null {
  const inside = statements.filter(({ sql }) => !BEGIN.test(sql) && !END.test(sql));
  const { length } = statements;
  if (inside.length === length) return inside;
  const begins = statements.filter(({ sql }) => BEGIN.test(sql)).length;
  const isWhole = begins === 1 && BEGIN.test(statements[0]?.sql ?? '') && alwaysEnds(statements);
  return isWhole ? inside : null;
}

/**
 * Prepares statements for a read request, which cannot run BEGIN, COMMIT or ROLLBACK. Each of those
 * is replaced with an empty statement, so that the other statements keep their array indexes.
 *
 * The argument `isOpen` says whether a transaction is open before the first statement. The returned
 * `mayBeOpen` says whether one may be open after the last; see `endsInAutocommit`.
 *
 * @throws {HranaError} if an `autocommit` test depends on too many conditional statements
 */
export function asRead(
  statements: readonly Statement[],
  isOpen: boolean,
): { readonly statements: readonly Statement[]; readonly mayBeOpen: boolean } {
  let autocommit: Autocommit = { condition: isOpen ? FALSE : TRUE, steps: 0 };
  const endsSinceBegin = new Set<number>();
  const read = statements.map((given, step) => {
    const { condition } = given;
    const statement =
      condition === undefined ? given : { ...given, condition: settle(condition, autocommit) };
    const begins = BEGIN.test(given.sql);
    if (!begins && !END.test(given.sql)) return statement;
    if (begins) endsSinceBegin.clear();
    else endsSinceBegin.add(step);
    autocommit =
      condition === undefined || endsSinceBegin.has(unlessStep(condition))
        ? { condition: begins ? FALSE : TRUE, steps: 0 }
        : afterConditional(autocommit, step, begins);
    return { ...statement, sql: '' };
  });
  return { statements: read, mayBeOpen: autocommit.condition !== TRUE };
}

/**
 * Checks a batch that continued a read-only transaction. The whole batch has read the transaction's
 * snapshot, so a statement that ran after COMMIT or ROLLBACK would return outdated rows.
 *
 * @throws {QuorliteError} `invalid-request` if there is such a statement
 */
export function checkNothingFollowsEnd(statements: readonly Statement[], body: Uint8Array): void {
  if (!statements.slice(0, -1).some(({ sql }) => END.test(sql))) return;
  const results = readHranaResults(body);
  const ran = statements.filter((_, at) => results[at]?.kind !== 'skipped');
  const ends = ran.map(({ sql }) => END.test(sql));
  if (!ends.includes(true) || ends.lastIndexOf(false) < ends.indexOf(true)) return;
  throw new QuorliteError(
    'invalid-request',
    'Cannot run more statements in the batch that ends a read-only transaction. ' +
      'Send them in a separate batch',
  );
}

/** Returns whether no transaction is open after a read, given the results of its statements. */
export function endsInAutocommit(
  statements: readonly Statement[],
  results: readonly HranaResult[],
  wasOpen: boolean,
): boolean {
  const last = statements.findLast(
    ({ sql }, at) => results[at]?.kind !== 'skipped' && (BEGIN.test(sql) || END.test(sql)),
  );
  return last === undefined ? !wasOpen : END.test(last.sql);
}

/**
 * Returns whether at least one COMMIT or ROLLBACK in a batch is certain to run. Two cases count:
 * - A COMMIT or ROLLBACK runs unconditionally.
 * - One is the fallback for another, as in "ROLLBACK unless the COMMIT succeeded". libSQL's clients
 *   end their batches this way.
 */
function alwaysEnds(statements: readonly Statement[]): boolean {
  const ends = statements.map(({ sql }) => END.test(sql));
  return statements.some(({ condition }, at) => {
    if (ends[at] !== true) return false;
    return condition === undefined || ends[unlessStep(condition)] === true;
  });
}

/** Returns N if `condition` means "unless step N succeeded", and otherwise -1. */
function unlessStep(condition: Condition): number {
  const negated = condition.kind === 'not' ? condition.condition : null;
  return negated?.kind === 'ok' ? negated.step : -1;
}

/** Returns the state after a BEGIN, COMMIT or ROLLBACK that may be skipped. */
function afterConditional(before: Autocommit, step: number, begins: boolean): Autocommit {
  const ran: Condition = { kind: 'ok', step };
  const condition: Condition = begins
    ? { kind: 'and', conditions: [before.condition, { kind: 'not', condition: ran }] }
    : { kind: 'or', conditions: [before.condition, ran] };
  return { condition, steps: before.steps + 1 };
}

/**
 * Replaces each "is no transaction open?" test in `condition` with `autocommit.condition`. SQLite
 * cannot answer that test, because a read request does not really run BEGIN, COMMIT or ROLLBACK.
 */
function settle(condition: Condition, autocommit: Autocommit): Condition {
  switch (condition.kind) {
    case 'autocommit':
      if (autocommit.steps <= CONDITIONAL_STEPS_MAX) return autocommit.condition;
      throw new HranaError(
        'TOO_LARGE',
        `Cannot test is_autocommit after more than ${CONDITIONAL_STEPS_MAX} conditional ` +
          'BEGIN, COMMIT or ROLLBACK statements in a read-only batch. Split the batch',
      );
    case 'not':
      return { kind: 'not', condition: settle(condition.condition, autocommit) };
    case 'and':
    case 'or': {
      const conditions = condition.conditions.map((part) => settle(part, autocommit));
      return { kind: condition.kind, conditions };
    }
    default:
      return condition;
  }
}
