/** Writes rows as CSV or JSON. */

import { csvField, inertCsvField } from '../../src/base/pure/csv-field.ts';
import { uniqueNames } from '../../src/programs/import/names.ts';
import { jsonText, TextWriter } from '../../src/programs/import/spelling.ts';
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
  let file: FileWriter | null = null;
  let count = 0;
  for await (const { cols, rows } of parts) {
    const names = cols.map(({ name }) => name);
    file ??= format.endsWith('csv') ? csvOf(names, format) : jsonOf(names, format);
    file.add(rows);
    count += rows.length;
  }
  return { blob: new Blob(file?.finish()), count };
}

interface FileWriter {
  readonly add: (rows: Part['rows']) => void;
  readonly finish: () => BlobPart[];
}

/** A field that is ready, or a text. Which text needs quotes is known only after the last row. */
type Held = string | readonly [text: string];

function csvOf(names: readonly string[], format: Format): FileWriter {
  const quote = (text: string): string => (format === 'csv' ? inertCsvField : csvField)(text);
  const writers = names.map(() => new TextWriter(quote));
  const hold = (value: Value, at: number): Held => {
    if (value.type === 'null') return '';
    if (value.type === 'text') writers[at]?.seeText(value.value);
    else writers[at]?.seeLiteral();
    return value.type === 'text' ? [value.value] : textOf(value);
  };
  const fieldOf = (held: Held, at: number): string | undefined =>
    typeof held === 'string' ? held : writers[at]?.write(held[0]);
  const pieceOf = (json: string): Blob => {
    const rows = JSON.parse(json) as readonly (readonly Held[])[];
    return new Blob([rows.map((row) => `${row.map(fieldOf).join(',')}\r\n`).join('')]);
  };
  // Without the mark, Excel reads a file in the encoding of the system.
  const header = `${format === 'csv' ? '\uFEFF' : ''}${names.map(quote).join(',')}\r\n`;
  // As JSON, the rows take far less memory than as arrays.
  const parts: string[] = [];
  return {
    add: (rows) => parts.push(JSON.stringify(rows.map((row) => row.map(hold)))),
    finish: () => [header, ...parts.map(pieceOf)],
  };
}

function jsonOf(names: readonly string[], format: Format): FileWriter {
  const keys = uniqueNames(names).map((name) => JSON.stringify(name));
  const valueOf = (value: Value): string => {
    if (value.type === 'null') return 'null';
    if (value.type === 'text') return jsonText(value.value);
    if (value.type === 'blob') return JSON.stringify(textOf(value));
    return textOf(value).replace('Infinity', '9e999');
  };
  const objectOf = (row: readonly Value[]): string =>
    `{${row.map((value, at) => `${keys[at]}:${valueOf(value)}`).join(',')}}`;
  let count = 0;
  const lineOf = (row: readonly Value[]): string =>
    format === 'jsonl' ? `${objectOf(row)}\n` : `${count++ === 0 ? '' : ','}\n${objectOf(row)}`;
  const pieces: Blob[] = [];
  return {
    add: (rows) => pieces.push(new Blob([rows.map(lineOf).join('')])),
    finish: () => (format === 'jsonl' ? pieces : ['[', ...pieces, '\n]\n']),
  };
}
