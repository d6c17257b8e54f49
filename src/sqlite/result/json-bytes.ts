/**
 * Writes JSON to a growing buffer exactly as Go's encoding/json does for rqlite: `<`, `>`, `&`,
 * U+2028 and U+2029 are escaped, and floats use the shortest form that round-trips.
 */

import { encodeText, LOOP_BYTES_MAX } from '../../base/pure/bytes.ts';

/**
 * The size of a slab, a buffer that many small results share. Allocating a buffer for each small
 * result would take longer than writing the result.
 */
const SLAB_BYTES = 65_536;

/** Classifies each byte of a string: 0 is copied as is, 1 needs an escape, 2 is not ASCII. */
const KIND = new Uint8Array(256).fill(1, 0, 32).fill(2, 128);
for (const character of '"\\<>&') KIND[character.charCodeAt(0)] = 1;

/** Maps a character code to the letter of its short JSON escape (`n` for a newline), or to 0. */
const SHORT_ESCAPE = new Uint8Array(128);
for (const [character, letter] of ['""', '\\\\', '\bb', '\ff', '\nn', '\rr', '\tt'])
  SHORT_ESCAPE[(character ?? '').charCodeAt(0)] = (letter ?? '').charCodeAt(0);

/** The length of the longest escape for one byte, such as `\u003c`. */
const ESCAPE_BYTES = 6;
const HEX = encodeText('0123456789abcdef');
const BASE64 = encodeText('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/');
/** Character codes of JSON punctuation, for `JsonBytes.mark`. */
export const MARK = {
  quote: 0x22,
  comma: 0x2c,
  openArray: 0x5b,
  closeArray: 0x5d,
  openObject: 0x7b,
  closeObject: 0x7d,
} as const;
const PADDING = 0x3d;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const ZERO = 0x30;

/**
 * An empty buffer that is assigned to `slab` while a `JsonBytes` instance is writing to the shared
 * buffer. A second instance then finds no room in `slab`, and allocates its own buffer.
 */
const TAKEN = new Uint8Array(0);

/** The buffer that small results share. */
let slab = new Uint8Array(SLAB_BYTES);
/** The number of bytes at the start of `slab` that hold finished results. */
let slabUsed = 0;

/** A buffer that JSON is appended to. */
export class JsonBytes {
  #bytes: Uint8Array<ArrayBuffer>;
  #start: number;
  #end: number;

  constructor() {
    this.#bytes = slab;
    this.#start = slabUsed;
    this.#end = slabUsed;
    slab = TAKEN;
    slabUsed = 0;
  }

  /** The number of bytes written. */
  get length(): number {
    return this.#end - this.#start;
  }

  /** Truncates the output to `length` bytes. */
  cut(length: number): void {
    this.#end = this.#start + length;
  }

  /** Returns the output. Nothing may be appended afterwards. */
  finish(): Uint8Array {
    const bytes = this.#bytes.subarray(this.#start, this.#end);
    if (this.#bytes.length === SLAB_BYTES) {
      slab = this.#bytes;
      slabUsed = this.#end;
    }
    return bytes;
  }

  /** Appends bytes that are already encoded as JSON. */
  raw(from: Uint8Array): void {
    this.#reserve(from.length);
    this.#bytes.set(from, this.#end);
    this.#end += from.length;
  }

  /** Appends the ASCII character with this code. */
  mark(code: number): void {
    this.#reserve(1);
    this.#bytes[this.#end++] = code;
  }

  /** Appends JSON text that contains only ASCII characters. */
  ascii(text: string): void {
    const { length } = text;
    this.#reserve(length);
    const bytes = this.#bytes;
    const end = this.#end;
    for (let at = 0; at < length; at++) bytes[end + at] = text.charCodeAt(at);
    this.#end = end + length;
  }

  /** Appends a safe integer. */
  integer(value: number): void {
    // The fast loop below handles only non-negative 32-bit integers.
    if (value !== (value | 0) || value < 0) {
      this.ascii(String(value));
      return;
    }
    const digits = digitsOf(value);
    this.#reserve(digits);
    const bytes = this.#bytes;
    const start = this.#end;
    let rest = value;
    for (let at = start + digits - 1; at >= start; at--) {
      const tenth = (rest / 10) | 0;
      bytes[at] = ZERO + (rest - tenth * 10);
      rest = tenth;
    }
    this.#end = start + digits;
  }

  /**
   * Appends a finite REAL as Go would format it. JavaScript's `String()` gives the same text,
   * except that it drops the sign of negative zero.
   */
  real(value: number): void {
    this.ascii(value === 0 && Object.is(value, -0) ? '-0' : String(value));
  }

  /** Appends a quoted and escaped string. */
  string(text: string): void {
    const bytes = encodeText(text);
    this.text(bytes, 0, bytes.length);
  }

  /** Appends `length` bytes of UTF-8 as a string. Each invalid byte becomes an escaped U+FFFD. */
  text(from: Uint8Array, start: number, length: number): void {
    const last = start + length;
    this.#reserve(length + 2);
    this.#bytes[this.#end++] = QUOTE;
    let at = start;
    for (;;) {
      const bytes = this.#bytes;
      let end = this.#end;
      for (; at < last; at++) {
        const byte = from[at] ?? 0;
        if (KIND[byte] !== 0) break;
        bytes[end++] = byte;
      }
      this.#end = end;
      if (at === last) break;
      this.#reserve(last - at + ESCAPE_BYTES);
      at += this.#special(from, at, last);
    }
    this.#bytes[this.#end++] = QUOTE;
  }

  /** Appends bytes as an array of integers. */
  byteArray(from: Uint8Array, start: number, length: number): void {
    this.mark(MARK.openArray);
    for (let at = 0; at < length; at++) {
      if (at > 0) this.mark(MARK.comma);
      this.integer(from[start + at] ?? 0);
    }
    this.mark(MARK.closeArray);
  }

  /** Appends bytes as a quoted base64 string with padding. */
  base64(from: Uint8Array, start: number, length: number): void {
    this.#reserve(Math.ceil(length / 3) * 4 + 2);
    const bytes = this.#bytes;
    let end = this.#end;
    bytes[end++] = QUOTE;
    for (let at = 0; at < length; at += 3) {
      const second = at + 1 < length ? (from[start + at + 1] ?? 0) : 0;
      const third = at + 2 < length ? (from[start + at + 2] ?? 0) : 0;
      const triple = ((from[start + at] ?? 0) << 16) | (second << 8) | third;
      bytes[end] = BASE64[triple >>> 18] ?? 0;
      bytes[end + 1] = BASE64[(triple >>> 12) & 63] ?? 0;
      bytes[end + 2] = BASE64[(triple >>> 6) & 63] ?? 0;
      bytes[end + 3] = BASE64[triple & 63] ?? 0;
      end += 4;
    }
    if (length % 3 > 0) bytes[end - 1] = PADDING;
    if (length % 3 === 1) bytes[end - 2] = PADDING;
    bytes[end++] = QUOTE;
    this.#end = end;
  }

  /** Appends bytes as a quoted base64 string without padding. */
  unpaddedBase64(from: Uint8Array, start: number, length: number): void {
    this.base64(from, start, length);
    this.#end -= (3 - (length % 3)) % 3;
    this.#bytes[this.#end - 1] = QUOTE;
  }

  #copy(from: Uint8Array, first: number, last: number): void {
    const bytes = this.#bytes;
    const end = this.#end;
    const length = last - first;
    if (length > LOOP_BYTES_MAX) bytes.set(from.subarray(first, last), end);
    else for (let at = 0; at < length; at++) bytes[end + at] = from[first + at] ?? 0;
    this.#end = end + length;
  }

  /** Appends one escaped or non-ASCII character. Returns the number of input bytes consumed. */
  #special(from: Uint8Array, at: number, last: number): number {
    const byte = from[at] ?? 0;
    if (KIND[byte] === 1) {
      this.#escape(byte);
      return 1;
    }
    const size = sequenceLength(from, at, last);
    if (size === 0) {
      this.ascii('\\ufffd');
      return 1;
    }
    const third = byte === 0xe2 && from[at + 1] === 0x80 ? from[at + 2] : 0;
    if (third === 0xa8 || third === 0xa9) this.ascii(third === 0xa8 ? '\\u2028' : '\\u2029');
    else this.#copy(from, at, at + size);
    return size;
  }

  #escape(byte: number): void {
    const bytes = this.#bytes;
    const letter = SHORT_ESCAPE[byte] ?? 0;
    bytes[this.#end++] = BACKSLASH;
    if (letter !== 0) {
      bytes[this.#end++] = letter;
      return;
    }
    bytes[this.#end++] = 0x75;
    bytes[this.#end++] = ZERO;
    bytes[this.#end++] = ZERO;
    bytes[this.#end++] = HEX[byte >> 4] ?? 0;
    bytes[this.#end++] = HEX[byte & 15] ?? 0;
  }

  #reserve(more: number): void {
    if (this.#end + more > this.#bytes.length) this.#grow(more);
  }

  #grow(more: number): void {
    const { length } = this;
    const needed = length + more;
    // A small result moves to a new shared buffer. A large one gets a buffer of its own.
    const capacity = needed <= SLAB_BYTES / 2 ? SLAB_BYTES : Math.max(needed, length * 2);
    const grown = new Uint8Array(capacity);
    grown.set(this.#bytes.subarray(this.#start, this.#end));
    // No other result uses a buffer of this size. Free it now, since it can be large.
    if (this.#bytes.length > SLAB_BYTES) this.#bytes.buffer.transfer(0);
    this.#bytes = grown;
    this.#start = 0;
    this.#end = length;
  }
}

/** Whether the `length` bytes at `start` are well-formed UTF-8. */
export function isUtf8(from: Uint8Array, start: number, length: number): boolean {
  const last = start + length;
  for (let at = start; at < last;) {
    const size = (from[at] ?? 0) < 0x80 ? 1 : sequenceLength(from, at, last);
    if (size === 0) return false;
    at += size;
  }
  return true;
}

function digitsOf(value: number): number {
  let digits = 1;
  for (let limit = 10; value >= limit; limit *= 10) digits++;
  return digits;
}

/** Length of the UTF-8 sequence at `at`, 0 when it is malformed; see RFC 3629, section 4. */
function sequenceLength(from: Uint8Array, at: number, last: number): number {
  const lead = from[at] ?? 0;
  const size = lead < 0xc2 ? 0 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : lead < 0xf5 ? 4 : 0;
  if (at + size > last) return 0;
  const second = from[at + 1] ?? 0;
  const isSecond =
    lead === 0xe0
      ? second >= 0xa0 && second < 0xc0
      : lead === 0xed
        ? second >= 0x80 && second < 0xa0
        : lead === 0xf0
          ? second >= 0x90 && second < 0xc0
          : lead === 0xf4
            ? second >= 0x80 && second < 0x90
            : second >= 0x80 && second < 0xc0;
  if (!isSecond) return 0;
  for (let part = 2; part < size; part++) if (((from[at + part] ?? 0) & 0xc0) !== 0x80) return 0;
  return size;
}
