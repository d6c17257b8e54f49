/**
 * The original is built with SQLITE_ENABLE_UPDATE_DELETE_LIMIT, and our SQLite is not. So we do
 * what that option does: `DELETE FROM t WHERE x ORDER BY y LIMIT n` becomes
 * `DELETE FROM t WHERE key IN (SELECT key FROM t WHERE x ORDER BY y LIMIT n)`.
 */

import { foldName } from '../../base/pure/text.ts';
import { type Token, tokensIn } from '../../sqlite/text/names.ts';
import { quoted } from '../../sqlite/text/quote.ts';
import type { Prepared } from '../../sqlite/wasm/connection.ts';
import { SqliteError } from '../../sqlite/wasm/errors.ts';
import type { Store } from '../driver/store/store.ts';

const REFUSAL = /^near "(?:order|limit)": syntax error$/i;

/** A column may have any of these names, which then no longer means the rowid. */
const ROWID_NAMES = ['rowid', '_rowid_', 'oid'];

/** The text of a statement, in its order. Clauses include their keywords. */
interface Parts {
  readonly verb: string;
  /** Empty, or a name and a dot. */
  readonly schema: string;
  readonly table: string;
  readonly alias: string;
  readonly index: string;
  readonly assignments: string;
  readonly condition: string;
  readonly returning: string;
  readonly orderAndLimit: string;
}

/** Like `Store.prepare`, but UPDATE and DELETE may have ORDER BY and LIMIT. */
export function prepareWithLimits(store: Store, sql: string, from: number): Prepared {
  try {
    return store.prepare(sql, from);
  } catch (error) {
    if (!(error instanceof SqliteError) || !REFUSAL.test(error.message)) throw error;
    const text = statementAt(sql, from);
    const parts = partsOf(text);
    const key = parts === null ? null : keyOf(store, parts);
    if (parts === null || key === null) throw error;
    const { verb, schema, table, alias, index, assignments, condition, orderAndLimit } = parts;
    const target = `${schema}${table} ${alias}`;
    const rows = `SELECT ${key} FROM ${target} ${index} ${condition} ${orderAndLimit}`;
    const whole = `${verb} ${target} ${assignments} WHERE (${key}) IN (${rows}) ${parts.returning}`;
    return { statement: store.prepare(whole, 0).statement, end: from + text.length };
  }
}

/** Returns the text from `from` to the semicolon that ends its first statement. */
function statementAt(sql: string, from: number): string {
  for (let end = sql.indexOf(';', from); end !== -1; end = sql.indexOf(';', end + 1)) {
    const tokens = tokensIn(sql.slice(from, end + 1));
    const last = tokens.at(-1);
    const isEnd = last?.text === ';' && last.end === end + 1 - from;
    if (isEnd && tokens.some(({ text }) => text !== ';')) return sql.slice(from, end + 1);
  }
  return sql.slice(from);
}

/** Returns null for another statement, and for one whose meaning the subquery would change. */
function partsOf(sql: string): Parts | null {
  const all = tokensIn(sql).filter(({ text }) => text !== ';');
  const tokens = outermost(all);
  const words = tokens.map(({ text }) => foldName(text));
  const textOf = (from: number, to: number): string =>
    from < to ? sql.slice(tokens[from]?.start, tokens[to - 1]?.end) : '';
  const verb = words.findIndex((word) => word === 'update' || word === 'delete');
  if (verb === -1 || (verb > 0 && (words[0] !== 'with' || words[verb - 1] !== ')'))) return null;
  const schema = verb + (words[verb] === 'delete' ? 2 : words[verb + 1] === 'or' ? 3 : 1);
  const table = words[schema + 1] === '.' ? schema + 2 : schema;
  const index = words[table + 1] === 'as' ? table + 3 : table + 1;
  const set = index + (words[index] === 'indexed' ? 3 : words[index] === 'not' ? 2 : 0);
  const placeOf = (word: string, end: number): number =>
    words.slice(set, end).includes(word) ? words.indexOf(word, set) : end;
  const limit = placeOf('limit', words.length);
  const order = placeOf('order', limit);
  const returning = placeOf('returning', order);
  const where = placeOf('where', returning);
  const hasJoin = words
    .slice(set, where)
    .some((word, at) => word === 'from' && words[set + at - 1] !== 'distinct');
  const unquoted = words.map((word) => word.replaceAll(/^["'`[]|["'`\]]$/g, ''));
  const isHidden = schema === table && unquoted.slice(1, verb).includes(unquoted[table] ?? '');
  const moved = [textOf(returning, order), textOf(order, words.length)];
  const swapsParameters = moved.every((text) => tokensIn(text).some((one) => one.text[0] === '?'));
  if (limit === words.length || hasJoin || isHidden || swapsParameters) return null;
  return {
    verb: textOf(0, schema),
    schema: textOf(schema, table),
    table: textOf(table, table + 1),
    alias: textOf(table + 1, index),
    index: textOf(index, set),
    assignments: textOf(set, where),
    condition: textOf(where, returning),
    returning: textOf(returning, order),
    orderAndLimit: textOf(order, words.length),
  };
}

/** Leaves out what is inside parentheses. */
function outermost(tokens: readonly Token[]): Token[] {
  let depth = 0;
  return tokens.filter(({ text }) => {
    if (text === ')') depth--;
    const isOutside = depth === 0;
    if (text === '(') depth++;
    return isOutside;
  });
}

/** Returns the columns that identify a row. */
function keyOf(store: Store, { schema, table }: Parts): string | null {
  const columns = columnOf(store, `PRAGMA ${schema}table_xinfo(${table})`, 1).map(foldName);
  // This has rows only for a table WITHOUT ROWID.
  const primary = columnOf(store, `PRAGMA ${schema}index_info(${table})`, 2);
  if (primary.length > 0) return primary.map(quoted).join();
  return ROWID_NAMES.find((name) => !columns.includes(name)) ?? null;
}

function columnOf(store: Store, sql: string, column: number): string[] {
  const { statement } = store.prepare(sql, 0);
  const texts: string[] = [];
  if (statement === null) return texts;
  try {
    while (store.step(statement)) texts.push(statement.text(column, 'utf8'));
    store.reset(statement);
  } finally {
    statement.finalize();
  }
  return texts;
}
