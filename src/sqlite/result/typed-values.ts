import { type ByteWriter, SMALL_END } from '../../base/pure/bytes.ts';
import { type RowSource, TYPE } from './row-source.ts';
import { TAG } from './typed-layout.ts';

/** Writes every value of the current row of `source`. */
export function writeValues(bytes: ByteWriter, source: RowSource): void {
  const { columnCount } = source;
  for (let at = 0; at < columnCount; at++) writeValue(bytes, source, at);
}

/** Writes the value of column `at`. */
export function writeValue(bytes: ByteWriter, source: RowSource, at: number): void {
  switch (source.typeOf(at)) {
    case TYPE.integer: {
      const value = source.integer(at);
      if (isSmall(value)) bytes.u8(TAG.small).small(value);
      else bytes.u8(TAG.int64).i64(BigInt(source.integerText(at)));
      break;
    }
    case TYPE.real:
      bytes.u8(TAG.real).f64(source.real(at));
      break;
    case TYPE.text:
      source.locate(at);
      bytes.u8(TAG.text).varint(source.length).part(source.bytes, source.start, source.length);
      break;
    case TYPE.blob:
      source.locate(at);
      bytes.u8(TAG.blob).varint(source.length).part(source.bytes, source.start, source.length);
      break;
    default:
      bytes.u8(TAG.null);
  }
}

/** Writes an INTEGER with its type tag, in the same encoding as a column value. */
export function writeInteger(bytes: ByteWriter, value: bigint): void {
  const near = Number(value);
  if (isSmall(near)) bytes.u8(TAG.small).small(near);
  else bytes.u8(TAG.int64).i64(value);
}

function isSmall(value: number): boolean {
  return value < SMALL_END && value > -SMALL_END;
}
