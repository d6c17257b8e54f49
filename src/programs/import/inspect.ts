/** The first step of an import: it reads the whole file, and changes nothing. */

import { BUILT_IN } from '../../base/pure/built-in.ts';
import { textLiteral } from '../../sqlite/text/quote.ts';
import { readCsv } from './csv.ts';
import { readJson } from './json.ts';
import { type Column, type ImportOptions, type Reading, refused, type Source } from './terms.ts';
import { withText } from './text.ts';

/** A checked file, and where it goes. */
export interface ImportPlan extends Reading {
  readonly table: string;
  readonly isNew: boolean;
  readonly fromRow: number;
}

/** The table of an import. */
export interface Destination {
  readonly table: string;
  /** Runs a query, and returns its values as text. */
  readonly select: (sql: string) => Promise<readonly (readonly string[])[]>;
}

/** How JSON begins. A name in brackets, such as `[id]`, begins a header of CSV. */
const OBJECT = /^(?:(?:#|\/\/|```).{0,200}\r?\n)?(?:\[\s*)?\{\s*["}]|^\[\s*\]\s*$/;
const ARRAY =
  /^(?:\[\s*)+(?:["{]|(?:-?\d[\d.eE+-]*|true|false|null)\s*(?:,|\]\s*?(?:[\]\r\n]|$)))|^\[\s*\[/;

/**
 * Checks a CSV or JSON file, and decides how it is stored.
 *
 * @throws {Error} if the file is malformed or ambiguous. The message names the line and the remedy.
 */
export async function inspect(
  bytes: Source<Uint8Array>,
  { table, select }: Destination,
  options: ImportOptions,
): Promise<ImportPlan> {
  const described = await select(
    `SELECT name, upper(type), "notnull", hidden
    FROM ${BUILT_IN}.pragma_table_xinfo(${textLiteral(table)}) WHERE hidden <> 1`,
  );
  const columns = described.map(([name = '', type = '', notNull, hidden]): Column => ({
    name,
    type,
    isNotNull: notNull === '1',
    isGenerated: hidden !== '0',
  }));
  const [reading, notes] = await withText(bytes, options.encoding, async (text) =>
    (options.format ?? (await formatOf(text))) === 'json'
      ? readJson(text, options, columns)
      : readCsv(text, options.isExact ? exactly(options) : options, columns),
  );
  const isNew = columns.length === 0;
  if (reading.fields.length === 0 && (isNew || reading.rowCount > 0))
    throw refused('it has no columns to import');
  return {
    ...reading,
    notes: [...notes, ...reading.notes],
    table,
    isNew,
    fromRow: options.fromRow,
  };
}

/** Fills in the layout of our exports. */
function exactly(options: ImportOptions): ImportOptions {
  const { separator, usualSeparator, skip, header } = options;
  return {
    ...options,
    separator: separator ?? usualSeparator ?? ',',
    skip: skip ?? 0,
    header: header ?? true,
    decimal: null,
  };
}

async function formatOf(text: Source<string>): Promise<'csv' | 'json'> {
  let head = '';
  for await (const piece of text()) {
    head = (head + piece).trimStart();
    if (head.length > 200) break;
  }
  return OBJECT.test(head) || ARRAY.test(head) ? 'json' : 'csv';
}
