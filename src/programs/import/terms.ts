/**
 * What the steps of an import share. The console runs this folder in the browser, so it must not
 * use Node's modules.
 */

import { QuorliteError } from '../../base/pure/errors.ts';

/** How to read a file. Null means that the import detects it. */
export interface ImportOptions {
  readonly format: 'csv' | 'json' | null;
  readonly encoding: string | null;
  readonly separator: string | null;
  /** The number of CSV records to skip at the start, not counting empty lines. */
  readonly skip: number | null;
  readonly header: boolean | null;
  readonly decimal: DecimalMark | null;
  /** Whether to send every CSV field as the text that it is, instead of inferring types. */
  readonly isText: boolean;
  /** Whether to guess nothing, and read the file as the shell and the console export it. */
  readonly isExact: boolean;
  /** Whether a CSV record may lack its last fields. */
  readonly fill: boolean;
  /** The first row to insert, counted from 1. */
  readonly fromRow: number;
  /**
   * If not null, an ambiguous layout is not refused, but read as `sqlite3` reads it with this
   * separator: the first record is the header of a new table, or a row of an existing one.
   */
  readonly usualSeparator: string | null;
}

/** The character before the fraction of a number. */
export type DecimalMark = '.' | ',';

/** The options that detect everything. */
export const DETECT: ImportOptions = {
  format: null,
  encoding: null,
  separator: null,
  skip: null,
  header: null,
  decimal: null,
  isText: false,
  isExact: false,
  fill: false,
  fromRow: 1,
  usualSeparator: null,
};

/** Reads something from its start, each time that it is called. */
export type Source<T> = () => AsyncIterable<T>;

/** A column of an existing table. */
export interface Column {
  readonly name: string;
  /** The declared type, in upper case. */
  readonly type: string;
  readonly isNotNull: boolean;
  readonly isGenerated: boolean;
}

/** The values of a row as the file spells them. An absent one gets the column's default. */
export interface Row {
  readonly line: number;
  readonly cells: readonly (string | undefined)[];
  /** True at the positions of the CSV fields that are in quotes. */
  readonly quoted: readonly (boolean | undefined)[];
}

/** How the cells of a column are stored. */
export interface Storing {
  /** The declared type of the column. */
  readonly type: string;
  /** Returns the SQL for a cell, or undefined for the column's default. */
  readonly literalOf: (cell: string, isQuoted: boolean) => string | undefined;
}

/** Where one of the cells of each row goes. */
export interface Field extends Storing {
  readonly at: number;
  readonly name: string;
}

/** A value and its place, for a message, such as `"x" on line 7`. */
export type Example = string;

/** A file that has been read to its end without an error. */
export interface Reading {
  /** How it was read, such as `CSV separated by ";"`. */
  readonly kind: string;
  readonly fields: readonly Field[];
  readonly rowCount: number;
  /** What was guessed, skipped or converted. The user must see these sentences. */
  readonly notes: readonly string[];
  readonly rows: Source<readonly Row[]>;
}

/** The longest record. It must fit in a request, and it bounds what an unclosed quote can take. */
export const RECORD_LENGTH_MAX: number = 15 * 2 ** 20;

/** SQLite's limit. */
export const COLUMNS_MAX = 2000;

/** Creates the error for a file that cannot be imported as it is. */
export function refused(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', reason);
}

/** Quotes a value of the file for a message. */
export function shown(text: string): string {
  return JSON.stringify(text.length > 40 ? `${text.slice(0, 40)}…` : text);
}

/** Names a value of the file and its line. */
export function exampleOf(text: string, line: number): Example {
  return `${shown(text)} on line ${line}`;
}

/** Counts the line ends of `text`, which may be LF, CRLF or CR. */
export function lineEndsIn(text: string): number {
  return text.includes('\n') || text.includes('\r') ? (text.match(/\r\n?|\n/g)?.length ?? 0) : 0;
}
