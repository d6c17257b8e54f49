/** Helpers that classify and adjust SQL statements before the console sends them. */

import { tokensIn } from '../../src/sqlite/text/names.ts';

/** Maximum number of rows that the console shows for one result. */
export const ROWS_MAX = 1000;

/**
 * Adds a `LIMIT` to a `SELECT` that has none. It asks for one row more than the console shows, so
 * that the console can tell whether the result was cut off.
 */
export function bounded(sql: string): string {
  const words = outerWords(sql);
  const isExempt = ['LIMIT', 'VALUES', 'EXPLAIN'].some((word) => words.includes(word));
  if (!isRead(sql) || isExempt) return sql;
  return `${sql.replace(/;$/, '')}\nLIMIT ${ROWS_MAX + 1}`;
}

/** Whether the statement is certain to be read-only. */
export function isRead(sql: string): boolean {
  const words = outerWords(sql);
  if (words[0] === 'WITH') return !['INTO', 'UPDATE', 'DELETE'].some((one) => words.includes(one));
  return ['SELECT', 'VALUES', 'EXPLAIN'].includes(words[0] ?? '');
}

/** Whether the statement drops something, or is a `DELETE` or `UPDATE` without `WHERE`. */
export function isDestructive(sql: string): boolean {
  const words = outerWords(sql);
  const verb = words.find((word) =>
    /^(?:EXPLAIN|CREATE|INSERT|SELECT|DROP|DELETE|UPDATE|ADD)$/.test(word),
  );
  return verb === 'DROP' || ((verb === 'DELETE' || verb === 'UPDATE') && !words.includes('WHERE'));
}

/** Returns the SQL tokens that are not inside parentheses, in upper case. */
function outerWords(sql: string): readonly string[] {
  let depth = 0;
  return tokensIn(sql).flatMap(({ text }) => {
    if (text === '(') depth++;
    else if (text === ')') depth--;
    return depth === 0 ? [text.toUpperCase()] : [];
  });
}
