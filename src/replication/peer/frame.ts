import { crc32 } from 'node:zlib';

import type { ByteWriter } from '../../base/pure/bytes.ts';
import type { GroupId } from '../../base/pure/ids.ts';

/*
 * A frame is a header of 16 bytes and a payload, all integers little endian:
 *
 *   0  crc32    checksum of the rest of the header and the payload
 *   4  length   size of the payload in bytes
 *   8  kind     the payload type
 *   9  flags    boolean fields of the payload
 *   10 fold     header checksum: the XOR of length, kind, flags and group. With it, the receiver
 *               can detect a damaged length without waiting for the payload.
 *   12 group    the id of the replication group that the frame is for, or 0 if there is none
 *
 * codec.ts encodes the payloads.
 */

/** Size of a frame header. */
export const FRAME_HEADER_BYTES = 16;

/** XORed into the header checksum, so that a header of only zeros is invalid. */
const FOLD_SALT = 0x5153;

/** A received frame. Its payload is a view of memory that is never overwritten. */
export interface Frame {
  readonly kind: number;
  readonly flags: number;
  readonly group: GroupId;
  readonly payload: Uint8Array;
}

/** Reserves space for a frame header and returns its offset, to be passed to `endFrame`. */
export function beginFrame(writer: ByteWriter): number {
  const at = writer.length;
  writer.u32(0).u32(0).u32(0).u32(0);
  return at;
}

/** Fills in the header at offset `at` after the payload, except for its `tail`, was written. */
export function endFrame(
  writer: ByteWriter,
  at: number,
  head: Pick<Frame, 'kind' | 'flags' | 'group'> & { readonly tail?: Uint8Array },
): void {
  const { tail } = head;
  const length = writer.length - at - FRAME_HEADER_BYTES + (tail?.length ?? 0);
  const kindAndFlags = head.kind | (head.flags << 8);
  const check = fold(length, kindAndFlags, head.group);
  writer.patchU32(at + 4, length);
  writer.patchU32(at + 8, (kindAndFlags | (check << 16)) >>> 0);
  writer.patchU32(at + 12, head.group);
  const sum = crc32(writer.view(at + 4));
  writer.patchU32(at, tail === undefined ? sum : crc32(tail, sum));
}

/** Splits a byte stream into frames, regardless of chunk boundaries. Never throws. */
export class FrameReader {
  #frameBytesMax: number;
  /** Buffers a partially received header. */
  readonly #head = new Uint8Array(FRAME_HEADER_BYTES);
  /**
   * Buffers a partially received frame. Each frame gets a new buffer, because receivers may keep
   * references to the payload.
   */
  #whole: Uint8Array | null = null;
  #have = 0;

  constructor(frameBytesMax: number) {
    this.#frameBytesMax = frameBytesMax;
  }

  /** How many of the next bytes belong to a frame that has begun. `push` copies those. */
  get copiedBytes(): number {
    return this.#whole === null ? 0 : this.#whole.length - this.#have;
  }

  /** Changes the maximum frame size. Called after the handshake. */
  allow(frameBytesMax: number): void {
    this.#frameBytesMax = frameBytesMax;
  }

  /**
   * Adds the received bytes in `chunk`, and calls `onFrame` for each complete frame, in order.
   * Stops early if `onFrame` returns false. Returns an error message, or null on success. After an
   * error, the stream is unusable.
   */
  push(chunk: Uint8Array, onFrame: (frame: Frame) => boolean): string | null {
    let at = 0;
    if (this.#have > 0) {
      at = this.#complete(chunk);
      if (at < 0) return this.#damage(this.#head, 0);
      if (this.#whole === null || this.#have < this.#whole.length) return null;
      const whole = this.#whole;
      this.#whole = null;
      this.#have = 0;
      if (!intact(whole)) return 'a frame does not match its checksum';
      if (!onFrame(frameOf(whole))) return null;
    }
    while (chunk.length - at >= FRAME_HEADER_BYTES) {
      const damage = this.#damage(chunk, at);
      if (damage !== null) return damage;
      const end = at + FRAME_HEADER_BYTES + readU32(chunk, at + 4);
      if (end > chunk.length) break;
      const whole = chunk.subarray(at, end);
      if (!intact(whole)) return 'a frame does not match its checksum';
      at = end;
      if (!onFrame(frameOf(whole))) return null;
    }
    if (at < chunk.length) this.#keep(chunk, at);
    return null;
  }

  /**
   * Appends bytes from `chunk` to the partially received frame. Returns the number of bytes
   * consumed, or -1 if the frame's header is invalid.
   */
  #complete(chunk: Uint8Array): number {
    let at = 0;
    if (this.#whole === null) {
      at = Math.min(FRAME_HEADER_BYTES - this.#have, chunk.length);
      this.#head.set(chunk.subarray(0, at), this.#have);
      this.#have += at;
      if (this.#have < FRAME_HEADER_BYTES) return at;
      if (this.#damage(this.#head, 0) !== null) return -1;
      this.#whole = allocate(FRAME_HEADER_BYTES + readU32(this.#head, 4));
      this.#whole.set(this.#head);
    }
    const take = Math.min(this.#whole.length - this.#have, chunk.length - at);
    this.#whole.set(chunk.subarray(at, at + take), this.#have);
    this.#have += take;
    return at + take;
  }

  #keep(chunk: Uint8Array, at: number): void {
    const left = chunk.length - at;
    if (left >= FRAME_HEADER_BYTES) {
      this.#whole = allocate(FRAME_HEADER_BYTES + readU32(chunk, at + 4));
    }
    (this.#whole ?? this.#head).set(chunk.subarray(at));
    this.#have = left;
  }

  #damage(bytes: Uint8Array, at: number): string | null {
    const length = readU32(bytes, at + 4);
    const kindAndFlags = readU16(bytes, at + 8);
    if (readU16(bytes, at + 10) !== fold(length, kindAndFlags, readU32(bytes, at + 12))) {
      return 'a frame header is damaged';
    }
    if (length > this.#frameBytesMax) {
      return `a frame of ${length} bytes is over the limit of ${this.#frameBytesMax}`;
    }
    return null;
  }
}

function fold(length: number, kindAndFlags: number, group: GroupId): number {
  const mixed = length ^ (length >>> 16) ^ kindAndFlags ^ group ^ (group >>> 16);
  return (mixed ^ FOLD_SALT) & 0xffff;
}

function intact(whole: Uint8Array): boolean {
  return readU32(whole, 0) === crc32(whole.subarray(4));
}

function frameOf(whole: Uint8Array): Frame {
  return {
    kind: whole[8] ?? 0,
    flags: whole[9] ?? 0,
    group: readU32(whole, 12),
    payload: whole.subarray(FRAME_HEADER_BYTES),
  };
}

/** Allocates uninitialized memory. The caller must write every byte before reading it. */
function allocate(length: number): Uint8Array {
  const { buffer } = Buffer.allocUnsafeSlow(length);
  return new Uint8Array(buffer, 0, length);
}

function readU16(bytes: Uint8Array, at: number): number {
  return (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8);
}

function readU32(bytes: Uint8Array, at: number): number {
  return (readU16(bytes, at) | (readU16(bytes, at + 2) << 16)) >>> 0;
}
