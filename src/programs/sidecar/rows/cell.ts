import {
  ByteReader,
  ByteWriter,
  fromHex,
  LOOP_BYTES_MAX,
  SMALL_END,
  toHex,
} from '../../../base/pure/bytes.ts';
import type { Value } from '../../../base/pure/value.ts';
import { TAG } from '../../../sqlite/result/typed-layout.ts';

/**
 * A column value from the application's SQLite database. A TEXT value is represented by its bytes
 * in upper-case hexadecimal, because node:sqlite would alter text that is not valid UTF-8.
 */
export type Cell = Value;

/** Returns SQL that evaluates `expression` and hex-encodes the result if it is text. */
export function cellColumn(expression: string): string {
  return `iif(typeof(${expression}) = 'text', hex(${expression}), ${expression})`;
}

/**
 * Returns SQL that converts a bound `Cell` back to its value, by decoding hex-encoded text. `at` is
 * the zero-based position of the parameter.
 */
export function cellParameter(at: number): string {
  const name = `?${at + 1}`;
  return `iif(typeof(${name}) = 'text', CAST(unhex(${name}) AS TEXT), ${name})`;
}

/** Writes a cell in the tagged binary format that sqlite/result/typed-layout.ts defines. */
export function writeCell(writer: ByteWriter, cell: Cell): ByteWriter {
  if (cell === null) return writer.u8(TAG.null);
  switch (typeof cell) {
    case 'bigint': {
      const near = Number(cell);
      if (Math.abs(near) < SMALL_END) return writer.u8(TAG.small).small(near);
      return writer.u8(TAG.int64).i64(cell);
    }
    case 'number':
      return writer.u8(TAG.real).f64(cell);
    case 'string':
      writer.u8(TAG.text).varint(cell.length / 2);
      if (cell.length > 2 * LOOP_BYTES_MAX) return writer.raw(Buffer.from(cell, 'hex'));
      for (let at = 0; at < cell.length; at += 2)
        writer.u8(16 * digit(cell, at) + digit(cell, at + 1));
      return writer;
    default:
      return writer.u8(TAG.blob).blob(cell);
  }
}

/** Decodes a value written by `writeCell`. A returned blob shares memory with `reader`. */
export function readCell(reader: ByteReader): Cell {
  switch (reader.u8()) {
    case TAG.null:
      return null;
    case TAG.small:
      return BigInt(reader.small());
    case TAG.int64:
      return reader.i64();
    case TAG.real:
      return reader.f64();
    case TAG.text:
      return readHex(reader);
    case TAG.blob:
      return reader.blob();
    default:
      reader.fail();
      return null;
  }
}

/** Moves `reader` past a value written by `writeCell`. */
export function skipCell(reader: ByteReader): void {
  const tag = reader.u8();
  if (tag === TAG.small) reader.varint();
  else if (tag === TAG.text || tag === TAG.blob) reader.blob();
  else if (tag !== TAG.null) reader.f64();
}

/** Converts a cell to its value. Invalid UTF-8 becomes replacement characters. */
export function valueOf(cell: Cell): Value {
  return typeof cell === 'string' ? Buffer.from(cell, 'hex').toString() : cell;
}

/** Encodes a cell with `writeCell` and returns the bytes as a hexadecimal string. */
export function cellToHex(cell: Cell): string {
  return toHex(writeCell(new ByteWriter(), cell).view());
}

/** Decodes the output of `cellToHex`. */
export function cellFromHex(hex: string): Cell {
  return readCell(new ByteReader(fromHex(hex)));
}

const DIGITS = Buffer.from('0123456789ABCDEF');
const digits = Buffer.alloc(4 * LOOP_BYTES_MAX);

/**
 * Reads a length-prefixed byte string and returns it in hexadecimal. Short strings are converted in
 * a loop, which is faster than creating a `Buffer`.
 */
function readHex(reader: ByteReader): string {
  const length = reader.varint();
  if (2 * length > digits.length)
    return Buffer.from(reader.raw(length)).toString('hex').toUpperCase();
  for (let at = 0; at < length; at++) {
    const byte = reader.u8();
    digits[2 * at] = DIGITS[byte >> 4] ?? 0;
    digits[2 * at + 1] = DIGITS[byte & 15] ?? 0;
  }
  return digits.toString('latin1', 0, 2 * length);
}

function digit(hex: string, at: number): number {
  const code = hex.charCodeAt(at);
  return (code & 15) + 9 * (code >> 6);
}
