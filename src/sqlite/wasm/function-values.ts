/** Arguments and results of functions that SQLite calls. */

import type { Value } from '../../base/pure/value.ts';
import { TYPE } from '../result/row-source.ts';
import { RESULT, SqliteError } from './errors.ts';
import type { Instance } from './instance.ts';

/** SQLITE_TRANSIENT: makes SQLite copy the value, so that its memory can be freed at once. */
const TRANSIENT = -1;

/** Reads `count` function arguments. `values` is the address of a C array of pointers to them. */
export function readArguments(
  instance: Instance,
  { count, values }: { readonly count: number; readonly values: number },
  read: typeof readValue = readValue,
): Value[] {
  const given: Value[] = [];
  for (let at = 0; at < count; at++)
    given.push(read(instance, instance.heap.word(values + 4 * at)));
  return given;
}

/** Reads the `sqlite3_value` at the address `value`. */
export function readValue({ c, heap }: Instance, value: number): Value {
  switch (c.sqlite3_value_type(value)) {
    case TYPE.null:
      return null;
    case TYPE.integer:
      return c.sqlite3_value_int64(value);
    case TYPE.real:
      return c.sqlite3_value_double(value);
    case TYPE.text: {
      const start = c.sqlite3_value_text(value);
      if (start === 0) throw new SqliteError(RESULT.nomem, 'out of memory');
      return heap.text(start, c.sqlite3_value_bytes(value));
    }
    default: {
      const start = c.sqlite3_value_blob(value);
      return heap.bytes.slice(start, start + c.sqlite3_value_bytes(value));
    }
  }
}

/** Reads the `sqlite3_value` at the address `value` as the bytes of its text, unless it is NULL. */
export function readBytes({ c, heap }: Instance, value: number): Value {
  if (c.sqlite3_value_type(value) === TYPE.null) return null;
  const start = c.sqlite3_value_text(value);
  if (start === 0) throw new SqliteError(RESULT.nomem, 'out of memory');
  return heap.bytes.slice(start, start + c.sqlite3_value_bytes(value));
}

/** Sets the result of a function call. @throws {SqliteError} if out of memory */
export function giveResult(instance: Instance, context: number, value: Value): void {
  const { c } = instance;
  if (value === null) c.sqlite3_result_null(context);
  else if (typeof value === 'number') c.sqlite3_result_double(context, value);
  else if (typeof value === 'bigint') c.sqlite3_result_int64(context, value);
  else {
    const isText = typeof value === 'string';
    const bytes = isText ? Buffer.from(value) : value;
    const address = place(instance, bytes);
    if (isText) c.sqlite3_result_text(context, address, bytes.length, TRANSIENT);
    else c.sqlite3_result_blob(context, address, bytes.length, TRANSIENT);
    c.free(address);
  }
}

/** Makes the current SQL function call fail with the code and message of `error`. */
export function giveError(instance: Instance, context: number, error: SqliteError): void {
  const { c } = instance;
  const message = Buffer.from(error.message);
  const address = place(instance, message);
  c.sqlite3_result_error(context, address, message.length);
  c.sqlite3_result_error_code(context, error.code);
  c.free(address);
}

/**
 * Copies `bytes` to the heap and returns their address, to be released with `c.free`. Even an empty
 * array gets a nonzero address, because SQLite treats a null pointer as SQL NULL.
 */
function place(instance: Instance, bytes: Uint8Array): number {
  const address = instance.allocate(Math.max(1, bytes.length));
  instance.heap.bytes.set(bytes, address);
  return address;
}
