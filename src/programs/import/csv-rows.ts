/** Tells the rows of a CSV file from its comments and empty lines. */

import { csvRecords, filledOf, isComment, isEmptyLine } from './csv-records.ts';
import { type CsvRecord, type Dialect, QuoteError } from './csv-scanner.ts';
import { type ImportOptions, refused, shown, type Source } from './terms.ts';

/** Where the rows of a file are, and how they are written. */
export interface Layout extends Dialect {
  readonly header: CsvRecord | null;
  readonly firstLine: number;
  /** The number of fields that a row must have. */
  readonly fieldCount: number;
  /** Whether the header shows that quotes mean nothing. */
  readonly isQuotedAnyway: boolean;
  readonly options: ImportOptions;
}

/**
 * Yields the records that are rows. At the end, it adds what it skipped to `notes`.
 *
 * @throws {QuorliteError} if a record has a wrong number of fields, and is not clearly a comment
 */
export async function* rowsOf(
  text: Source<string>,
  layout: Layout,
  notes: string[],
): AsyncGenerator<readonly CsvRecord[]> {
  const filter = new RowFilter(layout);
  for await (const records of csvRecords(text(), layout))
    yield records.filter((record) => filter.isRow(record));
  notes.push(...filter.notes());
}

/** Some records that were skipped. */
interface Skipped {
  readonly first: CsvRecord;
  count: number;
}

class RowFilter {
  readonly #layout: Layout;
  #comments: Skipped | null = null;
  #emptyRows: Skipped | null = null;
  /** The first comment, and the first row, that begin with `#` and a space or with `#` alone. */
  readonly #marked = {
    comments: new Map<boolean, CsvRecord>(),
    rows: new Map<boolean, CsvRecord>(),
  };
  #joined: CsvRecord | null = null;

  constructor(layout: Layout) {
    this.#layout = layout;
  }

  isRow(record: CsvRecord): boolean {
    const { fieldCount: width, firstLine, options, quotes, separator } = this.#layout;
    const { cells, line } = record;
    if (line < firstLine) return false;
    // Here the scanner keeps the quotes of a field that has text after its closing quote.
    if (quotes === 'loose' && cells.some((cell) => /^".*"[^"]/s.test(cell)))
      throw new QuoteError(line, false);
    if (width > 1 && isEmptyLine(record)) return false;
    if (this.#isComment(record)) {
      this.#mark(record, this.#marked.comments);
      this.#comments ??= { first: record, count: 0 };
      this.#comments.count++;
      return false;
    }
    if (width > 1 && !options.isText && !options.isExact && this.#isEmptyRow(record)) {
      this.#emptyRows ??= { first: record, count: 0 };
      this.#emptyRows.count++;
      return false;
    }
    if (!this.#fits(record)) throw this.#misfit(record, '');
    if (cells[0]?.startsWith('#') === true) this.#mark(record, this.#marked.rows);
    const mayJoin = separator === '\t' && record.quoted.length > 0;
    if (mayJoin && cells.some((cell) => cell.includes('\t') && /[\r\n]/.test(cell)))
      this.#joined ??= record;
    return true;
  }

  notes(): readonly string[] {
    const notes: string[] = [];
    const comments = this.#comments;
    const empty = this.#emptyRows;
    if (comments !== null) {
      const text = shown(comments.first.cells.join(this.#layout.separator));
      notes.push(`Skipped ${placeOf(comments, 'a comment', 'comments')}: ${text}.`);
    }
    if (empty !== null)
      notes.push(
        `Skipped ${placeOf(empty, 'an empty row', 'empty rows')}. --exact keeps such rows.`,
      );
    if (this.#joined !== null)
      notes.push(`A quote on line ${this.#joined.line} makes one field of several lines.`);
    return notes;
  }

  #isComment(record: CsvRecord): boolean {
    const { fieldCount: width, options } = this.#layout;
    if (options.isExact || !isComment(record, width)) return false;
    if (isSpacedMark(record)) return true;
    // Tickets, ranks and colors begin with `#` too.
    return !this.#fits(record) && !/^#[a-f]*\d/i.test(record.cells[0] ?? '');
  }

  #isEmptyRow(record: CsvRecord): boolean {
    if (record.cells.some((cell) => cell.trim() !== '')) return false;
    return this.#layout.isQuotedAnyway || !record.quoted.includes(true);
  }

  #fits(record: CsvRecord): boolean {
    const { fieldCount: width, header, options } = this.#layout;
    const { length } = record.cells;
    if (length >= width) return length === width || filledOf(record) <= width;
    return options.fill || (header !== null && length >= filledOf(header));
  }

  /** `#` marks no comment in a file whose rows begin in the same way. */
  #mark(record: CsvRecord, firsts: Map<boolean, CsvRecord>): void {
    const form = isSpacedMark(record);
    if (!firsts.has(form)) firsts.set(form, record);
    const comment = this.#marked.comments.get(form);
    const row = this.#marked.rows.get(form);
    if (comment === undefined || row === undefined) return;
    throw this.#misfit(comment, ` It is no comment, as the row on line ${row.line} begins alike.`);
  }

  #misfit({ cells, line }: CsvRecord, reason: string): Error {
    const { fieldCount: width, header, options } = this.#layout;
    const expected = header === null ? `the table has ${width} columns` : `the header has ${width}`;
    const ifShort = options.fill ? '' : ', or use --fill if rows may lack their last fields';
    const advice =
      cells.length < width
        ? `Correct it${ifShort}`
        : 'Quote the fields that contain the separator, or name another with --separator';
    const found = cells.length === 1 ? '1 field' : `${cells.length} fields`;
    return refused(`line ${line} has ${found}, but ${expected}.${reason} ${advice}`);
  }
}

/** Whether the `#` at the start of a record stands by itself. */
function isSpacedMark({ cells }: CsvRecord): boolean {
  return /^#(?:[\s#]|$)/.test(cells[0] ?? '');
}

function placeOf({ first, count }: Skipped, one: string, many: string): string {
  if (count === 1) return `line ${first.line}, ${one}`;
  return `${count} ${many}, the first on line ${first.line}`;
}
