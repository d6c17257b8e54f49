/** What the declared type of an existing column asks of a value. */

import { messageOf } from '../../base/pure/errors.ts';
import { readVector, writeVector } from '../../sqlite/vector/format.ts';
import { type Shape, shapeIn } from '../../sqlite/vector/shape.ts';
import { isBlob } from './spelling.ts';
import { type Column, type Example, exampleOf, refused, shown } from './terms.ts';

/** `any` is a column without a type, also in a new table. Dates and booleans count as `text`. */
export type Wanted = 'number' | 'text' | 'blob' | 'any';

/** `column` is null in a new table. */
export function wantedBy(column: Column | null): Wanted {
  const type = column?.type ?? '';
  if (type === '' || type === 'ANY') return 'any';
  if (/BLOB|BINARY|BYTEA/.test(type) || shapeIn(type) !== null) return 'blob';
  const isNumber = /INT(?!ERVAL)|REAL|FLOA|DOUB|NUM(?:ERIC|BER)|DEC/.test(type);
  return isNumber && !type.includes('POINT') ? 'number' : 'text';
}

/** Returns the type to which SQLite converts values: https://www.sqlite.org/datatype3.html. */
export function affinityOf(type: string): 'text' | 'real' | 'other' {
  if (type.includes('INT')) return 'other';
  if (/CHAR|CLOB|TEXT/.test(type)) return 'text';
  return /REAL|FLOA|DOUB/.test(type) && !type.includes('BLOB') ? 'real' : 'other';
}

/** Reads the values of a column of vectors. Each is a blob, or text such as `[1, 2.5]`. */
export class VectorColumn {
  readonly column: Column;
  readonly #shape: Shape;
  #converted: Example | null = null;
  #empty: Example | null = null;

  constructor(column: Column, shape: Shape) {
    this.column = column;
    this.#shape = shape;
  }

  /** Returns null for any other column. */
  static of(column: Column | null | undefined): VectorColumn | null {
    const shape = column ? shapeIn(column.type) : null;
    return column && shape ? new VectorColumn(column, shape) : null;
  }

  /**
   * `isText` says that the file marks the value as text.
   *
   * @throws {QuorliteError} if the column cannot hold it
   */
  check(text: string, isText: boolean, line: number): void {
    const { name, type } = this.column;
    try {
      if (text === '') this.#empty ??= exampleOf(text, line);
      if (text === '' || (isBlob(text) && !isText)) return;
      if (!isBlob(text)) this.#bytesOf(text);
      this.#converted ??= exampleOf(text, line);
    } catch (error) {
      throw refused(
        `${shown(text)} on line ${line} does not fit the column ${shown(name)}, which is ${type} ` +
          `(${messageOf(error)}). Correct it, or use --exact to store it as it is`,
      );
    }
  }

  /** Says how the checked values change. */
  notes(): readonly string[] {
    const place = `In ${shown(this.column.name)},`;
    return [
      ...(this.#converted === null ? [] : [`${place} ${this.#converted} becomes a vector's blob.`]),
      ...(this.#empty === null ? [] : [`${place} ${this.#empty} means that there is no value.`]),
    ];
  }

  /** Returns the SQL for a checked value, or null for empty text. */
  literalOf(text: string): string | null {
    if (text === '') return null;
    if (isBlob(text)) return text;
    const digits = Array.from(this.#bytesOf(text), (byte) => byte.toString(16).padStart(2, '0'));
    return `x'${digits.join('')}'`;
  }

  #bytesOf(text: string): Uint8Array {
    const { type, dimensions } = this.#shape;
    const vector = readVector(text, type === 'float64' ? type : 'float32');
    const { length } = vector.elements;
    if (length !== dimensions) throw new Error(`it has ${length} dimensions`);
    return writeVector(vector, type);
  }
}
