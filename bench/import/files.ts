/** The files that the benchmark imports, and the rows that they hold. */
import assert from 'node:assert/strict';
import { createWriteStream } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { pipeline } from 'node:stream/promises';

import { csvField, quotedCsvField } from '../../src/base/pure/csv-field.ts';
import { seeded, textOf } from '../real-data/shop.ts';

type Sale = Readonly<Record<string, string | number>>;

/** One way to save the rows. */
export interface FileForm {
  readonly isAscii: boolean;
  readonly header: string;
  readonly lineOf: (sale: Sale) => string;
  /** The commands with which `sqlite3` fills the table `t` from the file `input`. */
  readonly native: readonly string[];
}

const NAMES = ['id', 'name', 'day', 'amount', 'count', 'note'];

/** The table that quorlite must infer. `sqlite3` is given it. */
export const CREATE_TABLE: string =
  'CREATE TABLE "t" ("id" INTEGER, "name" TEXT, "day" TEXT, "amount" REAL, "count" INTEGER, ' +
  '"note" TEXT)';

/** `csv` quotes only where it must. `quoted` quotes all text, and has CRLF and other scripts. */
export const FILE_FORMS: Readonly<Record<string, FileForm>> = {
  csv: {
    isAscii: true,
    header: `${NAMES.join(',')}\n`,
    lineOf: (sale) => `${fieldsOf(sale, csvField).join(',')}\n`,
    native: ['.import --csv --skip 1 input t'],
  },
  quoted: {
    isAscii: false,
    header: `${NAMES.map(quotedCsvField).join(',')}\r\n`,
    lineOf: (sale) => `${fieldsOf(sale, quotedCsvField).join(',')}\r\n`,
    native: ['.import --csv --skip 1 input t'],
  },
  tsv: {
    isAscii: true,
    header: `${NAMES.join('\t')}\n`,
    lineOf: (sale) => `${Object.values(sale).join('\t')}\n`,
    native: ['.mode tabs', '.import --skip 1 input t'],
  },
  json: {
    isAscii: true,
    header: '',
    lineOf: (sale) => `${JSON.stringify(sale)}\n`,
    native: [
      'CREATE TEMP TABLE lines(line)',
      '.mode tabs',
      '.import input lines',
      `INSERT INTO t SELECT ${NAMES.map((name) => `line ->> '${name}'`).join()} FROM lines`,
    ],
  },
};

/** Writes a file of `count` rows. As CSV, a row has about 100 bytes. */
export async function writeSales(file: string, form: FileForm, count: number): Promise<void> {
  function* lines(): Generator<string> {
    yield form.header;
    for (const sale of salesOf(form, count)) yield form.lineOf(sale);
  }
  await pipeline(lines, createWriteStream(file));
}

/** @throws {AssertionError} unless the SQLite file has exactly the rows that were written */
export function checkSales(database: string, form: FileForm, count: number): void {
  using db = new DatabaseSync(database, { returnArrays: true });
  assert.deepEqual(db.prepare("SELECT sql FROM sqlite_schema WHERE name = 't'").get(), [
    CREATE_TABLE,
  ]);
  const select = db.prepare('SELECT * FROM t ORDER BY rowid');
  const rows = select.iterate();
  for (const sale of salesOf(form, count)) assert.deepEqual(rows.next().value, Object.values(sale));
  assert(rows.next().done, `The table has more than ${count} rows`);
}

function* salesOf({ isAscii }: FileForm, count: number): Generator<Sale> {
  const draw = seeded(1);
  const text = (length: number): string => {
    const words = textOf(length, draw).trim();
    return isAscii ? words : words.replace('e', 'é').replace('z', 'ж').replace('q', '東');
  };
  const pause = isAscii ? ', ' : ',\r\n';
  for (let at = 0; at < count; at++)
    yield {
      id: at + 1,
      name: text(16),
      day: `2026-${twoDigits(1 + (at % 12))}-${twoDigits(1 + (at % 28))}`,
      amount: draw(1_000_000) / 100,
      count: at % 500,
      note: at % 4 === 0 ? `${text(25)}${pause}"${text(22)}"` : text(54),
    };
}

function fieldsOf(sale: Sale, quote: (text: string) => string): readonly (string | number)[] {
  return Object.values(sale).map((value) => (typeof value === 'string' ? quote(value) : value));
}

function twoDigits(number: number): string {
  return String(number).padStart(2, '0');
}
