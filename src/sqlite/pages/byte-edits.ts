/**
 * Describes bytes by their difference from earlier ones. An *edit* is a blob of new bytes, and then
 * the start and the length (varints) of a range of the earlier bytes.
 */

import { pause, type Task } from '../../base/disk/task.ts';
import { assert, must } from '../../base/pure/assert.ts';
import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';

/** The earlier bytes are found in blocks of this size. */
const BLOCK_BYTES = 32;
const BYTES_PER_TURN = 262_144;

/** After a miss, the search skips this share of the new bytes so far, which bounds its cost. */
const SKIPPED_SHARE = 1 / 1024;

/** Equal bytes are compared natively, in pieces of this size. */
const COMPARED_BYTES = 1024;

/** The base of a rolling hash, and the weight of the byte that has just left its block. */
const BASE = 0x01_00_01_93;
const LEAVING = Number(BigInt.asIntN(32, BigInt(BASE) ** BigInt(BLOCK_BYTES)));

/** Joining more pieces costs less than passing them through further edits. */
const PIECES_MAX = 1024;

/** Returns the edits that turn `earlier` into `bytes`, in linear time. */
export function* findEdits(earlier: Uint8Array, bytes: Uint8Array, clock: Clock): Task<Uint8Array> {
  const blocks = yield* indexBlocks(earlier, clock);
  const writer = new ByteWriter();
  let written = 0;
  let pausedAt = 0;
  for (let at = 0; at < bytes.length;) {
    const match = findMatch({ earlier, blocks, bytes }, { from: at, written });
    if (match === null) {
      at += BLOCK_BYTES + Math.floor((writer.length + at - written) * SKIPPED_SHARE);
    } else {
      writer.blob(bytes.subarray(written, match.at)).varint(match.start).varint(match.length);
      written = match.at + match.length;
      at = written;
    }
    if (at - pausedAt < BYTES_PER_TURN) continue;
    pausedAt = at;
    yield pause(clock);
  }
  if (written < bytes.length) writer.blob(bytes.subarray(written)).varint(0).varint(0);
  return writer.view();
}

/** Applies many results of `findEdits` in turn, without copying all bytes for each. */
export class EditedBytes {
  #pieces: readonly Uint8Array[];

  constructor(first: Uint8Array) {
    this.#pieces = [first];
  }

  /** `edits` must be intact, and stay unchanged. */
  apply(edits: Uint8Array): void {
    let total = 0;
    const ends = this.#pieces.map(({ length }) => (total += length));
    const pieces: Uint8Array[] = [];
    for (const reader = new ByteReader(edits); reader.left > 0;) {
      const added = reader.blob();
      if (added.length > 0) pieces.push(added);
      let start = reader.varint();
      const end = start + reader.varint();
      assert(!reader.failed, () => 'An edit is incomplete');
      for (let at = firstAbove(ends, start); start < end; at++) {
        const piece = must(this.#pieces[at], () => `An edit reaches byte ${end} of ${total}`);
        const offset = (ends[at] as number) - piece.length;
        const isWhole = start === offset && end >= offset + piece.length;
        pieces.push(isWhole ? piece : piece.subarray(start - offset, end - offset));
        start = offset + piece.length;
      }
    }
    this.#pieces = pieces;
    if (pieces.length > PIECES_MAX) this.#pieces = [this.join()];
  }

  join(): Uint8Array {
    const writer = new ByteWriter(this.#pieces.reduce((sum, { length }) => sum + length, 0));
    for (const piece of this.#pieces) writer.raw(piece);
    return writer.view();
  }
}

interface MatchSearch {
  readonly earlier: Uint8Array;
  /** A hash table with the start of a block of `earlier` in each slot, or -1. */
  readonly blocks: Int32Array;
  readonly bytes: Uint8Array;
}

function* indexBlocks(earlier: Uint8Array, clock: Clock): Task<Int32Array> {
  const blocks = new Int32Array(2 * Math.floor(earlier.length / BLOCK_BYTES) + 1).fill(-1);
  for (let start = 0; start + BLOCK_BYTES <= earlier.length; start += BLOCK_BYTES) {
    const slot = hashAt(earlier, start) % blocks.length;
    // Of equal blocks in a row, the first gives the longest match.
    if (blocks[slot] === -1) blocks[slot] = start;
    if ((start + BLOCK_BYTES) % BYTES_PER_TURN === 0) yield pause(clock);
  }
  return blocks;
}

/** Looks for a block of `earlier` near `from`, and extends it, but not back beyond `written`. */
function findMatch(
  { earlier, blocks, bytes }: MatchSearch,
  { from, written }: { readonly from: number; readonly written: number },
): { readonly at: number; readonly start: number; readonly length: number } | null {
  const end = Math.min(from + BLOCK_BYTES, bytes.length - BLOCK_BYTES);
  if (from >= end) return null;
  let hash = hashAt(bytes, from);
  for (let at = from; at < end; at++) {
    const start = blocks[hash % blocks.length] as number;
    const isLikely = start >= 0 && earlier[start] === bytes[at];
    const length = isLikely ? commonLength(earlier.subarray(start), bytes.subarray(at)) : 0;
    if (length >= BLOCK_BYTES) {
      const backMax = Math.min(start, at - written);
      let back = 0;
      while (back < backMax && earlier[start - back - 1] === bytes[at - back - 1]) back++;
      return { at: at - back, start: start - back, length: length + back };
    }
    const rest = Math.imul(hash, BASE) - Math.imul(bytes[at] as number, LEAVING);
    hash = (rest + (bytes[at + BLOCK_BYTES] as number)) >>> 0;
  }
  return null;
}

function commonLength(a: Uint8Array, b: Uint8Array): number {
  const lengthMax = Math.min(a.length, b.length);
  let length = 0;
  for (let end = COMPARED_BYTES; end <= lengthMax; end += COMPARED_BYTES) {
    if (Buffer.compare(a.subarray(length, end), b.subarray(length, end)) !== 0) break;
    length = end;
  }
  while (length < lengthMax && a[length] === b[length]) length++;
  return length;
}

function hashAt(bytes: Uint8Array, start: number): number {
  let hash = 0;
  for (let at = start; at < start + BLOCK_BYTES; at++)
    hash = (Math.imul(hash, BASE) + (bytes[at] as number)) | 0;
  return hash >>> 0;
}

function firstAbove(ascending: readonly number[], value: number): number {
  let low = 0;
  let high = ascending.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((ascending[middle] as number) > value) high = middle;
    else low = middle + 1;
  }
  return low;
}
