/** Turns the current row of a statement into the values and objects of an application. */

import { TYPE } from '../../sqlite/result/row-source.ts';
import type { Statement } from '../../sqlite/wasm/statement.ts';

/** Reads one column of the current row. */
export type ReadValue = (statement: Statement, column: number) => unknown;

/** Reads the current row. */
export type ReadRow = (statement: Statement, read: ReadValue) => unknown;

/** Returns the reader for the columns that `statement` has now. */
export type Shape = (statement: Statement) => ReadRow;

/** How the rows of a query look. */
export interface RowFormat {
  readonly shape: Shape;
  readonly read: ReadValue;
}

/** Each compiled reader takes about a kilobyte. */
const READERS_MAX = 2000;

/** Returns a reader. `blob` gets a copy of the bytes that has a buffer of its own. */
export function valueReader(
  integer: ReadValue,
  blob: (bytes: Uint8Array) => Uint8Array,
): ReadValue {
  return (statement, column) => {
    const type = statement.typeOf(column);
    if (type === TYPE.integer) return integer(statement, column);
    if (type === TYPE.null) return null;
    if (type === TYPE.real) return statement.real(column);
    statement.locate(column);
    const { start, length } = statement;
    if (type === TYPE.text) return statement.buffer.toString('utf8', start, start + length);
    return blob(statement.bytes.slice(start, start + length));
  };
}

/** Rows are arrays. */
export const ARRAYS: Shape = () => readArray;

/** Rows are ordinary objects. */
export const OBJECTS: Shape = objectShape(Object.prototype);

/** Rows are objects without a prototype. */
export const BARE_OBJECTS: Shape = objectShape(null);

/** Sets a property as an object literal does, even if its name is `__proto__`. */
export function setOwn(object: object, name: string, value: unknown): void {
  Object.defineProperty(object, name, {
    value,
    writable: true,
    enumerable: true,
    configurable: true,
  });
}

function readArray(statement: Statement, read: ReadValue): unknown[] {
  const row: unknown[] = [];
  for (let at = 0; at < statement.columnCount; at++) row.push(read(statement, at));
  return row;
}

function objectShape(prototype: object | null): Shape {
  const readers = new Map<string, ReadRow>();
  return ({ names }) => {
    const key = names.join('\0');
    let reader = readers.get(key);
    if (reader === undefined) {
      if (readers.size === READERS_MAX) readers.clear();
      reader = compile(names, prototype);
      readers.set(key, reader);
    }
    return reader;
  };
}

/** An object literal is several times as fast as a loop. The names enter it as JSON strings. */
function compile(names: readonly string[], prototype: object | null): ReadRow {
  const fields = names.map((name, at) => {
    const key = name === '__proto__' ? '["__proto__"]' : JSON.stringify(name);
    return `${key}: read(statement, ${at})`;
  });
  if (prototype === null) fields.unshift('__proto__: null');
  try {
    // oxlint-disable-next-line typescript/no-implied-eval -- see above
    return new Function('statement', 'read', `return { ${fields.join()} };`) as ReadRow;
  } catch (error) {
    // Node may run with --disallow-code-generation-from-strings.
    if (!(error instanceof EvalError)) throw error;
    return (statement, read) => {
      const row = Object.create(prototype) as object;
      names.forEach((name, at) => setOwn(row, name, read(statement, at)));
      return row;
    };
  }
}
