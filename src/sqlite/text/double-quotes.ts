/** Finds tokens in double quotes in a valid statement. Only SQLite knows which are strings. */

import { foldName } from '../../base/pure/text.ts';
import { itemsOf } from './alter-column.ts';
import { type Token, unquote } from './names.ts';

/** The most characters of a statement in a warning. */
const SHOWN_LENGTH_MAX = 200;

/** What follows these words is a table or an index, and never a value. */
const BEFORE_TABLE = new Set(['from', 'into', 'update', 'join', 'table', 'index', 'view']);

/** These words end a SELECT that has no FROM. */
const AFTER_RESULTS = new Set(['where', 'union', 'intersect', 'except', 'on', 'returning']);

/** A rebuild may pass a column through these, as their first argument. */
const CONVERSIONS = new Set([
  '(',
  'cast',
  'coalesce',
  'ifnull',
  'nullif',
  'trim',
  'lower',
  'upper',
]);

/** Returns the columns for which an INSERT without a list of columns has values. */
export type ColumnsOf = (table: string, schema: string | null) => readonly string[];

/** Whether a token is in double quotes. */
export function isDoubleQuoted({ text }: Token): boolean {
  return text.startsWith('"');
}

/** Puts `tokens` of `sql` in backticks, in which SQLite never takes a name for a string. */
export function asNames(sql: string, tokens: readonly Token[]): string {
  let result = '';
  let from = 0;
  for (const { text, start, end } of tokens.toSorted((a, b) => a.start - b.start)) {
    result += `${sql.slice(from, start)} \`${unquote(text).replaceAll('`', '``')}\` `;
    from = end;
  }
  return result + sql.slice(from);
}

/** Returns the start of a statement without its comments, and without what could be a value. */
export function withoutValues(tokens: readonly Token[]): string {
  const shown = tokens.slice(0, SHOWN_LENGTH_MAX).map((token, at) => {
    const space = at > 0 && tokens[at - 1]?.end !== token.start ? ' ' : '';
    if (!isDoubleQuoted(token)) return space + (/^['\d]/.test(token.text) ? '?' : token.text);
    const isTable =
      BEFORE_TABLE.has(wordAt(tokens, at - 1)) && wordAt(tokens, at - 2) !== 'distinct';
    return space + (isTable ? token.text : '"?"');
  });
  return shown.join('').slice(0, SHOWN_LENGTH_MAX);
}

/** Returns the offset of the query in CREATE VIEW, or null for another statement. */
export function startOfViewQuery(tokens: readonly Token[]): number | null {
  if (!/^create (?:temp |temporary )?view /.test(headOf(tokens))) return null;
  return tokens[indexOfWord(tokens, 'as')]?.end ?? null;
}

/** Returns the tables that INSERT … SELECT or CREATE TABLE … AS reads, in lower case. */
export function sourcesOf(tokens: readonly Token[]): readonly string[] {
  if (indexOfWord(tokens, 'into') < 0 && wordAt(tokens, 0) !== 'create') return [];
  const tableAfter = (at: number): string =>
    unquote(wordAt(tokens, wordAt(tokens, at + 2) === '.' ? at + 3 : at + 1));
  return tokens.flatMap(({ text }, at) => (/^(?:from|join)$/i.test(text) ? tableAfter(at) : []));
}

/**
 * Returns the tokens in double quotes that INSERT … SELECT or CREATE TABLE … AS selects from a
 * table, and stores in a column of the same name.
 */
export function copiedColumns(tokens: readonly Token[], columnsOf: ColumnsOf): readonly Token[] {
  const into = indexOfWord(tokens, 'into');
  if (into < 0 && !/^create (?:temp |temporary )?table /.test(headOf(tokens))) return [];
  const columns = into < 0 ? null : targetsOf(tokens.slice(into + 1), columnsOf).map(foldName);
  const copied: Token[] = [];
  let depth = 0;
  for (const [at, { text }] of tokens.entries()) {
    if (text === '(') depth++;
    if (text === ')') depth--;
    if (foldName(text) !== 'select') continue;
    if (depth === 0 && columns !== null) copied.push(...byPosition(resultsAt(tokens, at), columns));
    else if (namesColumns(tokens, at, depth))
      copied.push(...byName(resultsAt(tokens, at), columns));
  }
  return copied;
}

/** `tokens` are those after INTO. */
function targetsOf(tokens: readonly Token[], columnsOf: ColumnsOf): readonly string[] {
  const table = wordAt(tokens, 1) === '.' ? 2 : 0;
  const next = wordAt(tokens, table + 1) === 'as' ? table + 3 : table + 1;
  if (wordAt(tokens, next) === '(')
    return itemsOf(tokens.slice(next + 1)).map((item) => unquote(wordAt(item, 0)));
  return columnsOf(unquote(wordAt(tokens, table)), table > 0 ? unquote(wordAt(tokens, 0)) : null);
}

/** Whether the SELECT at `at` gives names to the columns of a table, a subquery or a WITH. */
function namesColumns(tokens: readonly Token[], at: number, depth: number): boolean {
  const before = wordAt(tokens, at - 1);
  if (depth === 0) return before === 'as' || before === ')';
  return before === '(' && ['from', 'join', 'as', 'materialized'].includes(wordAt(tokens, at - 2));
}

/** Returns the results of the SELECT at `select`, or none if it has no FROM. */
function resultsAt(tokens: readonly Token[], select: number): readonly Token[][] {
  const first = ['distinct', 'all'].includes(wordAt(tokens, select + 1)) ? select + 2 : select + 1;
  let depth = 0;
  for (let at = first; at < tokens.length && depth >= 0; at++) {
    const word = wordAt(tokens, at);
    if (word === '(') depth++;
    if (word === ')') depth--;
    if (depth > 0) continue;
    if (AFTER_RESULTS.has(word)) break;
    if (word === 'from' && wordAt(tokens, at - 1) !== 'distinct')
      return itemsOf(tokens.slice(first, at));
  }
  return [];
}

function byPosition(results: readonly Token[][], columns: readonly string[]): Token[] {
  const star = results.findLastIndex((result) => result.at(-1)?.text === '*');
  return results.flatMap((result, at) => {
    const source = sourceOf(result);
    // A star stands for any number of columns, so those after it are counted from the end.
    const column = columns.at(at > star ? at - results.length : at);
    return source !== null && nameOf(source) === column ? [source] : [];
  });
}

function byName(results: readonly Token[][], columns: readonly string[] | null): Token[] {
  return results.flatMap((result) => {
    const source = sourceOf(result);
    if (source === null) return [];
    const name = unquote(wordAt(result, result.length - 1));
    return nameOf(source) === name && (columns === null || columns.includes(name)) ? [source] : [];
  });
}

/** Returns the token in double quotes whose value an expression passes on, or null. */
function sourceOf(expression: readonly Token[]): Token | null {
  const at = expression.findIndex(({ text }) => !CONVERSIONS.has(foldName(text)));
  const token = expression[at];
  if (token === undefined || !isDoubleQuoted(token)) return null;
  let next = at + 1;
  while (wordAt(expression, next) === ')') next++;
  // A single further token is an alias.
  const isEnd = next >= expression.length - 1;
  return isEnd || [',', 'as', 'collate'].includes(wordAt(expression, next)) ? token : null;
}

function nameOf({ text }: Token): string {
  return foldName(unquote(text));
}

function headOf(tokens: readonly Token[]): string {
  return [0, 1, 2, 3].map((at) => wordAt(tokens, at)).join(' ');
}

function indexOfWord(tokens: readonly Token[], word: string): number {
  return tokens.findIndex(({ text }) => foldName(text) === word);
}

/** Returns a token in lower case, or '' beyond the ends of the statement. */
function wordAt(tokens: readonly Token[], at: number): string {
  return foldName(tokens[at]?.text ?? '');
}
