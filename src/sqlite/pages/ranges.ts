/**
 * The difference between two contents of a page: the ranges of bytes that changed.
 *
 *     ranges = range* 0
 *     range  = length gap bytes
 *
 * `length` is the number of changed bytes, at least 1. `gap` is the number of unchanged bytes since
 * the previous range or the start of the page. Both are varints: seven bits per byte, lowest bits
 * first, with the high bit set if another byte follows.
 *
 * Ranges contain the new bytes, so applying them twice has the same effect as applying them once.
 */

import { PAGE_BYTES } from './base-file.ts';

/**
 * An upper bound on the encoded size of one page's changes. The worst case is a page in which all
 * bytes changed, plus a few bytes of headers.
 */
const ADDED_BYTES_MAX = PAGE_BYTES + 64;

/**
 * Two changed ranges are merged if fewer than this many unchanged bytes lie between them. Storing
 * those few bytes takes about as much space as the header of a second range would.
 */
const GAP_MIN = 4;

const WORD_BYTES = 8;
const PAGE_WORDS = PAGE_BYTES / WORD_BYTES;

/** Ranges of up to this many bytes are copied in a loop. For longer ones, a call is faster. */
const LOOP_BYTES_MAX = 48;

/** A range of this length continues up to the next unchanged word. Smaller gaps save little. */
const LONG_RANGE_BYTES = 256;

/**
 * Compares two pages and encodes the byte ranges in which they differ. Both pages must be in the
 * memory that was passed to the constructor.
 */
export class RangeWriter {
  /** Bytes written so far. */
  length = 0;
  readonly #memory: Buffer;
  readonly #words: BigInt64Array;
  /** The encoded bytes. A Uint8Array is used because its `slice` copies, unlike a Buffer's. */
  #output = new Uint8Array(2 * ADDED_BYTES_MAX);
  /** Offset in memory of the page being encoded. */
  #page = 0;
  /** Offset within the page at which the last encoded range ended. */
  #written = 0;

  constructor(memory: SharedArrayBuffer) {
    this.#memory = Buffer.from(memory, 0, memory.byteLength);
    this.#words = new BigInt64Array(memory, 0, memory.byteLength / 8);
  }

  /** Returns a copy of everything written since the last call. */
  take(): Uint8Array<ArrayBuffer> {
    const bytes = this.#output.slice(0, this.length);
    this.length = 0;
    return bytes;
  }

  integer(value: number): void {
    let rest = value;
    while (rest >= 128) {
      this.#output[this.length++] = (rest & 127) | 128;
      rest >>>= 7;
    }
    this.#output[this.length++] = rest;
  }

  /** Grows the output buffer, if needed, to hold one more page and its headers. */
  reserve(): void {
    if (this.length + ADDED_BYTES_MAX <= this.#output.length) return;
    const grown = new Uint8Array(2 * this.#output.length);
    grown.set(this.#output);
    this.#output = grown;
  }

  /**
   * Encodes the byte ranges in which page `after` differs from page `before`. Both arguments are
   * page indexes in the shared memory. Call `reserve` first. Returns false if the pages are equal.
   */
  difference(before: number, after: number): boolean {
    const memory = this.#memory;
    const words = this.#words;
    const old = before * PAGE_BYTES;
    const now = after * PAGE_BYTES;
    const oldWords = before * PAGE_WORDS;
    const nowWords = after * PAGE_WORDS;
    this.#page = now;
    this.#written = 0;
    let start = -1;
    let end = 0;
    for (let word = 0; word < PAGE_WORDS; word++) {
      if (words[oldWords + word] === words[nowWords + word]) continue;
      let first = word * WORD_BYTES;
      while (memory[old + first] === memory[now + first]) first++;
      if (start === -1) start = first;
      else if (first - end >= GAP_MIN) {
        this.#range(start, end);
        start = first;
      }
      if (first - start >= LONG_RANGE_BYTES) {
        while (word < PAGE_WORDS && words[oldWords + word] !== words[nowWords + word]) word++;
        word--;
      }
      let last = (word + 1) * WORD_BYTES - 1;
      while (memory[old + last] === memory[now + last]) last--;
      end = last + 1;
    }
    if (start !== -1) this.#range(start, end);
    this.#output[this.length++] = 0;
    return start !== -1;
  }

  #range(start: number, end: number): void {
    this.integer(end - start);
    this.integer(start - this.#written);
    this.#written = end;
    const memory = this.#memory;
    const output = this.#output;
    const from = this.#page + start;
    const to = this.#page + end;
    if (end - start > LOOP_BYTES_MAX) {
      memory.copy(output, this.length, from, to);
      this.length += end - start;
    } else for (let at = from; at < to; at++) output[this.length++] = memory[at] ?? 0;
  }
}

/**
 * Validates the encoded changes of one page, which start at offset `at` of `bytes`. Returns the
 * offset at which they end, or -1 if they are truncated or would write past the end of the page.
 */
export function endOfRanges(bytes: Uint8Array, at: number): number {
  let next = at;
  let written = 0;
  while (next < bytes.length) {
    // A truncated range moves `next` past the end of `bytes`, so the function returns -1.
    let length = bytes[next++] ?? 0;
    if (length === 0) return next;
    if (length >= 128) length += ((bytes[next++] ?? 0) - 1) * 128;
    let gap = bytes[next++] ?? 0;
    if (gap >= 128) gap += ((bytes[next++] ?? 0) - 1) * 128;
    written += gap + length;
    if (length <= 0 || written > PAGE_BYTES) return -1;
    next += length;
  }
  return -1;
}

/**
 * Applies encoded changes to the page at offset `page` of `memory`. The changes start at offset
 * `at` of `bytes`, and must already be validated. Returns the offset in `bytes` at which they end.
 */
export function applyRanges(bytes: Uint8Array, at: number, memory: Buffer, page: number): number {
  let next = at;
  let to = page;
  for (;;) {
    let length = bytes[next++] ?? 0;
    if (length === 0) return next;
    if (length >= 128) length += ((bytes[next++] ?? 0) - 1) * 128;
    let gap = bytes[next++] ?? 0;
    if (gap >= 128) gap += ((bytes[next++] ?? 0) - 1) * 128;
    to += gap;
    // `Uint8Array.set` would copy unaligned data into shared memory byte by byte.
    if (length > LOOP_BYTES_MAX) memory.copy.call(bytes, memory, to, next, next + length);
    else for (let i = 0; i < length; i++) memory[to + i] = bytes[next + i] ?? 0;
    next += length;
    to += length;
  }
}
