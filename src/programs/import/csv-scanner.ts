/**
 * Splits CSV into records. An import must know which fields were in quotes, because `"7"` and `""`
 * can differ from `7` and an empty field. The fast parsers on npm do not report that.
 */

import { lineEndsIn } from './terms.ts';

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
}

/** A record that the scanner cannot read. */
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

const NUL = 0;
const QUOTE = 0x22;

/** Takes a file in pieces of any size, and never returns to an earlier piece. */
export class CsvScanner {
  readonly #dialect: Dialect;
  readonly #separators: Finder;
  readonly #quotes = new Finder('"');
  readonly #lineFeeds = new Finder('\n');
  readonly #returns = new Finder('\r');
  #records: CsvRecord[] = [];
  /** The end of the last piece, whose meaning can depend on the next one. */
  #carry = '';
  #mode: 'field-start' | 'unquoted' | 'quoted' = 'field-start';
  #field = '';
  #cells: string[] = [];
  #quoted: boolean[] = [];
  #line = 1;
  #spansLines = false;

  constructor({ separator, quotes, isSpaced }: Dialect) {
    this.#dialect = { separator, quotes, isSpaced };
    this.#separators = new Finder(separator);
  }

  /** The line on which the unfinished record begins. */
  get line(): number {
    return this.#line;
  }

  /** Reads the next piece. @throws {QuoteError} after which only `take` may be called */
  push(piece: string): void {
    const text = this.#carry + piece;
    // A step may look ahead by a separator, or by CRLF.
    const end = text.length - this.#dialect.separator.length - 2;
    this.#carry = text.slice(this.#scan(text, end));
  }

  /** Ends the file, whose last record needs no line end. @throws {QuoteError} */
  finish(): void {
    this.#scan(this.#carry, this.#carry.length);
    if (this.#mode === 'quoted') throw new QuoteError(this.#line, false);
    if (this.#mode === 'field-start' && this.#cells.length === 0) return;
    this.#endField('');
    this.#endRecord();
  }

  /** Removes and returns the complete records. */
  take(): readonly CsvRecord[] {
    const records = this.#records;
    this.#records = [];
    return records;
  }

  /** Takes the steps that begin before `end`. Like each step, it returns the next offset. */
  #scan(text: string, end: number): number {
    for (const finder of [this.#separators, this.#quotes, this.#lineFeeds, this.#returns])
      finder.begin(text);
    let at = 0;
    while (at < end) {
      if (this.#mode === 'field-start') at = this.#beginField(text, at);
      else if (this.#mode === 'unquoted') at = this.#readUnquoted(text, at, end);
      else at = this.#readQuoted(text, at, end);
    }
    return at;
  }

  #beginField(text: string, at: number): number {
    const { quotes, isSpaced } = this.#dialect;
    if (text.charCodeAt(at) === QUOTE && quotes !== 'none') {
      this.#mode = 'quoted';
      this.#quoted[this.#cells.length] = true;
      return at + 1;
    }
    if (isSpaced && /\s/.test(text.charAt(at)) && !this.#endsField(at)) return at + 1;
    this.#mode = 'unquoted';
    return at;
  }

  /** Reads all fields up to the end of the line, or to the next one that needs `#beginField`. */
  #readUnquoted(text: string, from: number, end: number): number {
    const { separator, quotes, isSpaced } = this.#dialect;
    const lineEnd = this.#nextLineEnd(from);
    const limit = Math.min(lineEnd, end);
    const quote = quotes === 'none' ? text.length : this.#quotes.next(from);
    let at = from;
    let stop = this.#separators.next(at);
    for (;;) {
      if (quote < stop && quote < limit && quotes === 'strict')
        throw new QuoteError(this.#line, true);
      if (stop >= limit) break;
      this.#endField(text.slice(at, stop));
      at = stop + separator.length;
      if (at >= quote || at >= end || isSpaced) return at;
      stop = this.#separators.next(at);
    }
    if (limit === end) {
      this.#mode = 'unquoted';
      this.#field += text.slice(at, end);
      return end;
    }
    this.#endField(text.slice(at, lineEnd));
    this.#endRecord();
    return text.startsWith('\r\n', lineEnd) ? lineEnd + 2 : lineEnd + 1;
  }

  #readQuoted(text: string, from: number, end: number): number {
    const first = this.#quotes.next(from);
    let quote = first;
    while (quote < end && text.charCodeAt(quote + 1) === QUOTE)
      quote = this.#quotes.next(quote + 2);
    const part = text.slice(from, quote);
    // `replaceAll` would return a tree of strings, with about 64 bytes for each quote.
    this.#field += quote === first ? part : part.split('""').join('"');
    this.#spansLines ||= this.#nextLineEnd(from) < quote;
    if (quote >= end) return quote;
    this.#closeQuote(text, quote + 1);
    return quote + 1;
  }

  /** Text after a closing quote makes both quotes data, unless that text begins with NUL. */
  #closeQuote(text: string, next: number): void {
    this.#mode = 'unquoted';
    if (this.#endsField(next) || text.charCodeAt(next) === NUL) return;
    if (this.#dialect.quotes === 'strict') throw new QuoteError(this.#line, false);
    this.#field = `"${this.#field}"`;
  }

  #nextLineEnd(from: number): number {
    return Math.min(this.#lineFeeds.next(from), this.#returns.next(from));
  }

  /** Whether a separator, a line end or the end of the text is at this offset. */
  #endsField(at: number): boolean {
    return this.#separators.next(at) === at || this.#nextLineEnd(at) === at;
  }

  #endField(lastPart: string): void {
    this.#cells[this.#cells.length] = this.#field === '' ? lastPart : this.#field + lastPart;
    this.#field = '';
    this.#mode = 'field-start';
  }

  #endRecord(): void {
    this.#records.push({ line: this.#line, cells: this.#cells, quoted: this.#quoted });
    this.#line++;
    if (this.#spansLines) for (const cell of this.#cells) this.#line += lineEndsIn(cell);
    this.#spansLines = false;
    this.#cells = [];
    this.#quoted = [];
  }
}

/** Finds one sign again and again, and searches no part of the text twice. */
class Finder {
  readonly #sign: string;
  #text = '';
  #found = -1;

  constructor(sign: string) {
    this.#sign = sign;
  }

  begin(text: string): void {
    this.#text = text;
    this.#found = -1;
  }

  /** Returns the offset of the next sign, or the length of the text. `from` must not decrease. */
  next(from: number): number {
    if (this.#found < from) {
      const found = this.#text.indexOf(this.#sign, from);
      this.#found = found < 0 ? this.#text.length : found;
    }
    return this.#found;
  }
}
