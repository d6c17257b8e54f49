/** Finds out whether the quotes of a CSV file mark text, as they do in our exports. */

import { isFormula } from '../../base/pure/csv-field.ts';
import type { CsvRecord } from './csv-scanner.ts';
import { isWord, type LiteralKind, literalKindOf } from './spelling.ts';
import { type Example, exampleOf } from './terms.ts';

/** Collects how the fields of one column are quoted. */
export class Quoting {
  /** The kinds of the unquoted values. It is complete while `isLiteral` holds. */
  readonly kinds: Set<LiteralKind> = new Set();
  /** Whether each unquoted field is empty, or a number or blob as an export spells it. */
  isLiteral = true;
  hasEmpty = false;
  /** Whether a spreadsheet would run one of the fields. */
  hasFormula = false;
  /** The first value of each of these forms. */
  readonly first: Record<Form, Example | null> = {
    blob: null,
    infinity: null,
    quoted: null,
    quotedEmpty: null,
    quotedLiteral: null,
    quotedWord: null,
    quotedOther: null,
    inert: null,
  };
  readonly #separator: string;

  constructor(separator: string) {
    this.#separator = separator;
  }

  /** Takes the next field of the column. */
  see(cell: string, isQuoted: boolean, line: number): void {
    if (isQuoted) {
      if (cell !== '') this.#found('quoted', cell, line);
      const form = this.#formOf(cell);
      if (form !== null) this.#found(form, cell, line);
    } else if (cell === '') this.hasEmpty = true;
    else if (this.isLiteral) {
      const kind = literalKindOf(cell);
      if (kind === null) this.isLiteral = false;
      else this.kinds.add(kind);
      if (kind === 'blob') this.#found('blob', cell, line);
      if (kind === 'real' && cell.endsWith('Infinity')) this.#found('infinity', cell, line);
      // A number or a blob is no formula.
      if (kind !== null) return;
    }
    this.hasFormula ||= isFormula(cell) && cell !== '-Infinity';
  }

  /** Whether the column has quotes that no export of ours would write. */
  get isQuotedAnyway(): boolean {
    return this.first.quotedWord !== null && !(this.isLiteral && this.kinds.size > 0);
  }

  /** Whether the column has something that only an export explains. */
  get showsTypes(): boolean {
    const { blob, infinity, quotedEmpty, quotedLiteral, quotedWord, quotedOther } = this.first;
    const signs = [blob, infinity, quotedLiteral, quotedWord, quotedOther];
    return signs.some((sign) => sign !== null) || (quotedEmpty !== null && this.hasEmpty);
  }

  #formOf(cell: string): Form | null {
    if (cell === '') return 'quotedEmpty';
    if (isInert(cell)) return 'inert';
    if (explainsQuotes(cell, this.#separator)) return null;
    if (this.first.quotedWord !== null && this.first.quotedLiteral !== null) return null;
    const kind = literalKindOf(cell);
    if (kind === 'integer' || (kind === 'real' && !cell.endsWith('y'))) return 'quotedLiteral';
    // After a quoted word, other quoted text proves nothing more.
    if (this.first.quotedWord !== null) return null;
    return isWord(cell) ? 'quotedWord' : 'quotedOther';
  }

  #found(form: Form, cell: string, line: number): void {
    this.first[form] ??= exampleOf(cell, line);
  }
}

/** `quoted` is any field in quotes but an empty one. The last three of its kind need no quotes. */
type Form =
  | 'blob'
  | 'infinity'
  | 'inert'
  | 'quoted'
  | 'quotedEmpty'
  | 'quotedLiteral'
  | 'quotedWord'
  | 'quotedOther';

/** Whether the header has quotes that it does not need, as in files that quote all text. */
export function isQuotedAnyway({ cells, quoted }: CsvRecord, separator: string): boolean {
  return cells.some(
    (cell, at) => quoted[at] && cell !== '' && !isInert(cell) && !explainsQuotes(cell, separator),
  );
}

/** Whether the text has the apostrophe that an export for spreadsheets puts before a formula. */
export function isInert(cell: string): boolean {
  return cell.startsWith("'") && isFormula(cell.slice(1));
}

function explainsQuotes(cell: string, separator: string): boolean {
  return /[",;\t\r\n]/.test(cell) || cell.includes(separator);
}
