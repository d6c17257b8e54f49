// Helpers that parse the SQL text in sqlite_schema. They assume valid syntax, because SQLite has
// already accepted these statements.

import { foldName } from '../../../base/pure/text.ts';
import { type Token, tokensIn } from '../../../sqlite/text/names.ts';

/** A name or keyword as SQLite compares it: without quotes, in lower case. */
export function wordOf(token: Token | undefined): string {
  const text = token?.text ?? '';
  const quote = text.charAt(0);
  if (quote === '[') return foldName(text.slice(1, -1));
  return foldName(/["'`]/.test(quote) ? text.slice(1, -1).replaceAll(quote + quote, quote) : text);
}

/** Whether two statements differ only in spaces, comments, and the case and quotes of names. */
export function isSameSql(left: string | null, right: string | null): boolean {
  if (left === right || left === null || right === null) return left === right;
  const words = (sql: string): string =>
    JSON.stringify(tokensIn(sql).map((one) => (one.text.startsWith("'") ? one.text : wordOf(one))));
  return words(left) === words(right);
}

/** Splits the first parenthesized list in `sql` at its commas. Also returns the tokens after it. */
export function listIn(sql: string): {
  readonly items: readonly (readonly Token[])[];
  readonly rest: readonly Token[];
} {
  const tokens = tokensIn(sql);
  const items: Token[][] = [[]];
  let at = tokens.findIndex(({ text }) => text === '(') + 1;
  let depth = 0;
  for (const token of tokens.slice(at)) {
    at++;
    if (token.text === '(') depth++;
    if (token.text === ')' && depth-- === 0) break;
    if (token.text === ',' && depth === 0) items.push([]);
    else items.at(-1)?.push(token);
  }
  return { items, rest: tokens.slice(at) };
}

/** The part of `sql` from the first of `tokens` to the last. */
export function textBetween(sql: string, tokens: readonly Token[]): string {
  return sql.slice(tokens[0]?.start ?? 0, tokens.at(-1)?.end ?? 0);
}

/**
 * Rewrites a CREATE TRIGGER statement so that its body has only the statements that write to a
 * table for which `keeps` returns true. Returns null if no statement remains.
 */
export function reducedTrigger(sql: string, keeps: (table: string) => boolean): string | null {
  const tokens = tokensIn(sql);
  // BEGIN can also be an identifier, so check that a statement follows it.
  const first = tokens.findIndex(
    ({ text }, at) =>
      at > 3 &&
      /^begin$/i.test(tokens[at - 1]?.text ?? '') &&
      /^(?:insert|replace|update|delete|select|with|values)$/i.test(text),
  );
  const statements: Token[][] = [[]];
  for (const token of tokens.slice(first)) {
    statements.at(-1)?.push(token);
    if (token.text === ';') statements.push([]);
  }
  const kept = statements.filter((statement) => {
    const [verb = '', ...rest] = statement.map(wordOf);
    const table = rest[(rest[0] === 'or' ? 2 : 0) + (verb === 'update' ? 0 : 1)] ?? '';
    return /^(?:insert|replace|update|delete)$/.test(verb) && keeps(table);
  });
  if (kept.length === 0) return null;
  const body = kept.map((statement) => textBetween(sql, statement)).join(' ');
  return `${textBetween(sql, tokens.slice(0, first))} ${body} END`;
}
