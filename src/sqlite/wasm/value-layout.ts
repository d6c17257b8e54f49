/**
 * The memory layout of a row in SQLite: an array of `struct sqlite3_value`. Reading it directly
 * saves two or three calls per value. The layout is not a public interface, so `testValueLayout`
 * in sqlite.ts checks it against the public functions before it is used.
 */

import { TYPE } from '../result/row-source.ts';

/**
 * The size of a `struct sqlite3_value` (`bytes`), and the byte offsets of its fields. An INTEGER or
 * REAL value is stored at offset 0.
 */
export const VALUE = { bytes: 40, address: 8, length: 12, flags: 16 } as const;

/** Bits of the `flags` field of `struct sqlite3_value`. */
export const FLAG = {
  null: 0x01,
  text: 0x02,
  integer: 0x04,
  real: 0x08,
  blob: 0x10,
  /** A REAL held as an integer. */
  wholeReal: 0x20,
  /** The blob has trailing zeros that are not allocated yet. */
  zeros: 0x400,
} as const;

/**
 * Maps the lowest six flag bits of a value to its SQL type. Several bits may be set, for example if
 * SQLite has cached the text form of a number.
 */
export const TYPE_OF_FLAGS: Uint8Array = Uint8Array.from({ length: 64 }, (_, flags) => {
  if ((flags & FLAG.null) !== 0) return TYPE.null;
  if ((flags & FLAG.integer) !== 0) return TYPE.integer;
  if ((flags & (FLAG.real | FLAG.wholeReal)) !== 0) return TYPE.real;
  return (flags & FLAG.text) !== 0 ? TYPE.text : TYPE.blob;
});
