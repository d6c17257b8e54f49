import { textLiteral } from '../../sqlite/text/quote.ts';
import {
  type CsvRecord,
  csvRecords,
  type Dialect,
  filledOf,
  isComment,
  isEmptyLine,
  QuoteError,
} from './csv-records.ts';
import { decimalMarkOf, Profile } from './csv-types.ts';
import { headerOf, matchesOf } from './header.ts';
import { columnNamed, columnsOf, uniqueNames } from './names.ts';
import { type Sample, sampleOf, sampleWith } from './separator.ts';
import {
  type Column,
  COLUMNS_MAX,
  type Field,
  type ImportOptions,
  type Reading,
  refused,
  shown,
  type Source,
} from './terms.ts';

/** Where the rows of a file are, and how they are written. */
interface Layout extends Dialect {
  readonly header: CsvRecord | null;
  readonly firstLine: number;
  /** The number of fields that a row must have. */
  readonly fieldCount: number;
  readonly options: ImportOptions;
}

/** Reads a whole CSV file. `columns` is empty for a new table. */
export async function readCsv(
  text: Source<string>,
  options: ImportOptions,
  columns: readonly Column[],
): Promise<Reading> {
  const writable = columns.filter(({ isGenerated }) => !isGenerated);
  let sample = await sampleOf(text, options, writable.length);
  let header = headerOf(sample, options, columns);
  const usual = options.usualSeparator ?? ',';
  if (header?.cells.length === 1 && options.separator === null && sample.separator !== usual) {
    // The file has one column, whose values contain another separator.
    sample = await sampleWith(text, usual, options.skip ?? 0);
    header = headerOf(sample, options, columns);
  }
  const [first] = sample.records;
  if (first === undefined && columns.length === 0) throw refused('it has no rows');
  const width = header?.cells.length ?? (writable.length || (first?.cells.length ?? 0));
  if (width > COLUMNS_MAX) throw refused(`it has ${width} columns; the limit is ${COLUMNS_MAX}`);
  // In a file of one column, an empty line is a row, also at the start.
  const start = width === 1 && !options.skip ? 1 : (first?.line ?? Infinity);
  const firstLine = header === null ? start : header.line + 1;
  const isSpaced = sample.isSpaced && !options.isText;
  const layout: Layout = {
    ...sample,
    quotes: 'strict',
    isSpaced,
    fieldCount: width,
    header,
    firstLine,
    options,
  };
  try {
    return await readAs(text, { layout, columns, notes: titleNotes(sample, header) });
  } catch (error) {
    // Most programs that write tabs quote nothing, and people write 5" without quoting it.
    if (!(error instanceof QuoteError) || !(error.isInside || sample.separator === '\t'))
      throw error;
    const quotes = sample.separator === '\t' ? 'none' : 'loose';
    const notes = titleNotes(sample, header);
    if (quotes === 'none')
      notes.push('The fields are not quoted as in CSV, so all quotes are kept.');
    return readAs(text, { layout: { ...layout, quotes }, columns, notes });
  }
}

interface Attempt {
  readonly layout: Layout;
  readonly columns: readonly Column[];
  readonly notes: string[];
}

async function readAs(text: Source<string>, { layout, columns, notes }: Attempt): Promise<Reading> {
  const { header, fieldCount: width, options, separator } = layout;
  const given = (header?.cells ?? Array.from({ length: width }, () => '')).map((name) =>
    (options.isText ? name : name.trim()).replaceAll('\0', ''),
  );
  const names = uniqueNames(given);
  const isByName = header !== null && matchesOf(header, columns).some(Boolean);
  const known = names.map((name, at) =>
    given[at] === '' && !columnNamed(name, columns) ? null : name,
  );
  const writable = columns.filter(({ isGenerated }) => !isGenerated);
  if (columns.length > 0 && !isByName && writable.length !== width)
    throw refused(`the header has ${width} fields, but the table has ${writable.length} columns`);
  const targets = isByName ? columnsOf(known, columns, notes) : writable;
  const profiles = names.map((_, at) => new Profile(targets[at] ?? null));
  const isUsed = names.map(() => false);
  let rowCount = 0;
  let last: CsvRecord | undefined;
  for await (const rows of rowsOf(text, layout, notes)) {
    for (const { cells, line } of rows)
      for (let at = 0; at < width; at++) {
        const cell = cells[at] ?? '';
        if (cell !== '') isUsed[at] = true;
        if (!options.isText && targets[at] !== null) profiles[at]?.see(cell, line);
      }
    rowCount += rows.length;
    last = rows.at(-1) ?? last;
  }
  const homeless = isUsed.findIndex((used, at) => used && isByName && known[at] === null);
  if (homeless >= 0) throw refused(`field ${homeless + 1} has values, but no name in the header`);
  if (last !== undefined && /^\s*(?:grand )?(?:totals?|sum)\s*:?\s*$/i.test(last.cells[0] ?? ''))
    notes.push(`Line ${last.line} looks like a total. It is imported as a row.`);
  const mark = options.decimal ?? decimalMarkOf(profiles, separator);
  const fields = profiles.flatMap((profile, at): Field[] => {
    const column = targets[at];
    const isSpare = header !== null && given[at] === '' && isUsed[at] === false && !options.isText;
    if (column === null || (column === undefined && isSpare && width > 1)) return [];
    const name = column?.name ?? names[at] ?? '';
    if (options.isText) return [{ at, name, type: column?.type ?? 'TEXT', literalOf: textLiteral }];
    return [{ at, name, ...profile.finish(name, mark, notes) }];
  });
  const kind = `CSV separated by ${separator === '\t' ? 'tabs' : shown(separator)}`;
  return {
    kind: mark === ',' ? `${kind}, with decimal commas` : kind,
    fields,
    rowCount,
    notes,
    rows: () => rowsOf(text, layout, []),
  };
}

/** Yields the records that are rows. At the end, it adds what it skipped to `notes`. */
async function* rowsOf(
  text: Source<string>,
  layout: Layout,
  notes: string[],
): AsyncGenerator<readonly CsvRecord[]> {
  const { fieldCount: width, firstLine, options, quotes, header } = layout;
  const skipped = { count: 0, line: 0 };
  const isRow = (record: CsvRecord): boolean => {
    const { cells, line } = record;
    if (line < firstLine) return false;
    // Here the parser keeps the quotes of a field that has text after its closing quote.
    if (quotes === 'loose' && cells.some((cell) => /^".*"[^"]/s.test(cell)))
      throw new QuoteError(line, false);
    if (width > 1 && isEmptyLine(record)) return false;
    if (isComment(record, width) || (width > 1 && !options.isText && filledOf(record) === 0)) {
      if (skipped.count++ === 0) skipped.line = line;
      return false;
    }
    if (cells.length === width) return true;
    const isShort = cells.length < width;
    const isRestSpare = header !== null && cells.length >= filledOf(header);
    if (isShort ? options.fill || isRestSpare : filledOf(record) <= width) return true;
    const expected = header === null ? `the table has ${width} columns` : `the header has ${width}`;
    const advice = isShort
      ? 'Correct it, or use --fill if rows may lack their last fields'
      : 'Quote the fields that contain the separator, or name another with --separator';
    const found = cells.length === 1 ? '1 field' : `${cells.length} fields`;
    throw refused(`line ${line} has ${found}, but ${expected}. ${advice}`);
  };
  for await (const records of csvRecords(text(), layout)) yield records.filter(isRow);
  const { count, line } = skipped;
  if (count === 1) notes.push(`Skipped line ${line}, a comment or an empty row.`);
  if (count > 1) notes.push(`Skipped ${count} comments or empty rows, the first on line ${line}.`);
}

function titleNotes({ records: [first], separator }: Sample, header: CsvRecord | null): string[] {
  if (first === undefined || header === null || first === header) return [];
  const title = shown(first.cells.slice(0, filledOf(first)).join(separator));
  return [`The header is on line ${header.line}. Skipped what is above it: ${title}.`];
}
