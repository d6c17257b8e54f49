/**
 * A hand-written protobuf encoder for responses that contain rows
 * (https://protobuf.dev/programming-guides/encoding/). Encoding blocks the main thread, and the
 * library's encoder is slow: it took 3 microseconds for a row of two values. Callers must pass
 * INTEGER values as bigints, because every number is encoded as a REAL.
 */

import { ByteWriter, SMALL_END } from '../../base/pure/bytes.ts';
import type { Value } from '../../base/pure/value.ts';
import type { TypedResult } from '../../sqlite/result/typed-reader.ts';
import { tagOf, writeSint64 } from '../common/protobuf.ts';
import type { Done } from './messages.ts';

/** The tags of the fields in `proto/quorlite/v1/sql.proto`. */
const RESPONSE = { result: tagOf(1, 'delimited'), index: tagOf(2, 'varint') };
const RESULT = {
  column: tagOf(1, 'delimited'),
  row: tagOf(2, 'delimited'),
  rowsAffected: tagOf(3, 'varint'),
  lastInsertRowid: tagOf(4, 'varint'),
  error: tagOf(5, 'delimited'),
};
const ROW = { value: tagOf(1, 'delimited') };
const VALUE = {
  integer: tagOf(1, 'varint'),
  real: tagOf(2, 'fixed64'),
  text: tagOf(3, 'delimited'),
  blob: tagOf(4, 'delimited'),
};
const PAIR = { first: tagOf(1, 'delimited'), second: tagOf(2, 'delimited') };

/**
 * Encodes a `BatchResponse` message. If `results` has exactly one element, the same bytes are also
 * a valid `ExecuteResponse` message.
 */
export function encodeResults(results: readonly TypedResult[], index: number): Uint8Array {
  const response = new ByteWriter();
  const part = new ByteWriter();
  for (const result of results) {
    part.reset();
    if (result.kind === 'error')
      part.u8(RESULT.error).blob(pairOf(result.message, result.code ?? ''));
    else {
      if (result.columns.length > 0) part.raw(encodeRows(result, true));
      part.u8(RESULT.rowsAffected).varint(result.rowsAffected);
      writeInteger(part.u8(RESULT.lastInsertRowid), BigInt(result.lastInsertRowid));
    }
    response.u8(RESPONSE.result).blob(part.view());
  }
  return response.u8(RESPONSE.index).varint(index).view();
}

/**
 * Encodes columns and rows as a `QueryResponse` message. The output is also valid as the first part
 * of a `Result` message, because both messages use the same field numbers for columns and rows.
 */
export function encodeRows({ columns, types, values }: Done, withColumns: boolean): Uint8Array {
  const [response, row, value] = [new ByteWriter(), new ByteWriter(), new ByteWriter()];
  if (withColumns) {
    for (const [at, name] of columns.entries())
      response.u8(RESULT.column).blob(pairOf(name, types[at] ?? ''));
  }
  for (let at = 0; at < values.length; at += columns.length) {
    row.reset();
    for (let column = 0; column < columns.length; column++) {
      value.reset();
      writeValue(value, values[at + column] ?? null);
      row.u8(ROW.value).blobOf(value);
    }
    response.u8(RESULT.row).blobOf(row);
  }
  return response.view();
}

/** Encodes a protobuf `Column` or `Error` message. Each consists of two string fields. */
function pairOf(first: string, second: string): Uint8Array {
  return new ByteWriter().u8(PAIR.first).text(first).u8(PAIR.second).text(second).view();
}

function writeValue(writer: ByteWriter, value: Value): void {
  if (typeof value === 'bigint') writeInteger(writer.u8(VALUE.integer), value);
  else if (typeof value === 'number') writer.u8(VALUE.real).f64(value);
  else if (typeof value === 'string') writer.u8(VALUE.text).text(value);
  else if (value !== null) writer.u8(VALUE.blob).blob(value);
}

/** Writes a protobuf `sint64`. */
function writeInteger(writer: ByteWriter, value: bigint): void {
  const number = Number(value);
  if (Math.abs(number) < SMALL_END) writer.small(number);
  else writeSint64(value, (byte) => void writer.u8(byte));
}
