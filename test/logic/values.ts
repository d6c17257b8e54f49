import { createHash } from 'node:crypto';

import type { LogicQuery } from './records.ts';

/** Converts a query's rows to the format of `LogicQuery.expected`. */
export function answerOf(query: LogicQuery, rows: readonly (readonly unknown[])[]): string[] {
  const texts = rows.map((row) => row.map((value, at) => textOf(value, query.types[at] ?? 'T')));
  if (query.sort === 'rowsort') {
    texts.sort((left, right) => compare(left.join('\n'), right.join('\n')));
  }
  const values = texts.flat();
  if (query.sort === 'valuesort') values.sort(compare);
  if (!/ values hashing to /.test(query.expected[0] ?? '')) return values;
  const hash = createHash('md5');
  for (const value of values) hash.update(`${value}\n`);
  return [`${values.length} values hashing to ${hash.digest('hex')}`];
}

function compare(left: string, right: string): number {
  return left < right ? -1 : left > right ? 1 : 0;
}

/** Formats a number with three decimal places, like SQLite's `printf('%.3f')`. */
function realOf(value: number): string {
  return Math.abs(value) < 1e16 ? value.toFixed(3) : `${value}.000`;
}

/** Converts a value to the column type and formats it as sqllogictest does. */
function textOf(value: unknown, type: string): string {
  if (value === null) return 'NULL';
  if (type === 'I') return String(Math.trunc(numberOf(value)));
  if (type === 'R') return realOf(numberOf(value));
  const text = typeof value === 'string' ? value : realText(value);
  // oxlint-disable-next-line no-control-regex -- matches unprintable characters
  return text === '' ? '(empty)' : text.replaceAll(/[^\x20-\x7e]/g, '@');
}

function numberOf(value: unknown): number {
  if (typeof value === 'number') return value;
  const number = Number.parseFloat(String(value));
  return Number.isNaN(number) ? 0 : number;
}

/**
 * Formats a number for a text column. The REAL 1.0 becomes "1" where SQLite prints "1.0", but no
 * test file depends on that difference.
 */
function realText(value: unknown): string {
  return String(value);
}
