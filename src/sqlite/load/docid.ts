/**
 * `docid` is a hidden column of FTS3 and FTS4 tables, which FTS5 calls `rowid`. Other tables may
 * have a column of that name too, so each use is resolved as SQL does: in the tables of its own
 * SELECT, and then in those of the enclosing ones.
 */

import { foldName } from '../../base/pure/text.ts';
import { type Token, tokensIn, unquote } from '../text/names.ts';
import { quoted } from '../text/quote.ts';

/** What is known about the tables of a database, by their names in lower case. */
export interface Tables {
  readonly fts: ReadonlySet<string>;
  /** The tables that certainly have no column `docid`. */
  readonly without: ReadonlySet<string>;
}

/** A token, or the content of a pair of parentheses. */
interface Item {
  /** In lower case, with any quotes. It is `(` for parentheses. */
  readonly word: string;
  readonly token: Token;
  readonly inner: Item[];
}

/** A table in a FROM clause, or the target of an UPDATE. A subquery has the name `(`. */
interface Source {
  readonly table: string;
  readonly alias: string;
}

/** The sources of each enclosing SELECT, from the innermost one. */
type Scopes = readonly (readonly Source[])[];

const wordsOf = (text: string): ReadonlySet<string> => new Set(text.split(' '));

/** After these words, other tables are in scope. */
const BOUNDARIES = wordsOf('; begin union except intersect conflict');
const CLAUSES = wordsOf('select from update into set values where group having window order limit');
const NOT_ALIASES = wordsOf('natural left right full inner cross join on using indexed not , (');

/** Returns the view or trigger `sql` with `rowid` in place of each `docid` of an FTS table. */
export function withRowid(sql: string, tables: Tables): string {
  if (!/docid/i.test(sql)) return sql;
  const edits = [...editsIn(nested(tokensIn(sql)), [], tables)];
  return edits.reduceRight(
    (whole, { start, end, text }) => whole.slice(0, start) + text + whole.slice(end),
    sql,
  );
}

/** Yields the replacements in the order of the text. */
function* editsIn(all: readonly Item[], outer: Scopes, tables: Tables): Generator<Token> {
  for (const items of partsOf(all)) {
    const clauses = clausesOf(items);
    const scopes = [sourcesOf(items, clauses), ...outer];
    for (const [at, item] of items.entries()) {
      if (item.word === '(' && clauses[at] === 'into') {
        if (!tables.fts.has(nameOf(items[at - 1]))) continue;
        for (const { token } of item.inner.filter(isDocid)) yield { ...token, text: 'rowid' };
      } else if (item.word === '(') yield* editsIn(item.inner, scopes, tables);
      else if (isDocid(item) && isColumn(items, clauses, at)) {
        const isQualified = items[at - 1]?.word === '.';
        const text = isQualified
          ? qualified(nameOf(items[at - 2]), scopes, tables)
          : bare(scopes, tables);
        if (text === null) continue;
        const before = items[at - (isQualified ? 3 : 1)]?.word ?? '';
        const isFirst = /^(?:select|distinct|all|set|,)$/.test(before);
        const isResult = isFirst && /^(?:from|,|)$/.test(items[at + 1]?.word ?? '');
        if (clauses[at] === 'set' && isFirst) yield { ...item.token, text: 'rowid' };
        // The result column keeps its name.
        else if (clauses[at] === 'select' && isResult)
          yield { ...item.token, text: `${text} AS ${item.token.text}` };
        else yield { ...item.token, text };
      }
    }
  }
}

/** Whether the `docid` at `at` is a column, and neither a table nor an alias. */
function isColumn(items: readonly Item[], clauses: readonly string[], at: number): boolean {
  const isAlias = (item: Item, place: number): boolean =>
    isDocid(item) && items[place - 1]?.word === 'as';
  const before = items[at - 1]?.word;
  if (/^(?:as|from|join)$/.test(before ?? '') || items[at + 1]?.word === '.') return false;
  return before === '.' || clauses[at] !== 'order' || !items.some(isAlias);
}

function qualified(name: string, scopes: Scopes, { fts }: Tables): string | null {
  const source = scopes.flat().find(({ alias }) => alias === name);
  return source !== undefined && fts.has(source.table) ? 'rowid' : null;
}

/** Beside an FTS table, no other can have a `docid`, or the name would have been ambiguous. */
function bare(scopes: Scopes, { fts, without }: Tables): string | null {
  let others = 0;
  for (const sources of scopes) {
    const source = sources.find(({ table }) => fts.has(table));
    others += sources.length;
    if (source !== undefined) return others === 1 ? 'rowid' : `${quoted(source.alias)}.rowid`;
    if (!sources.every(({ table }) => without.has(table))) return null;
  }
  return null;
}

function sourcesOf(items: readonly Item[], clauses: readonly string[]): Source[] {
  return items.flatMap(({ word }, at) => {
    const isListed = clauses[at] === 'from' && /^(?:from|join|,)$/.test(word);
    if (!isListed && word !== 'update') return [];
    let name = items[at + 1]?.word === 'or' ? at + 3 : at + 1;
    if (items[name + 1]?.word === '.') name += 2;
    let alias = items[name + 1]?.word === '(' ? name + 2 : name + 1;
    if (items[alias]?.word === 'as') alias++;
    const next = items[alias]?.word ?? ',';
    const hasAlias = !NOT_ALIASES.has(next) && !CLAUSES.has(next);
    return { table: nameOf(items[name]), alias: nameOf(items[hasAlias ? alias : name]) };
  });
}

/** Returns the keyword of the clause that each item is in. */
function clausesOf(items: readonly Item[]): string[] {
  let clause = '';
  return items.map(({ word }, at) => {
    const isComparison = word === 'from' && items[at - 1]?.word === 'distinct';
    if (CLAUSES.has(word) && !isComparison) clause = word;
    return clause;
  });
}

function partsOf(items: readonly Item[]): Item[][] {
  const parts: Item[][] = [[]];
  for (const item of items)
    if (BOUNDARIES.has(item.word)) parts.push([]);
    else parts.at(-1)?.push(item);
  return parts;
}

function nested(tokens: readonly Token[]): Item[] {
  const top: Item[] = [];
  const open = [top];
  for (const token of tokens) {
    const item: Item = { word: foldName(token.text), token, inner: [] };
    if (item.word === ')') open.pop();
    else open.at(-1)?.push(item);
    if (item.word === '(') open.push(item.inner);
  }
  return top;
}

function isDocid(item: Item): boolean {
  return !item.word.startsWith("'") && nameOf(item) === 'docid';
}

function nameOf(item: Item | undefined): string {
  return item === undefined ? '' : unquote(item.word);
}
