/**
 * How our exports spell values. CSV and JSON lack some of SQLite's types, so the shell and the
 * console write, and the import reads, by these rules:
 *
 * - A blob is `x'00ff'`, and a REAL has a fraction or an exponent.
 * - In CSV, NULL is an empty field. If every unquoted field of a column is NULL, a number or a
 *   blob, those are the values, and a quoted field is text. Other columns hold only text and NULL.
 * - In JSON, text that looks like a blob begins with an escape, `\u0078`.
 */

import { csvField, quotedCsvField } from '../../base/pure/csv-field.ts';
import { isShortInteger, numberOf, realText, storageOf } from './numbers.ts';

/** The storage class of a value that is written without quotes. */
export type LiteralKind = 'integer' | 'real' | 'blob';

/** How R, pandas, Excel and databases write a missing number. */
export const MISSING: RegExp = /^(?:NA|#?N\/A|NaN|NULL|None|\\N)$/i;

const BLOB = /^x'[\da-f]*'$/i;

/** Matches whatever `realText` returns for a number, and all integers. */
const NUMERIC = /^-?(?:[\d.]+(?:e[-+]\d+)?|Infinity)$/;

/** `realText` spells these numbers just so, because a REAL keeps 15 digits. */
const SHORT_REAL = /^-?(?:0|[1-9]\d{0,8})\.\d{0,5}[1-9]$/;

/** Quotes the text of one exported column where an import would take it for another type. */
export class TextWriter {
  readonly #fieldOf: (text: string) => string;
  #isMixed = false;
  #hasUnquotedWord = false;

  /** `fieldOf` quotes what the syntax of the file needs. */
  constructor(fieldOf: (text: string) => string = csvField) {
    this.#fieldOf = fieldOf;
  }

  /** Must get each text of the column before the first is written. */
  seeText(text: string): void {
    this.#hasUnquotedWord ||= isWord(text) && this.#fieldOf(text) === text;
  }

  /** Must be called before the first text is written, if the column has a number or a blob. */
  seeLiteral(): void {
    this.#isMixed = true;
  }

  /** Returns the field for a text of the column. */
  write(text: string): string {
    const field = this.#fieldOf(text);
    const isClear = !this.#isMixed && (this.#hasUnquotedWord || isWord(text));
    return isClear || field !== text ? field : quotedCsvField(text);
  }
}

/** Returns text as a JSON string that no import takes for a blob. */
export function jsonText(text: string): string {
  if (!isBlob(text)) return JSON.stringify(text);
  return `"\\u00${text.charCodeAt(0).toString(16)}${text.slice(1)}"`;
}

/** Returns the kind of the value that an export spells exactly so, or null if there is none. */
export function literalKindOf(text: string): LiteralKind | null {
  if (isShortInteger(text)) return 'integer';
  if (!NUMERIC.test(text)) return isBlob(text) ? 'blob' : null;
  if (SHORT_REAL.test(text)) return 'real';
  if (/^-?[1-9]\d*$/.test(text)) return storageOf(text) === 'text' ? null : 'integer';
  return realText(Number(text)) === text ? 'real' : null;
}

/** Whether the text is a blob: `x'00ff'`. */
export function isBlob(text: string): boolean {
  return text.length % 2 === 1 && BLOB.test(text);
}

/** Whether an import takes this unquoted field for text, whatever else its column has. */
export function isWord(field: string): boolean {
  const text = field.trim();
  if (text === '' || MISSING.test(text) || literalKindOf(text) !== null) return false;
  const numbers = [numberOf(text, '.'), numberOf(text, ',')];
  return numbers.every((number) => number === null || storageOf(number) === 'text');
}
