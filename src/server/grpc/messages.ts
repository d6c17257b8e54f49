/** Converts between our types and the messages of `proto/quorlite/v1/sql.proto`. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { Value } from '../../base/pure/value.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import type { TypedResult } from '../../sqlite/result/typed-reader.ts';
import type { Change, ChangedRow } from '../../sqlite/rows/reader.ts';
import { StatementSplitter } from '../../sqlite/text/splitter.ts';
import { SqlError } from './status.ts';

const PIECE_LENGTH = 65_536;

/** A decoded protobuf `Value` message. At most one field is set. */
interface ValueMessage {
  readonly integer?: string;
  readonly real?: number;
  readonly text?: string;
  readonly blob?: Uint8Array;
}

/** A decoded protobuf `Statement` message. */
export interface StatementMessage {
  readonly sql: string;
  readonly positional: readonly ValueMessage[];
  readonly named: readonly { readonly name: string; readonly value: ValueMessage | null }[];
}

/** The result of a statement that succeeded. */
export type Done = Extract<TypedResult, { kind: 'done' }>;

/** @throws {QuorliteError} `invalid-request` unless the message has exactly one statement */
export function statementOf(message: StatementMessage | null): Statement {
  const count = countStatements(message?.sql ?? '');
  if (message === null || count !== 1) {
    const text = `the "sql" field must have exactly one statement, not ${count}`;
    throw new QuorliteError('invalid-request', text);
  }
  return {
    sql: message.sql,
    positional: message.positional.map(valueOf),
    named: message.named.map(({ name, value }) => [name, valueOf(value)]),
  };
}

/** Counts the statements in `sql`. To save time, may return 'more' once it has found two. */
function countStatements(sql: string): number | 'more' {
  const splitter = new StatementSplitter();
  let count = 0;
  for (let at = 0; at < sql.length; at += PIECE_LENGTH) {
    if (count > 1) return 'more';
    count += splitter.push(sql.slice(at, at + PIECE_LENGTH)).length;
  }
  return count + Number(splitter.finish() !== null);
}

/** Returns the last result. @throws {SqlError} if any of the results is an error */
export function succeeded(results: readonly TypedResult[]): Done {
  const result = results.find(({ kind }) => kind === 'error') ?? results.at(-1);
  if (result === undefined)
    throw new QuorliteError('invalid-request', 'the request has no SQL statement');
  if (result.kind === 'error') throw new SqlError(result.message, result.code);
  return result;
}

/** The values of a result, row by row. */
export function rowsOf({ columns, values }: Done): Value[][] {
  const rows: Value[][] = [];
  for (let at = 0; at < values.length; at += columns.length)
    rows.push(values.slice(at, at + columns.length));
  return rows;
}

/** Builds a protobuf `Change` message. INTEGER values in `change` must be bigints. */
export function changeMessage(change: Change): object {
  if (change.kind === 'schema') return { operation: change.kind, sql: change.sql };
  const { kind: operation, table, before, after } = change;
  const isStored = (_: unknown, at: number): boolean => table.columns[at]?.isGenerated === false;
  const row = (changed: ChangedRow | null): object | null =>
    changed && {
      rowid: String(changed.rowid),
      values: changed.values.filter(isStored).map(valueMessage),
    };
  const columns = table.columns.filter(isStored).map(({ name }) => name);
  return { operation, table: table.name, columns, before: row(before), after: row(after) };
}

function valueOf(message: ValueMessage | null): Value {
  if (message?.integer !== undefined) return BigInt(message.integer);
  return message?.real ?? message?.text ?? message?.blob ?? null;
}

/** Converts a SQLite value to a protobuf `Value` message. */
export function valueMessage(value: Value): ValueMessage {
  if (typeof value === 'bigint') return { integer: String(value) };
  if (typeof value === 'number') return { real: value };
  if (typeof value === 'string') return { text: value };
  return value === null ? {} : { blob: value };
}
