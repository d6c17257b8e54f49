/** Helpers that recognize and rewrite transaction statements, such as BEGIN and COMMIT. */

import type { Condition, Statement } from '../../command/command.ts';

const READ_ONLY_BEGIN = /^\s*begin\s+(?:transaction\s+)?readonly\s*(?:;\s*)?$/i;
const CONCURRENT_BEGIN = /^(\s*begin\s+)concurrent\b/i;
const BEGIN =
  /^\s*begin(?:\s+(?:deferred|immediate|exclusive|readonly|transaction))*\s*(?:;\s*)?$/i;
const END = /^\s*(?:commit|end|rollback)(?:\s+transaction)?\s*(?:;\s*)?$/i;
const MAY_END = /\b(?:commit|end|release|rollback)\b/i;
const MAY_BEGIN = /\b(?:begin|savepoint)\b/i;

/** Rewrites libSQL's `BEGIN CONCURRENT` to `BEGIN IMMEDIATE`: quorlite has a single writer. */
export function withoutConcurrent(statement: Statement): Statement {
  const sql = statement.sql.replace(CONCURRENT_BEGIN, '$1immediate');
  return sql === statement.sql ? statement : { ...statement, sql };
}

/** Detects libSQL's `BEGIN TRANSACTION READONLY`, which SQLite does not support. */
export function beginsReadOnly({ sql }: Statement): boolean {
  return READ_ONLY_BEGIN.test(sql);
}

/** Returns whether the statement might open a transaction. */
export function mayBegin({ sql }: Statement): boolean {
  return MAY_BEGIN.test(sql);
}

/** Returns whether the statement might end a transaction. */
export function mayEnd({ sql }: Statement): boolean {
  return MAY_END.test(sql);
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
 * `isOpen` says whether one is open after the last.
 */
export function asRead(
  statements: readonly Statement[],
  isOpen: boolean,
): { readonly statements: readonly Statement[]; readonly isOpen: boolean } {
  let open = isOpen;
  const read = statements.map((given) => {
    const { condition } = given;
    const statement =
      condition === undefined ? given : { ...given, condition: settle(condition, !open) };
    const begins = BEGIN.test(given.sql);
    if (!begins && !END.test(given.sql)) return statement;
    open = begins;
    return { ...statement, sql: '' };
  });
  return { statements: read, isOpen: open };
}

/**
 * Returns whether a COMMIT or ROLLBACK is certain to run. It must have no condition, or run
 * whenever another one did not succeed, as in the batches of libSQL's clients.
 */
function alwaysEnds(statements: readonly Statement[]): boolean {
  const ends = statements.map(({ sql }) => END.test(sql));
  return statements.some(({ condition }, at) => {
    if (ends[at] !== true) return false;
    if (condition === undefined) return true;
    const negated = condition.kind === 'not' ? condition.condition : null;
    return negated?.kind === 'ok' && ends[negated.step] === true;
  });
}

/**
 * Replaces each `autocommit` test in `condition` with the constant `isAutocommit`. Conditions have
 * no literals, so true is written as an empty `and`, and false as an empty `or`.
 */
function settle(condition: Condition, isAutocommit: boolean): Condition {
  switch (condition.kind) {
    case 'autocommit':
      return { kind: isAutocommit ? 'and' : 'or', conditions: [] };
    case 'not':
      return { kind: 'not', condition: settle(condition.condition, isAutocommit) };
    case 'and':
    case 'or': {
      const conditions = condition.conditions.map((part) => settle(part, isAutocommit));
      return { kind: condition.kind, conditions };
    }
    default:
      return condition;
  }
}
