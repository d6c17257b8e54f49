/**
 * Converts the tables of FTS3 and FTS4 (https://www.sqlite.org/fts3.html), which this build of
 * SQLite lacks, to FTS5. It reads their text from the ordinary table `NAME_content`.
 */

import { foldName } from '../../base/pure/text.ts';
import { literal, tokensIn, unquote } from '../text/names.ts';
import { quoted } from '../text/quote.ts';
import { OLD_FTS, optionOf, parseVirtualTable, type VirtualTable } from '../text/virtual-table.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import { type Tables, withRowid } from './docid.ts';

/** A row of the schema table. */
export type SchemaRow = readonly [type: string, name: string, sql: string];

const COPY = 'temp."quorlite text"';

/** FTS5's name for each tokenizer. */
const TOKENIZERS: ReadonlyMap<string, string> = new Map([
  ['simple', 'ascii'],
  ['porter', 'porter ascii'],
  ['unicode61', 'unicode61'],
]);

/**
 * Returns the statements that convert all such tables of `schema`, and their triggers and views.
 *
 * @throws {SqliteError} if a table cannot be converted
 */
export function ftsConversion(schema: readonly SchemaRow[]): string[] {
  const tables = schema
    .map(([, , sql]) => parseVirtualTable(sql))
    .filter((table) => table !== null)
    .filter(({ module }) => OLD_FTS.includes(module));
  const known = tablesOf(schema);
  const users = schema.filter(([type]) => type === 'view' || type === 'trigger');
  const isSame = users.every(([, , sql]) => withRowid(sql, known) === sql);
  // Dropping a view drops its triggers, and the order of triggers matters. So all are made again.
  const again = isSame ? [] : users;
  return [
    ...again.map(([type, name]) => `DROP ${type} IF EXISTS main.${quoted(name)}`),
    ...tables.flatMap(conversionOf),
    ...again.map(([, , sql]) => withRowid(sql, known)),
  ];
}

/** Returns `sql`, but for the definition of an FTS3 or FTS4 table, that of an FTS5 table. */
export function asFts5(sql: string): string {
  const table = /^CREATE\s+VIRTUAL\s/i.test(sql) ? parseVirtualTable(sql) : null;
  if (table === null || !OLD_FTS.includes(table.module)) return sql;
  const using = tokensIn(sql).find(({ text }) => foldName(text) === 'using');
  return `${sql.slice(0, using?.end)} ${definitionOf(table).module}`;
}

function conversionOf(table: VirtualTable): string[] {
  const name = quoted(table.name);
  const { module, columns } = definitionOf(table);
  const replace = [`DROP TABLE main.${name}`, `CREATE VIRTUAL TABLE ${name} USING ${module}`];
  if (optionOf(table, 'content') !== null)
    return [...replace, `INSERT INTO ${name}(${name}) VALUES('rebuild')`];
  return [
    `CREATE TABLE ${COPY} AS SELECT * FROM main.${quoted(`${table.name}_content`)}`,
    ...replace,
    `INSERT INTO ${name}(rowid, ${columns.map(quoted).join(', ')}) SELECT * FROM ${COPY}`,
    `DROP TABLE ${COPY}`,
  ];
}

function definitionOf(table: VirtualTable): { module: string; columns: readonly string[] } {
  const content = optionOf(table, 'content')?.join('');
  if (content === '') throw refused(table, 'it does not store its text');
  for (const option of ['compress', 'languageid'])
    if (optionOf(table, option) !== null) throw refused(table, `FTS5 has no option ${option}`);
  const isColumn = ([key = '', sign]: readonly string[]): boolean =>
    sign !== '=' && (foldName(key) !== 'tokenize' || sign === undefined);
  const given = table.arguments.filter(isColumn).map(([column = '']) => column);
  if (given.length === 0 && content !== undefined) throw refused(table, 'it names no columns');
  const columns = given.length > 0 ? given : ['content'];
  const unindexed = table.arguments
    .filter(([key = '', sign]) => foldName(key) === 'notindexed' && sign === '=')
    .map(([, , column = '']) => foldName(column));
  const prefix = optionOf(table, 'prefix')?.join('').replaceAll(',', ' ');
  const definition = [
    ...columns.map((one) => quoted(one) + (unindexed.includes(foldName(one)) ? ' UNINDEXED' : '')),
    `tokenize=${literal(tokenizerOf(table))}`,
    ...(prefix === undefined ? [] : [`prefix=${literal(prefix)}`]),
    ...(content === undefined ? [] : [`content=${literal(content)}`]),
  ];
  return { module: `fts5(${definition.join(', ')})`, columns };
}

function tokenizerOf(table: VirtualTable): string {
  const given = table.arguments.find(
    ([key = '', next]) => foldName(key) === 'tokenize' && next !== undefined,
  );
  const [name = 'simple', ...options] = given?.slice(given[1] === '=' ? 2 : 1) ?? [];
  const known = TOKENIZERS.get(foldName(name));
  if (known === undefined || (options.length > 0 && known !== 'unicode61'))
    throw refused(table, `FTS5 has no tokenizer ${[name, ...options].join(' ')}`);
  const pairs = options.map((one) =>
    one.replace(/=(.*)/s, (_, value: string) => ` ${literal(value)}`),
  );
  return [known, ...pairs].join(' ');
}

/** A script's CREATE VIRTUAL TABLE has been converted already, so FTS5 tables count too. */
function tablesOf(schema: readonly SchemaRow[]): Tables {
  const fts = new Set<string>();
  const without = new Set<string>();
  for (const [type, name, sql] of schema) {
    if (type !== 'table') continue;
    const module = parseVirtualTable(sql)?.module ?? '';
    const hasOwn = tokensIn(sql).some(({ text }) => foldName(unquote(text)) === 'docid');
    if (OLD_FTS.includes(module) || (module === 'fts5' && !hasOwn)) fts.add(foldName(name));
    else if (!hasOwn) without.add(foldName(name));
  }
  return { fts, without };
}

function refused({ name }: VirtualTable, reason: string): SqliteError {
  const remedy = 'Load without the conversion, drop the table, and create it with FTS5';
  return new SqliteError(
    RESULT.error,
    `the table ${name} cannot become FTS5: ${reason}. ${remedy}`,
  );
}
