/**
 * Little-endian binary encoding and decoding, without BigInt on the hot path.
 *
 * Writers double their buffer as needed and return views of it. Readers never throw on malformed
 * input: they set `failed` and return zeros, and the caller checks `failed` once at the end.
 */

const textEncoder = new TextEncoder();
const textDecoder = new TextDecoder('utf-8', { ignoreBOM: true });
const TWO_32 = 4294967296;

/** The number that a reader has taken last, and what a failed reader takes instead. */
const NUMBER = new DataView(new ArrayBuffer(8));
const ZERO = new DataView(new ArrayBuffer(8));

/**
 * Up to this many bytes, copying in a loop is faster than `Uint8Array.set`. The measured break-even
 * point is between 40 and 60 bytes.
 */
export const LOOP_BYTES_MAX = 48;

/** A shared empty byte array. */
export const NO_BYTES: Uint8Array = new Uint8Array(0);

/** UTF-8 bytes of `text`. */
export function encodeText(text: string): Uint8Array {
  return textEncoder.encode(text);
}

/** Decodes UTF-8. Malformed sequences become U+FFFD, and a leading byte order mark is kept. */
export function decodeText(bytes: Uint8Array): string {
  return textDecoder.decode(bytes);
}

/**
 * The longest string whose contents V8 hashes. Longer strings are hashed by length only, which
 * makes them slow Map or Set keys: a lookup compares every key of the same length.
 */
export const HASHED_LENGTH_MAX = 16_383;

/** From this length on, comparing words gains more than their two views cost. */
const WORDWISE_BYTES_MIN = 512;

/** Whether two byte strings are the same. */
export function equalBytes(left: Uint8Array, right: Uint8Array): boolean {
  const { length } = left;
  if (length !== right.length) return false;
  if (length >= WORDWISE_BYTES_MIN) return equalWords(left, right);
  for (let at = 0; at < length; at++) if (left[at] !== right[at]) return false;
  return true;
}

function equalWords(left: Uint8Array, right: Uint8Array): boolean {
  const leftView = new DataView(left.buffer, left.byteOffset, left.length);
  const rightView = new DataView(right.buffer, right.byteOffset, right.length);
  // The last word may overlap the one before it.
  const last = left.length - 4;
  for (let at = 0; at < last; at += 4)
    if (leftView.getInt32(at, true) !== rightView.getInt32(at, true)) return false;
  return leftView.getInt32(last, true) === rightView.getInt32(last, true);
}

/** Encodes `bytes` as a hexadecimal string. */
export function toHex(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += byte.toString(16).padStart(2, '0');
  return text;
}

/** Decodes a hexadecimal string. A pair of characters that cannot be parsed becomes 0. */
export function fromHex(hex: string): Uint8Array {
  const bytes = new Uint8Array(hex.length / 2);
  for (let at = 0; at < bytes.length; at++) {
    bytes[at] = Number.parseInt(hex.slice(at * 2, at * 2 + 2), 16);
  }
  return bytes;
}

/** Integers passed to `ByteWriter.small` must be below this magnitude to be encoded exactly. */
export const SMALL_END = 4_503_599_627_370_496;

/** Builds a byte string; integers are little endian. */
export class ByteWriter {
  #bytes: Uint8Array;
  #view: DataView;
  #length = 0;

  constructor(capacity = 256) {
    this.#bytes = new Uint8Array(capacity);
    this.#view = new DataView(this.#bytes.buffer);
  }

  /** Bytes written so far. */
  get length(): number {
    return this.#length;
  }

  /** Empties the writer and reuses its buffer. Views returned earlier become invalid. */
  reset(): void {
    this.cut(0);
  }

  /** Truncates the output to `length` bytes. */
  cut(length: number): void {
    this.#length = length;
  }

  u8(value: number): this {
    this.#reserve(1);
    this.#bytes[this.#length++] = value;
    return this;
  }

  u16(value: number): this {
    this.#reserve(2);
    this.#view.setUint16(this.#length, value, true);
    this.#length += 2;
    return this;
  }

  u32(value: number): this {
    this.#reserve(4);
    this.#view.setUint32(this.#length, value, true);
    this.#length += 4;
    return this;
  }

  /** Writes a non-negative safe integer in eight bytes. */
  u53(value: number): this {
    this.#reserve(8);
    this.#view.setUint32(this.#length, value % TWO_32, true);
    this.#view.setUint32(this.#length + 4, Math.floor(value / TWO_32), true);
    this.#length += 8;
    return this;
  }

  i64(value: bigint): this {
    this.#reserve(8);
    this.#view.setBigInt64(this.#length, value, true);
    this.#length += 8;
    return this;
  }

  f64(value: number): this {
    this.#reserve(8);
    this.#view.setFloat64(this.#length, value, true);
    this.#length += 8;
    return this;
  }

  /** Writes a non-negative safe integer as LEB128: 7 bits per byte, least significant first. */
  varint(value: number): this {
    this.#reserve(8);
    let rest = value;
    while (rest >= 128) {
      this.#bytes[this.#length++] = (rest % 128) | 128;
      rest = Math.floor(rest / 128);
    }
    this.#bytes[this.#length++] = rest;
    return this;
  }

  /** Writes a signed integer as a zigzag varint. Its magnitude must be below `SMALL_END`. */
  small(value: number): this {
    return this.varint(value < 0 ? value * -2 - 1 : value * 2);
  }

  raw(bytes: Uint8Array): this {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
    return this;
  }

  /** Writes `length` bytes of `bytes`, starting at offset `start`. */
  part(bytes: Uint8Array, start: number, length: number): this {
    if (length > LOOP_BYTES_MAX) return this.raw(bytes.subarray(start, start + length));
    this.#reserve(length);
    for (let at = 0; at < length; at++) this.#bytes[this.#length + at] = bytes[start + at] ?? 0;
    this.#length += length;
    return this;
  }

  /** Writes a varint length followed by the bytes. */
  blob(bytes: Uint8Array): this {
    return this.varint(bytes.length).raw(bytes);
  }

  /** Writes the contents of another writer, prefixed with their length. */
  blobOf(other: ByteWriter): this {
    return this.varint(other.#length).part(other.#bytes, 0, other.#length);
  }

  /** Writes a string as a varint byte length followed by UTF-8. */
  text(text: string): this {
    const worst = text.length * 3;
    this.#reserve(8 + worst);
    // If the UTF-8 is certain to be under 128 bytes, its length prefix takes exactly one byte. The
    // string can then be encoded directly into the buffer, after that byte.
    if (worst < 128) {
      const { written } = textEncoder.encodeInto(text, this.#bytes.subarray(this.#length + 1));
      this.#bytes[this.#length] = written;
      this.#length += 1 + written;
      return this;
    }
    return this.blob(textEncoder.encode(text));
  }

  /** Overwrites four bytes at offset `at`. Use it to fill in a length or checksum afterwards. */
  patchU32(at: number, value: number): void {
    this.#view.setUint32(at, value, true);
  }

  /** A view of what was written, valid until the next write or reset. */
  view(from = 0): Uint8Array {
    return this.#bytes.subarray(from, this.#length);
  }

  /** A copy of what was written. */
  copy(): Uint8Array {
    return this.#bytes.slice(0, this.#length);
  }

  #reserve(more: number): void {
    const needed = this.#length + more;
    if (needed <= this.#bytes.length) return;
    let capacity = this.#bytes.length * 2;
    while (capacity < needed) capacity *= 2;
    const grown = new Uint8Array(capacity);
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
    this.#view = new DataView(grown.buffer);
  }
}

/** Decodes values from bytes. On truncated input it sets `failed` instead of throwing. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #at: number;
  #failed = false;

  constructor(bytes: Uint8Array, at = 0) {
    this.#bytes = bytes;
    this.#at = at;
  }

  /** True once a read has gone past the end of the input or found an invalid value. */
  get failed(): boolean {
    return this.#failed;
  }

  /** Offset of the next byte. */
  get at(): number {
    return this.#at;
  }

  /** The number of bytes that have not been read yet. */
  get left(): number {
    return this.#bytes.length - this.#at;
  }

  /** Marks the input as malformed. Callers use it when they decode an invalid value. */
  fail(): void {
    this.#failed = true;
  }

  u8(): number {
    return this.#take(1) ? (this.#bytes[this.#at - 1] ?? 0) : 0;
  }

  u16(): number {
    return this.#number(2).getUint16(0, true);
  }

  u32(): number {
    return this.#number(4).getUint32(0, true);
  }

  u53(): number {
    const number = this.#number(8);
    const high = number.getUint32(4, true);
    if (high >= 0x200000) {
      this.#failed = true;
      return 0;
    }
    return high * TWO_32 + number.getUint32(0, true);
  }

  i64(): bigint {
    return this.#number(8).getBigInt64(0, true);
  }

  f64(): number {
    return this.#number(8).getFloat64(0, true);
  }

  varint(): number {
    let value = 0;
    let scale = 1;
    for (let count = 0; count < 8; count++) {
      const byte = this.u8();
      value += (byte & 127) * scale;
      if (byte < 128) {
        if (value > Number.MAX_SAFE_INTEGER) break;
        return value;
      }
      scale *= 128;
    }
    this.#failed = true;
    return 0;
  }

  small(): number {
    const zigzag = this.varint();
    return zigzag % 2 === 0 ? zigzag / 2 : (zigzag + 1) / -2;
  }

  /**
   * Returns a view of the next `length` bytes. If too few remain, sets `failed` and returns an
   * empty array.
   */
  raw(length: number): Uint8Array {
    return this.#take(length) ? this.#bytes.subarray(this.#at - length, this.#at) : NO_BYTES;
  }

  /** Reads a varint length and returns a view of that many bytes. */
  blob(): Uint8Array {
    return this.raw(this.varint());
  }

  text(): string {
    return decodeText(this.blob());
  }

  /** Copies the next bytes to `NUMBER`, which is cheaper than a `DataView` for each input. */
  #number(length: number): DataView {
    if (!this.#take(length)) return ZERO;
    const start = this.#at - length;
    for (let at = 0; at < length; at++) NUMBER.setUint8(at, this.#bytes[start + at] ?? 0);
    return NUMBER;
  }

  #take(length: number): boolean {
    if (this.#failed || length > this.#bytes.length - this.#at) {
      this.#failed = true;
      return false;
    }
    this.#at += length;
    return true;
  }
}
