/** Infers the types of CSV columns from all of their values. */

import { textLiteral } from '../../sqlite/text/quote.ts';
import { numberOf, storageOf } from './numbers.ts';
import { type Column, type DecimalMark, type Field, refused, shown } from './terms.ts';

/** A value and its place, for a message, such as `"x" on line 7`. */
type Example = string | null;

/** What the values of a column are, if numbers have a certain decimal mark. */
interface Fit {
  misfit: Example;
  /** The first value that is a number only with this mark. */
  proof: Example;
  readonly storages: Set<ReturnType<typeof storageOf>>;
}

/** How R, pandas, Excel and databases write a missing number. */
const MISSING = /^(?:NA|#?N\/A|NaN|NULL|None|\\N)$/i;
const BLOB = /^x'[\da-f]*'$/i;
const AMOUNT = /^[-+−(]?\p{Sc}?\s?[\d.,'\s]*\d\s?[%\p{Sc})-]?$/u;
const LOCAL_DATE =
  /^(?:\d\d?([./ -])(?:\d\d?|[A-Za-z]{3})\1(?:\d\d){1,2}|\d{4}\/\d\d?\/\d\d?)(?: |$)/;

/** The notes about a column of text look at this many values. */
const NOTED_VALUES = 1000;

/** Collects what the values of one column have in common. */
export class Profile {
  readonly #column: Column | null;
  /** What the declared type of an existing column asks for. */
  readonly #wants: 'number' | 'text' | 'any';
  readonly #fits: Readonly<Record<DecimalMark, Fit>> = {
    '.': { misfit: null, proof: null, storages: new Set() },
    ',': { misfit: null, proof: null, storages: new Set() },
  };
  /** The first value that is another number with each mark, such as `1,234`. */
  #twofold: Example = null;
  #missing: Example = null;
  #date: Example = null;
  readonly #counts = { values: 0, amounts: 0, dates: 0, blobs: 0 };

  /** `column` is null in a new table. */
  constructor(column: Column | null) {
    const type = column?.type ?? '';
    this.#column = column;
    if (/INT(?!ERVAL)|REAL|FLOA|DOUB|NUM(?:ERIC|BER)|DEC/.test(type) && !type.includes('POINT'))
      this.#wants = 'number';
    else this.#wants = /^(?:ANY|BLOB)?$/.test(type) ? 'any' : 'text';
  }

  /** Takes the next value of the column. */
  see(cell: string, line: number): void {
    const text = cell.trim();
    if (text === '') return;
    const { '.': point, ',': comma } = this.#fits;
    const counts = this.#counts;
    const example = (): string => `${shown(text)} on line ${line}`;
    if (++counts.values <= NOTED_VALUES) {
      if (text.length < 40 && AMOUNT.test(text)) counts.amounts++;
      if (LOCAL_DATE.test(text) && counts.dates++ === 0) this.#date = example();
    }
    if (counts.blobs === counts.values - 1 && isBlob(text)) counts.blobs++;
    if (this.#wants === 'text' || (point.misfit !== null && comma.misfit !== null)) return;
    if (/^-?[1-9]\d{0,14}$/.test(text)) {
      point.storages.add('integer');
      comma.storages.add('integer');
    } else if (MISSING.test(text)) this.#missing ??= example();
    else {
      const [withPoint, withComma] = [numberOf(text, '.'), numberOf(text, ',')];
      this.#fit(point, [withPoint, withComma], example);
      this.#fit(comma, [withComma, withPoint], example);
      if (withPoint !== null && withComma !== null && withPoint !== withComma)
        this.#twofold ??= example();
    }
  }

  /** Returns a value that shows that the file has this decimal mark. */
  proofOf(mark: DecimalMark): Example {
    return this.#isNumeric(mark) ? this.#fits[mark].proof : null;
  }

  /** A value whose meaning depends on the decimal mark. */
  get twofold(): Example {
    return this.#isNumeric('.') && this.#isNumeric(',') ? this.#twofold : null;
  }

  /**
   * Decides how the values are stored.
   *
   * @throws {QuorliteError} if an existing column of numbers would get text
   */
  finish(name: string, mark: DecimalMark, notes: string[]): Omit<Field, 'at' | 'name'> {
    const { misfit, storages } = this.#fits[mark];
    const { values, amounts, dates, blobs } = this.#counts;
    const column = this.#column;
    if (this.#wants === 'number' && misfit !== null)
      throw refused(
        `${misfit} is not a number, but the column ${shown(name)} is ${column?.type}. ` +
          'Correct it, or use --text to store it as it is',
      );
    if (this.#wants === 'number' || this.#isNumeric(mark)) {
      if (this.#missing !== null) notes.push(`In ${shown(name)}, ${this.#missing} means NULL.`);
      const empty = column?.isNotNull === true ? undefined : 'NULL';
      const type = column?.type ?? (storages.has('real') ? 'REAL' : 'INTEGER');
      return { type, literalOf: (cell) => numberLiteral(cell.trim(), mark) ?? empty };
    }
    const half = Math.min(values, NOTED_VALUES) / 2;
    if (misfit !== null && amounts >= half && !/^"0\d+"/.test(misfit))
      notes.push(`The column ${shown(name)} is text, because of ${misfit}.`);
    if (dates > half)
      notes.push(
        `The dates in ${shown(name)} stay as they are written, such as ${this.#date}. ` +
          "SQLite's date functions need YYYY-MM-DD.",
      );
    const isBlobs = this.#wants === 'any' && blobs > 0 && blobs === values;
    const empty = column?.isNotNull === true ? "''" : 'NULL';
    return {
      type: column?.type ?? (isBlobs ? 'BLOB' : 'TEXT'),
      literalOf: (cell) => {
        if (cell === '') return empty;
        return isBlobs && isBlob(cell.trim()) ? cell.trim() : textLiteral(cell);
      },
    };
  }

  #fit(
    fit: Fit,
    [own, other]: readonly [string | null, string | null],
    example: () => string,
  ): void {
    const storage = own === null ? 'text' : storageOf(own);
    fit.storages.add(storage);
    const isLossy = storage === 'text' || (fit.storages.has('long') && fit.storages.has('real'));
    if (own === null || (isLossy && this.#wants === 'any')) fit.misfit ??= example();
    else if (other === null) fit.proof ??= example();
  }

  #isNumeric(mark: DecimalMark): boolean {
    return this.#fits[mark].misfit === null && this.#fits[mark].storages.size > 0;
  }
}

/**
 * Returns the decimal mark of a file.
 *
 * @throws {QuorliteError} if a value depends on it, and nothing shows it
 */
export function decimalMarkOf(profiles: readonly Profile[], separator: string): DecimalMark {
  const first = (of: (profile: Profile) => Example): Example =>
    profiles.map(of).find((example) => example !== null) ?? null;
  const [point, comma] = [first((one) => one.proofOf('.')), first((one) => one.proofOf(','))];
  if (comma !== null && separator === ';') return ',';
  if (point !== null) return '.';
  if (comma !== null && separator !== ',') return ',';
  // Between commas, "1,5" may be a list. "1.234" is a fraction, except where Excel writes ";".
  const doubt =
    comma ??
    first(({ twofold }) => (separator === ';' || twofold?.includes(',') === true ? twofold : null));
  if (doubt === null) return '.';
  throw refused(`${doubt} can be read in two ways. Use --decimal point or --decimal comma`);
}

/** Whether the text is a blob as the shell and the console write it: `x'00ff'`. */
export function isBlob(text: string): boolean {
  return text.length % 2 === 1 && BLOB.test(text);
}

/** Returns null for a missing number. */
function numberLiteral(text: string, mark: DecimalMark): string | null {
  return numberOf(text, mark) ?? (text === '' || MISSING.test(text) ? null : textLiteral(text));
}
