/** The syntax of libSQL's `ALTER TABLE t ALTER COLUMN x TO x TEXT NOT NULL`. */

import { must } from '../../base/pure/assert.ts';
import { foldName } from '../../base/pure/text.ts';
import { type Token, tokensIn, unquote } from './names.ts';
import { type ScriptStatement, StatementSplitter } from './splitter.ts';

/** A statement that replaces the definition of a column. The names are without quotes. */
export interface ColumnChange {
  /** The statement as the client wrote it. */
  readonly sql: string;
  /** The offset in the SQL text after the statement. */
  readonly end: number;
  readonly table: string;
  readonly column: string;
  /** The new definition, which begins with the name of the column. */
  readonly definition: string;
}

/** A script is split in pieces of this length, so that only its next statement is scanned. */
const PIECE_LENGTH = 1024;

/** Parses the statement at the offset `from` of `sql`. Returns null if it is of another kind. */
export function parseColumnChange(sql: string, from: number): ColumnChange | null {
  const statement = statementAt(sql, from);
  if (statement === null) return null;
  const { text } = statement;
  const tokens = tokensIn(text).filter((token) => token.text !== ';');
  if (tokens[3]?.text === '.' && isNamed(tokens[2], 'main')) tokens.splice(2, 2);
  const [, , table, , , column] = tokens;
  const words = [0, 1, 3, 4, 6].map((at) => foldName(tokens[at]?.text ?? '')).join(' ');
  if (words !== 'alter table alter column to' || table === undefined || column === undefined)
    return null;
  const [definition] = itemsOf(tokens.slice(7));
  const [first, last] = [definition?.[0], definition?.at(-1)];
  if (first === undefined || last === undefined || last !== tokens.at(-1)) return null;
  return {
    sql: text,
    end: from + statement.end,
    table: unquote(table.text),
    column: unquote(column.text),
    definition: text.slice(first.start, last.end),
  };
}

/** Returns the statement `create` with `definition` for its column at `place`, counted from 0. */
export function withDefinition(create: string, place: number, definition: string): string {
  const old = definitionAt(create, place);
  return create.slice(0, old[0]?.start) + definition + create.slice(old.at(-1)?.end);
}

/** Returns the expression of the generated column at `place` in the statement `create`. */
export function generatedAs(create: string, place: number): string {
  const tokens = definitionAt(create, place);
  // The only other AS is that of a CAST, which a type follows.
  const as = tokens.findIndex(
    ({ text }, at) => foldName(text) === 'as' && tokens[at + 1]?.text === '(',
  );
  const expression = itemsOf(tokens.slice(as + 2)).flat();
  return create.slice(expression[0]?.start, expression.at(-1)?.end);
}

/** Returns the statement at the offset `from` of `sql`. Its offsets are relative to `from`. */
export function statementAt(sql: string, from: number): ScriptStatement | null {
  const splitter = new StatementSplitter();
  let statement = null;
  for (let at = from; statement === null && at < sql.length; at += PIECE_LENGTH)
    statement = splitter.push(sql.slice(at, at + PIECE_LENGTH))[0] ?? null;
  return statement ?? splitter.finish();
}

/** Splits tokens at the commas outside parentheses. Stops at an unmatched `)`. */
export function itemsOf(tokens: readonly Token[]): Token[][] {
  const items: Token[][] = [[]];
  let depth = 0;
  for (const token of tokens) {
    if (token.text === '(') depth++;
    if (token.text === ')' && --depth < 0) break;
    if (token.text === ',' && depth === 0) items.push([]);
    else items.at(-1)?.push(token);
  }
  return items;
}

function definitionAt(create: string, place: number): readonly Token[] {
  const tokens = tokensIn(create);
  const items = itemsOf(tokens.slice(tokens.findIndex(({ text }) => text === '(') + 1));
  return must(items[place], () => `There is no column ${place} in ${create}`);
}

function isNamed(token: Token | undefined, name: string): boolean {
  return foldName(unquote(token?.text ?? '')) === name;
}
