/** Decides, from all of their fields, how the columns of a CSV file are stored. */

import { textLiteral } from '../../sqlite/text/quote.ts';
import { isInert, Quoting } from './csv-quotes.ts';
import type { CsvRecord } from './csv-scanner.ts';
import { decimalMarkOf, type Habits, Profile } from './csv-types.ts';
import { affinityOf, VectorColumn, type Wanted, wantedBy } from './declared.ts';
import { isBlob, literalKindOf } from './spelling.ts';
import {
  type Column,
  type DecimalMark,
  type Field,
  type ImportOptions,
  shown,
  type Storing,
} from './terms.ts';

/** Where a field of each row goes. `column` is null in a new table. */
export interface Target {
  readonly at: number;
  readonly name: string;
  readonly column: Column | null;
}

/** What is known of a file before its rows are read. */
export interface Setting {
  readonly options: ImportOptions;
  readonly separator: string;
  /** Whether the header shows that quotes mean nothing. */
  readonly isQuotedAnyway: boolean;
}

interface Seen extends Target {
  readonly wants: Wanted;
  readonly profile: Profile;
  readonly quoting: Quoting;
  readonly vector: VectorColumn | null;
}

/** Looks at each row of a file, and then returns its fields. */
export class CsvColumns {
  readonly #setting: Setting;
  readonly #columns: readonly Seen[];

  constructor(targets: readonly Target[], setting: Setting) {
    const { options, separator } = setting;
    const isAsWritten = options.isExact || (options.isText && options.usualSeparator === null);
    this.#setting = setting;
    this.#columns = targets.map((target) => ({
      ...target,
      wants: wantedBy(target.column),
      profile: new Profile(target.column),
      quoting: new Quoting(separator),
      vector: isAsWritten ? null : VectorColumn.of(target.column),
    }));
  }

  /** @throws {QuorliteError} if a column of vectors cannot hold its field */
  see({ cells, quoted, line }: CsvRecord): void {
    const { isText, isExact } = this.#setting.options;
    for (const { at, profile, quoting, vector } of this.#columns) {
      const cell = cells[at];
      if (cell === undefined) continue;
      const isQuoted = quoted[at] === true;
      quoting.see(cell, isQuoted, line);
      if (vector === null && !isText && !isExact) profile.see(cell, line);
      if (vector !== null && (cell !== '' || isQuoted)) vector.check(cell.trim(), isQuoted, line);
    }
  }

  /** @throws {QuorliteError} if a value does not fit its column, or can be read in two ways */
  finish(notes: string[]): { readonly fields: readonly Field[]; readonly mark: DecimalMark } {
    const { options, separator } = this.#setting;
    const columns = this.#columns;
    if (options.isText) return { fields: this.#asText(notes), mark: '.' };
    const marksText = options.isExact || this.#marksText();
    const typed = new Set(columns.filter((seen) => marksText && this.#isTyped(seen)));
    const guessed = columns.filter((seen) => !typed.has(seen)).map(({ profile }) => profile);
    const mark = options.decimal ?? decimalMarkOf(guessed, separator);
    const habits = { mark, isMarkGiven: options.decimal !== null, separator, notes };
    const isForSpreadsheets =
      marksText && !options.isExact && !columns.some(({ quoting }) => quoting.hasFormula);
    const fields = columns.map((seen): Field => {
      const hasEmptyText = marksText || seen.quoting.hasEmpty;
      const storing = this.#storingOf(seen, typed.has(seen), { ...habits, hasEmptyText });
      const { at, name } = seen;
      return { at, name, ...(isForSpreadsheets ? withFormulas(seen, storing, notes) : storing) };
    });
    return { fields, mark };
  }

  #storingOf(seen: Seen, isTyped: boolean, habits: Habits): Storing {
    const { name, profile, quoting, vector } = seen;
    if (vector !== null) return asVectors(vector, habits.notes);
    if (this.#setting.options.isExact) return asExported(seen, true);
    if (isTyped) {
      habits.notes.push(...typedNotes(seen));
      return asExported(seen, false);
    }
    const storing = profile.finish(name, habits);
    const { quotedEmpty } = quoting.first;
    if (quotedEmpty !== null && habits.hasEmptyText && storing.literalOf('', true) !== "''")
      habits.notes.push(`In ${shown(name)}, ${quotedEmpty} means that there is no value.`);
    return storing;
  }

  /** Whether the file quotes no more than our exports do. */
  #marksText(): boolean {
    // A column of numbers cannot hold a number as text.
    const isAnyway = ({ quoting, wants }: Seen): boolean =>
      quoting.isQuotedAnyway || (wants === 'number' && quoting.first.quotedLiteral !== null);
    return !this.#setting.isQuotedAnyway && !this.#columns.some(isAnyway);
  }

  /** Whether a quoted field of the column is text, and an unquoted one the value that it spells. */
  #isTyped({ column, wants, profile, quoting }: Seen): boolean {
    const { options, separator } = this.#setting;
    if (!quoting.isLiteral || options.decimal !== null) return false;
    if (quoting.showsTypes) return true;
    // Spreadsheets quote a number such as 1,234.5.
    const isSpreadsheet = quoting.first.quoted !== null && profile.isFormatted;
    const holdsAll = column !== null && (wants === 'any' || wants === 'blob');
    return holdsAll && separator === ',' && !isSpreadsheet;
  }

  /** The shell sends text unasked, so it excepts columns of blobs, and says what else is lost. */
  #asText(notes: string[]): readonly Field[] {
    const isShell = this.#setting.options.usualSeparator !== null;
    const others = this.#columns.filter(({ wants }) => isShell && wants !== 'blob');
    const empty = others.find(({ quoting }) => quoting.hasEmpty);
    const blob = others.find(({ quoting }) => quoting.first.blob !== null);
    if (empty !== undefined)
      notes.push(`Empty fields, as in ${shown(empty.name)}, are text. With --infer they are NULL.`);
    if (blob !== undefined)
      notes.push(`${blob.quoting.first.blob} is stored as text. With --infer it is a blob.`);
    return this.#columns.map(({ at, name, column, wants, vector }): Field => {
      if (vector !== null) return { at, name, ...asVectors(vector, notes) };
      const isBlobs = isShell && wants === 'blob';
      const literalOf = (cell: string, isQuoted: boolean): string => {
        if (isBlobs && cell === '' && !isQuoted && column?.isNotNull === false) return 'NULL';
        return isBlobs && isBlob(cell) ? cell : textLiteral(cell);
      };
      return { at, name, type: column?.type ?? 'TEXT', literalOf };
    });
  }
}

function asVectors(vector: VectorColumn, notes: string[]): Storing {
  const { type, isNotNull } = vector.column;
  notes.push(...vector.notes());
  const empty = isNotNull ? undefined : 'NULL';
  return { type, literalOf: (cell) => vector.literalOf(cell.trim()) ?? empty };
}

/** Reads a column by the rules of `spelling.ts`. */
function asExported({ column, wants, quoting }: Seen, isExact: boolean): Storing {
  const isText = affinityOf(column?.type ?? '') === 'text';
  const required = wants === 'number' ? undefined : "''";
  const empty = column?.isNotNull === true && !isExact ? required : 'NULL';
  return {
    type: column?.type ?? typeOf(quoting),
    literalOf: (cell, isQuoted) => {
      if (cell === '' && !isQuoted) return empty;
      if (isQuoted || !quoting.isLiteral) return textLiteral(cell);
      if (isText && literalKindOf(cell) !== 'blob') return textLiteral(cell);
      return cell.replace('Infinity', '9e999');
    },
  };
}

/** A column with mixed values gets no type, so that each value keeps its own. */
function typeOf({ isLiteral, kinds, first }: Quoting): string {
  const [kind] = kinds;
  if (!isLiteral || kind === undefined) return 'TEXT';
  const hasText = first.quoted !== null || first.quotedEmpty !== null;
  return hasText || kinds.size > 1 ? '' : kind.toUpperCase();
}

function typedNotes({ name, wants, quoting }: Seen): readonly string[] {
  const { blob, quoted, quotedEmpty, quotedLiteral } = quoting.first;
  const notes: string[] = [];
  if (blob !== null && (wants === 'text' || wants === 'number'))
    notes.push(`In ${shown(name)}, ${blob} is a blob.`);
  const text = wants === 'number' ? (quoted ?? quotedEmpty) : quotedLiteral;
  if (text !== null && wants !== 'text')
    notes.push(
      `In ${shown(name)}, ${text} is text, because it is in quotes. ` +
        'With --decimal point, quotes do not count.',
    );
  return notes;
}

/** Removes the apostrophes that an export for spreadsheets has added. */
function withFormulas({ name, quoting }: Seen, storing: Storing, notes: string[]): Storing {
  const { inert } = quoting.first;
  if (inert === null) return storing;
  notes.push(
    `In ${shown(name)}, ${inert} loses the apostrophe that hides a formula from spreadsheets. ` +
      'With --exact it stays.',
  );
  return {
    type: storing.type,
    literalOf: (cell, isQuoted) =>
      isQuoted && isInert(cell) ? textLiteral(cell.slice(1)) : storing.literalOf(cell, isQuoted),
  };
}
