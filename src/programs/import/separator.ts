/** Detects the separator of a CSV file from its first records. */

import { csvRecords, isComment, isEmptyLine } from './csv-records.ts';
import { type CsvRecord, type Dialect, QuoteError } from './csv-scanner.ts';
import { type ImportOptions, RECORD_LENGTH_MAX, refused, shown, type Source } from './terms.ts';

/** The first records of a file, as one separator divides them. */
export interface Sample extends Dialect {
  /** The usual number of fields. */
  readonly width: number;
  readonly records: readonly CsvRecord[];
}

const SEPARATORS = [',', ';', '\t', '|'];
const SAMPLE_RECORDS = 100;

const NAMED: Readonly<Record<string, string>> = {
  comma: ',',
  semicolon: ';',
  tab: '\t',
  '\\t': '\t',
  space: ' ',
};

/**
 * Returns the sample whose records agree best on a number of fields. `tableWidth` is the number of
 * columns to fill, or 0 for a new table.
 *
 * @throws {QuorliteError} if two separators fit equally well
 */
export async function sampleOf(
  text: Source<string>,
  options: ImportOptions,
  tableWidth: number,
): Promise<Sample> {
  const { separator: given, usualSeparator: usual } = options;
  const [first] = (await sampleWith(text, ',', 0)).records;
  // Excel reads the separator from such a line.
  const declared = /^sep=(.)$/i.exec(first?.cells.join(',') ?? '')?.[1];
  const skip = options.skip ?? Number(declared !== undefined);
  const known = given === null ? declared : checked(NAMED[given] ?? given);
  if (known !== undefined || tableWidth === 1) return sampleWith(text, known ?? usual ?? ',', skip);
  let best: readonly Sample[] = [];
  for (const separator of SEPARATORS) best = [...best, await sampleWith(text, separator, skip)];
  const criteria: readonly ((sample: Sample) => number | boolean)[] = [
    agreementOf,
    ({ width, separator }) => width > 1 || separator === (usual ?? ','),
    ({ records }) => !records.some(({ cells }) => cells.some((cell) => cell.includes('"'))),
    ({ width }) => width === tableWidth,
    ({ separator }) => separator === usual,
    ({ separator }) => separator === '\t',
    ({ separator }) => usual !== null && separator === ',',
  ];
  for (const scoreOf of criteria) {
    const most = Math.max(...best.map((sample) => Number(scoreOf(sample))));
    best = best.filter((sample) => Number(scoreOf(sample)) === most);
  }
  if (best.length === 1 && best[0] !== undefined) return best[0];
  const names = best.map(({ separator }) => shown(separator)).join(' or ');
  throw refused(`the separator may be ${names}. Name it with --separator`);
}

/** Reads the first records after `skip` records that are not empty. */
export async function sampleWith(
  text: Source<string>,
  separator: string,
  skip: number,
): Promise<Sample> {
  const dialect: Dialect = { separator, quotes: 'loose', isSpaced: false };
  const records = await firstRecords(text, dialect, skip);
  const lines = records.filter((record) => !isEmptyLine(record));
  const counts = new Map<number, number>();
  for (const { cells } of lines)
    if (cells.length > 1) counts.set(cells.length, (counts.get(cells.length) ?? 0) + 1);
  const [[width] = [1]] = [...counts].sort((left, right) => right[1] - left[1]);
  const wide = lines.filter((record) => record.cells.length > 1 && !isComment(record, width));
  const isSpaced =
    separator.trim() !== '' &&
    wide.filter(({ cells }) => cells.some((cell) => cell.startsWith(' '))).length >
      wide.length / 2 &&
    wide[0]?.cells.slice(1).every((cell) => cell.startsWith(' ')) === true;
  if (!isSpaced) return { ...dialect, width, records };
  const spaced = await firstRecords(text, { ...dialect, isSpaced }, skip);
  const spacedWidth = spaced.find(({ line }) => line === wide[0]?.line)?.cells.length ?? width;
  return { ...dialect, isSpaced, width: spacedWidth, records: spaced };
}

async function firstRecords(
  text: Source<string>,
  dialect: Dialect,
  skip: number,
): Promise<readonly CsvRecord[]> {
  const records: CsvRecord[] = [];
  let [left, length] = [skip, 0];
  try {
    for await (const group of csvRecords(text(), dialect))
      for (const record of group) {
        if (left > 0) left -= Number(!isEmptyLine(record));
        else if (records.length > 0 || !isEmptyLine(record)) {
          length += record.cells.reduce((sum, cell) => sum + cell.length + 1, 0);
          if (records.push(record) === SAMPLE_RECORDS || length > RECORD_LENGTH_MAX) return records;
        }
      }
  } catch (error) {
    // With a wrong separator, a quote may seem unclosed. The whole file is checked later.
    if (!(error instanceof QuoteError) || records.length === 0) throw error;
  }
  return records;
}

/**
 * The longest run of records with the usual number of fields, if that is more than one, as a share
 * of all records. A title that has a wrong separator does not add to it: the header is between.
 */
function agreementOf({ records, width }: Sample): number {
  const lines = records.filter((record) => !isEmptyLine(record) && !isComment(record, width));
  if (width === 1) return 0;
  let [run, longest] = [0, 0];
  for (const { cells } of lines) {
    run = cells.length === width ? run + 1 : 0;
    longest = Math.max(longest, run);
  }
  return longest / lines.length;
}

function checked(separator: string): string {
  if (/^[^\p{L}\p{N}"\r\n]+$/u.test(separator)) return separator;
  throw refused(`${shown(separator)} cannot be a separator. Give a sign such as ";", or "tab"`);
}
