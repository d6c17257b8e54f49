/** The syntax of statements about virtual tables; see https://www.sqlite.org/vtab.html#usage. */

import { foldName } from '../../base/pure/text.ts';
import { itemsOf, statementAt } from './alter-column.ts';
import { tokensIn, unquote } from './names.ts';

/** The definition of a virtual table. */
export interface VirtualTable {
  readonly name: string;
  /** In lower case. */
  readonly module: string;
  /** The tokens of each argument, without quotes. */
  readonly arguments: readonly (readonly string[])[];
}

/** The modules whose tables can be converted to FTS5. */
export const OLD_FTS: readonly string[] = ['fts3', 'fts4'];

/** Parses CREATE VIRTUAL TABLE. Returns null for any other statement. */
export function parseVirtualTable(sql: string): VirtualTable | null {
  const tokens = tokensIn(sql);
  const words = tokens.map(({ text }) => foldName(text));
  const using = words.indexOf('using');
  if (words.slice(0, 3).join() !== 'create,virtual,table' || using < 4) return null;
  const items = words[using + 2] === '(' ? itemsOf(tokens.slice(using + 3)) : [];
  return {
    name: unquote(tokens[using - 1]?.text ?? ''),
    module: unquote(words[using + 1] ?? ''),
    arguments: items
      .filter((item) => item.length > 0)
      .map((item) => item.map(({ text }) => unquote(text))),
  };
}

/** Returns the tokens after `name=` in the arguments of `table`, or null without that option. */
export function optionOf(table: VirtualTable, name: string): readonly string[] | null {
  const found = table.arguments.find(([key = '', sign]) => foldName(key) === name && sign === '=');
  return found?.slice(2) ?? null;
}

/** Describes a table that cannot be used. Returns null if `sql` needs one of `modules`, or none. */
export function missingModule(sql: string, modules: readonly string[]): string | null {
  const table = parseVirtualTable(sql);
  if (table === null || modules.includes(table.module)) return null;
  const other = OLD_FTS.includes(table.module) ? ', or load again with --convert-fts' : '';
  return (
    `The table ${table.name} needs the module ${table.module}, which quorlite lacks. Statements ` +
    `and triggers that use it fail. Drop it${other}`
  );
}

/** Parses the DROP TABLE at the offset `from` of `sql`. Returns null for any other statement. */
export function parseDropTable(
  sql: string,
  from: number,
): { readonly sql: string; readonly end: number; readonly name: string } | null {
  const statement = statementAt(sql, from);
  const tokens = tokensIn(statement?.text ?? '').filter(({ text }) => text !== ';');
  const isDrop = tokens
    .map(({ text }) => foldName(text))
    .join(' ')
    .startsWith('drop table ');
  if (statement === null || !isDrop) return null;
  const name = unquote(tokens.at(-1)?.text ?? '');
  return { sql: statement.text, end: from + statement.end, name };
}
