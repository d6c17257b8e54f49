/** Writes rows as CSV or JSON. */

import { uniqueNames } from '../../src/apps/import/names.ts';
import { csvField, inertCsvField } from '../../src/base/pure/csv-field.ts';
import { type Result, textOf, type Value } from './sql.ts';

/** `exact-csv` keeps formulas as they are, and has no byte order mark. */
export type Format = 'csv' | 'exact-csv' | 'json' | 'jsonl';

/** Some rows of a result. The first part comes also if there are no rows. */
export type Part = Pick<Result, 'cols' | 'rows'>;

/** Returns the file for the rows, and their number. */
export async function fileOf(
  parts: AsyncIterable<Part> | Iterable<Part>,
  format: Format,
): Promise<{ readonly blob: Blob; readonly count: number }> {
  const pieces: Blob[] = [];
  let count = 0;
  for await (const { cols, rows } of parts) {
    const names = cols.map(({ name }) => name);
    const [start, lineOf] = format.endsWith('csv') ? csvOf(names, format) : jsonOf(names, format);
    const lines = rows.map((row, at) => lineOf(row, count + at));
    pieces.push(new Blob([pieces.length === 0 ? start : '', lines.join('')]));
    count += rows.length;
  }
  return { blob: new Blob([...pieces, format === 'json' ? '\n]\n' : '']), count };
}

type Writer = readonly [start: string, lineOf: (row: readonly Value[], at: number) => string];

function csvOf(names: readonly string[], format: Format): Writer {
  const quote = (text: string): string => (format === 'csv' ? inertCsvField : csvField)(text);
  const fieldOf = (value: Value): string => {
    if (value.type === 'null') return '';
    return value.type === 'text' ? quote(value.value) : textOf(value);
  };
  // Without the mark, Excel reads a file in the encoding of the system.
  const header = `${format === 'csv' ? '\uFEFF' : ''}${names.map(quote).join(',')}\r\n`;
  return [header, (row) => `${row.map(fieldOf).join(',')}\r\n`];
}

function jsonOf(names: readonly string[], format: Format): Writer {
  const keys = uniqueNames(names).map((name) => JSON.stringify(name));
  const valueOf = (value: Value): string => {
    if (value.type === 'null') return 'null';
    if (value.type === 'text' || value.type === 'blob') return JSON.stringify(textOf(value));
    return textOf(value).replace('Infinity', '9e999');
  };
  const objectOf = (row: readonly Value[]): string =>
    `{${row.map((value, at) => `${keys[at]}:${valueOf(value)}`).join(',')}}`;
  if (format === 'jsonl') return ['', (row) => `${objectOf(row)}\n`];
  return ['[', (row, at) => `${at === 0 ? '' : ','}\n${objectOf(row)}`];
}
