/**
 * Describes bytes by their difference from earlier ones. An *edit* is a blob of new bytes, and then
 * the start and the length (varints) of a range of the earlier bytes.
 */

import { pause, type Task } from '../../base/disk/task.ts';
import { assert, must } from '../../base/pure/assert.ts';
import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';

/** The earlier bytes are found in blocks of this size, so an edit may repeat about as many. */
const BLOCK_BYTES = 32;
const BYTES_PER_TURN = 262_144;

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
  for (let at = 0; at < bytes.length;) {
    const until = at + BYTES_PER_TURN;
    let match = findMatch({ earlier, blocks, bytes }, { from: at, until });
    while (match !== null) {
      writer.blob(bytes.subarray(written, match.at)).varint(match.start).varint(match.length);
      written = match.at + match.length;
      match = findMatch({ earlier, blocks, bytes }, { from: written, until });
    }
    at = Math.max(written, until);
    if (at < bytes.length) yield pause(clock);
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

/** Finds the first place in a range at which `bytes` has a block of `earlier`, and extends it. */
function findMatch(
  { earlier, blocks, bytes }: MatchSearch,
  { from, until }: { readonly from: number; readonly until: number },
): { readonly at: number; readonly start: number; readonly length: number } | null {
  const end = Math.min(until, bytes.length - BLOCK_BYTES);
  if (from >= end) return null;
  let hash = hashAt(bytes, from);
  for (let at = from; at < end; at++) {
    const start = blocks[hash % blocks.length] as number;
    const lengthMax = start < 0 ? 0 : Math.min(earlier.length - start, bytes.length - at);
    let length = 0;
    while (length < lengthMax && earlier[start + length] === bytes[at + length]) length++;
    if (length >= BLOCK_BYTES) return { at, start, length };
    const rest = Math.imul(hash, BASE) - Math.imul(bytes[at] as number, LEAVING);
    hash = (rest + (bytes[at + BLOCK_BYTES] as number)) >>> 0;
  }
  return null;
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
