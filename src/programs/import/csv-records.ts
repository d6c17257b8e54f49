import { type CsvRecord, CsvScanner, type Dialect } from './csv-scanner.ts';
import { RECORD_LENGTH_MAX, refused } from './terms.ts';

/**
 * Yields the records of `text` in groups. An empty line has one empty field.
 *
 * @throws {QuoteError} for a malformed record, after it has yielded all records before that one
 */
export async function* csvRecords(
  text: AsyncIterable<string>,
  dialect: Dialect,
): AsyncGenerator<readonly CsvRecord[]> {
  const scanner = new CsvScanner(dialect);
  // The length of the pieces since a record last ended. The start of the file counts as one.
  let pending = 1;
  try {
    for await (const piece of text) {
      scanner.push(piece);
      const records = scanner.take();
      pending = records.length > 0 ? 0 : pending + piece.length;
      if (pending > RECORD_LENGTH_MAX) throw tooLong(scanner.line);
      yield records;
    }
    scanner.finish();
  } catch (error) {
    yield scanner.take();
    throw error;
  }
  yield scanner.take();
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

function tooLong(line: number): Error {
  return refused(`the record on line ${line} has more than 15 MiB. Is a quote not closed?`);
}
