/** What the console needs to know about a statement before it sends it. */

import { tokensIn } from '../../src/sql/names.ts';

/** The grid shows no more rows. */
export const ROWS_MAX = 1000;

/** Adds a `LIMIT` to a `SELECT` that has none. One extra row shows that there are more. */
export function bounded(sql: string): string {
  const words = outerWords(sql);
  const isExempt = ['LIMIT', 'VALUES', 'EXPLAIN'].some((word) => words.includes(word));
  if (!isRead(sql) || isExempt) return sql;
  return `${sql.replace(/;$/, '')}\nLIMIT ${ROWS_MAX + 1}`;
}

/** Whether it certainly changes nothing. */
export function isRead(sql: string): boolean {
  const words = outerWords(sql);
  if (words[0] === 'WITH') return !['INTO', 'UPDATE', 'DELETE'].some((one) => words.includes(one));
  return ['SELECT', 'VALUES', 'EXPLAIN'].includes(words[0] ?? '');
}

/** Whether it drops something, or changes all rows of a table. */
export function isDestructive(sql: string): boolean {
  const words = outerWords(sql);
  const verb = words.find((word) =>
    /^(?:EXPLAIN|CREATE|INSERT|SELECT|DROP|DELETE|UPDATE|ADD)$/.test(word),
  );
  return verb === 'DROP' || ((verb === 'DELETE' || verb === 'UPDATE') && !words.includes('WHERE'));
}

/** A name as an SQL identifier. */
export function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

/** The tokens outside of parentheses, in capitals. */
function outerWords(sql: string): readonly string[] {
  let depth = 0;
  return tokensIn(sql).flatMap(({ text }) => {
    if (text === '(') depth++;
    else if (text === ')') depth--;
    return depth === 0 ? [text.toUpperCase()] : [];
  });
}
