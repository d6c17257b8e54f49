/** The primitives of protobuf (https://protobuf.dev/programming-guides/encoding/). */

import type { ByteReader } from '../../base/pure/bytes.ts';

/** The wire types. */
export const WIRE = { varint: 0, fixed64: 1, delimited: 2, fixed32: 5 } as const;

/** Returns the tag of a field. It takes one byte if `number` is below 16. */
export function tagOf(number: number, wire: keyof typeof WIRE): number {
  return number * 8 + WIRE[wire];
}

/** Passes the bytes of a `sint64` to `write`. */
export function writeSint64(value: bigint, write: (byte: number) => void): void {
  writeVarint64((value << 1n) ^ (value >> 63n), write);
}

/** Passes the bytes of an `int64` or `uint64` to `write`. */
export function writeVarint64(value: bigint, write: (byte: number) => void): void {
  let rest = BigInt.asUintN(64, value);
  for (; rest >= 128n; rest >>= 7n) write(Number(rest & 127n) | 128);
  write(Number(rest));
}

/** Reads a `sint64`. */
export function readSint64(reader: ByteReader): bigint {
  const value = readVarint64(reader);
  return (value >> 1n) ^ -(value & 1n);
}

/** Reads a varint of up to 64 bits. */
export function readVarint64(reader: ByteReader): bigint {
  let value = 0n;
  for (let shift = 0n; shift < 64n; shift += 7n) {
    const byte = reader.u8();
    value |= BigInt(byte & 127) << shift;
    if (byte < 128) return value;
  }
  reader.fail();
  return 0n;
}

/** Skips the value of a field with this wire type. */
export function skipValue(reader: ByteReader, wire: number): void {
  if (wire === WIRE.varint) readVarint64(reader);
  else if (wire === WIRE.delimited) reader.blob();
  else if (wire === WIRE.fixed64) reader.raw(8);
  else if (wire === WIRE.fixed32) reader.raw(4);
  else reader.fail();
}
