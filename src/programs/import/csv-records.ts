import { type CsvError, parse } from 'csv-parse';

import { lineEndsIn, RECORD_LENGTH_MAX, refused } from './terms.ts';

/** A record of a CSV file, and the line that it begins on, counted from 1. */
export interface CsvRecord {
  readonly line: number;
  readonly cells: readonly string[];
  /** True at the positions of the fields that are in quotes. */
  readonly quoted: readonly (boolean | undefined)[];
}

/** How the fields of a file are written. */
export interface Dialect {
  readonly separator: string;
  /** `loose` allows quotes inside an unquoted field. With `none`, a quote is always data. */
  readonly quotes: 'strict' | 'loose' | 'none';
  /** Whether the spaces after a separator belong to it. */
  readonly isSpaced: boolean;
  /** The usual number of fields. It only makes the parser faster. */
  readonly width: number;
}

/** A record that the parser cannot read. */
export class QuoteError extends Error {
  /** Whether the only fault is a quote inside an unquoted field. */
  readonly isInside: boolean;

  constructor(line: number, isInside: boolean) {
    super(
      `line ${line} has a quote that is not closed, or text after a closing quote. ` +
        'Inside quotes, write a quote twice',
    );
    this.isInside = isInside;
  }
}

/** The private parts of the parser that we use. */
interface Internals {
  readonly state: { readonly wasQuoting: boolean; readonly record: readonly string[] };
  __onField: () => unknown;
}

/** Yields the records of `text` in groups. An empty line has one empty field. */
export async function* csvRecords(
  text: AsyncIterable<string>,
  { separator, quotes, isSpaced, width }: Dialect,
): AsyncGenerator<readonly CsvRecord[]> {
  const parser = parse({
    delimiter: separator,
    record_delimiter: ['\r\n', '\n', '\r'],
    quote: quotes === 'none' ? null : '"',
    relax_quotes: quotes === 'loose',
    relax_column_count: true,
    ltrim: isSpaced,
  });
  let [line, pending] = [0, 0];
  let records: CsvRecord[] = [];
  // The parser tells its option `cast` whether a field was quoted, but that is much slower.
  const { api } = parser as unknown as { readonly api: Internals };
  const onField = api.__onField.bind(api);
  let quoted: boolean[] = [];
  api.__onField = () => {
    if (api.state.wasQuoting) quoted[api.state.record.length] = true;
    return onField();
  };
  // Take each record at once: a stream drops those in its buffer when an error follows them.
  parser.push = (cells: string[] | null): boolean => {
    if (cells === null) return true;
    if (line > 0) records.push({ line, cells, quoted });
    quoted = [];
    line++;
    for (const cell of cells) line += lineEndsIn(cell);
    return true;
  };
  let failure: unknown = null;
  parser.on('error', (error) => {
    failure = error;
  });
  const feed = async function* (piece: string | null): AsyncGenerator<readonly CsvRecord[]> {
    // `write` parses at once. Its callback would need a timer, which is slow in a hidden tab.
    if (piece !== null) parser.write(piece);
    else
      await new Promise((resolve) => parser.once('error', resolve).once('finish', resolve).end());
    const error = parser.errored ?? failure;
    pending = records.length > 0 ? 0 : pending + (piece?.length ?? 0);
    if (records.length > 0) yield records;
    records = [];
    if (error !== null)
      throw new QuoteError(line, (error as CsvError).code === 'INVALID_OPENING_QUOTE');
    if (pending > RECORD_LENGTH_MAX)
      throw refused(`the record on line ${line} has more than 15 MiB. Is a quote not closed?`);
  };
  // The parser builds an error for each record that is not as wide as its first one, even where it
  // accepts them. So begin with an empty record of the usual width, as line 0.
  yield* feed(`${separator.repeat(width - 1)}\n`);
  for await (const piece of text) if (piece !== '') yield* feed(piece);
  yield* feed(null);
}

/** Returns the number of fields up to the last one that has more than spaces. */
export function filledOf({ cells }: CsvRecord): number {
  return cells.findLastIndex((cell) => cell.trim() !== '') + 1;
}

/** Whether the record is an empty line. */
export function isEmptyLine({ cells }: CsvRecord): boolean {
  return cells.length === 1 && cells[0]?.trim() === '';
}

/** Whether the record begins with `#`, and cannot be a row of `width` fields. */
export function isComment({ cells, quoted }: CsvRecord, width: number): boolean {
  return cells.length !== width && quoted[0] !== true && cells[0]?.startsWith('#') === true;
}
