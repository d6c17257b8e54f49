/** A client's statements as the database takes them. */

import type { Condition, Statement, Value } from '../../command/command.ts';
import { CONDITION_DEPTH_MAX } from '../../command/limits.ts';
import { splitScript } from '../../sql/splitter.ts';
import { HranaError, malformed } from './error.ts';
import { arrayOf, numberOf, objectOf, textOf } from './json.ts';
import type { StoredTexts } from './stored-texts.ts';

const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;

/** Clients send the same text again and again; to split it takes some microseconds. */
const REMEMBERED_LENGTH_MAX = 1_000;
let last = { sql: 'SELECT 1', statement: 'SELECT 1' };

/** One for all statements: it takes half as long to hand a large batch to a thread then. */
const NO_VALUES: readonly never[] = [];

/** What a client asks to be executed. */
export interface Batch {
  readonly statements: readonly Statement[];
  /** At least one statement is to give its rows. */
  readonly wantsRows: boolean;
  /** All or nothing: the results end with the first error. Missing: each stands by itself. */
  readonly isAtomic?: boolean;
}

/** Hrana's `Batch`. With `atomic`, which is ours, it happens as a whole. @throws {HranaError} */
export function readBatch(given: unknown, texts: StoredTexts): Batch {
  let wantsRows = false;
  const { steps, atomic } = objectOf(given, 'batch');
  const statements = arrayOf(steps, 'steps').map((element) => {
    const { stmt, condition } = objectOf(element, 'a step');
    const read = readStatement(stmt, texts);
    wantsRows ||= read.wantsRows;
    const [statement] = read.statements;
    return condition === undefined || condition === null
      ? statement
      : { ...statement, condition: readCondition(condition, 1) };
  });
  return { statements, wantsRows, isAtomic: atomic === true };
}

/**
 * Hrana's `Stmt`, as a batch of one. With `script`, which is ours, its text may have several.
 *
 * @throws {HranaError}
 */
export function readStatement(
  given: unknown,
  texts: StoredTexts,
): Batch & { readonly statements: readonly [Statement] } {
  const stmt = objectOf(given, 'stmt');
  const positional = valuesOf(stmt['args'], 'args', readValue);
  const named = valuesOf(stmt['named_args'], 'named_args', (argument) => {
    const { name, value } = objectOf(argument, 'a named argument');
    return [textOf(name, 'name'), readValue(value)] as const;
  });
  const text = texts.of(stmt);
  const sql = stmt['script'] === true ? text : oneStatement(text);
  return { statements: [{ sql, positional, named }], wantsRows: stmt['want_rows'] !== false };
}

/** The only statement of `sql`. @throws {HranaError} when there is none, or more than one */
export function oneStatement(sql: string): string {
  if (sql === last.sql) return last.statement;
  const statements = splitScript(sql);
  const [first] = statements;
  if (first === undefined) throw new HranaError('SQL_NO_STATEMENT', 'SQL has no statement');
  if (statements.length > 1)
    throw new HranaError('SQL_MANY_STATEMENTS', 'SQL has more than one statement');
  if (sql.length <= REMEMBERED_LENGTH_MAX) last = { sql, statement: first.text };
  return first.text;
}

function valuesOf<T>(given: unknown, what: string, read: (value: unknown) => T): readonly T[] {
  const values = arrayOf(given, what);
  return values.length === 0 ? NO_VALUES : values.map(read);
}

function readValue(given: unknown): Value {
  const { type, value, base64 } = objectOf(given, 'a value');
  switch (type) {
    case 'null':
      return null;
    case 'integer':
      return readInteger(textOf(value, 'an integer'));
    case 'float':
      if (typeof value === 'number') return value;
      throw malformed('a float must be a number');
    case 'text':
      return textOf(value, 'a text');
    case 'blob':
      return new Uint8Array(Buffer.from(textOf(base64, 'base64'), 'base64'));
    default:
      throw malformed('unknown type of value');
  }
}

function readInteger(digits: string): bigint {
  const value = /^-?\d{1,19}$/.test(digits) ? BigInt(digits) : null;
  if (value !== null && value >= INT64_MIN && value <= INT64_MAX) return value;
  throw new HranaError('ARGS_INVALID', 'An integer must be digits of at most 64 bits');
}

function readCondition(given: unknown, depth: number): Condition {
  // The database says what the limit is.
  if (depth > CONDITION_DEPTH_MAX) return { kind: 'autocommit' };
  const condition = objectOf(given, 'a condition');
  const { type } = condition;
  switch (type) {
    case 'ok':
    case 'error':
      return { kind: type, step: numberOf(condition['step'], 'step') };
    case 'not':
      return { kind: 'not', condition: readCondition(condition['cond'], depth + 1) };
    case 'and':
    case 'or': {
      const parts = arrayOf(condition['conds'], 'conds');
      return { kind: type, conditions: parts.map((part) => readCondition(part, depth + 1)) };
    }
    case 'is_autocommit':
      return { kind: 'autocommit' };
    default:
      throw malformed('unknown type of condition');
  }
}
