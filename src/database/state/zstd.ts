/** The compression of log entries and of history: single zstd frames (RFC 8878). */

// Not imported by name, so that an older Node gets as far as `checkNodeVersion`.
import zlib from 'node:zlib';

import type { ByteWriter } from '../../base/pure/bytes.ts';

/** The fastest regular level, because a client waits meanwhile. */
const LEVEL = { params: { [zlib.constants.ZSTD_c_compressionLevel]: 1 } };

/** The number of bytes that `looksRandom` examines. */
const SAMPLES = 2048;

/** Multiples of this, modulo 1, are spread evenly and follow no period of the data. */
const GOLDEN_RATIO = 0.618_033_988_75;

/** Two random bytes are equal once in 256 times, and those of base64 once in 64 times. */
const EQUAL_SHARE_MAX = 1 / 180;

const MAGIC = 0xfd2f_b528;
const DESCRIPTOR_AT = 4;
const SINGLE_SEGMENT = 0x20;

/** The top two bits of the descriptor say how many bytes hold the size of the content. */
const SIZE_FIELD = { mask: 0xc0, two: 0x40, four: 0x80 } as const;

/** The largest block of a frame, and the window descriptor for that size. */
const BLOCK_BYTES_MAX = 131_072;
const WINDOW_OF_BLOCK = 7 << 3;
const BLOCK_HEAD_BYTES = 3;
const FRAME_HEAD_BYTES = 10;

const counts = new Uint16Array(256);

/** Returns `bytes` as a compressed frame. */
export function compress(bytes: Uint8Array): Uint8Array {
  return zlib.zstdCompressSync(bytes, LEVEL);
}

/** Returns the content of a frame. @throws if it is malformed, or has more than `bytesMax` */
export function decompress(frame: Uint8Array, bytesMax: number): Uint8Array {
  // With one chunk for all of the content, zstd needs no window, and Node joins no chunks.
  const chunkSize = Math.min(expectedBytes(frame), bytesMax) + zlib.constants.Z_MIN_CHUNK;
  return zlib.zstdDecompressSync(frame, { chunkSize, maxOutputLength: bytesMax });
}

/**
 * Whether all byte values are about equally frequent, as in compressed or encrypted data. It takes
 * a few microseconds at any size, and does not notice random data that repeats.
 */
export function looksRandom(bytes: Uint8Array): boolean {
  if (bytes.length < 2 * SAMPLES) return false;
  counts.fill(0);
  let equalPairs = 0;
  let place = 0;
  for (let sample = 0; sample < SAMPLES; sample++) {
    const byte = bytes[Math.floor(place * bytes.length)] ?? 0;
    const earlier = counts[byte] ?? 0;
    equalPairs += earlier;
    counts[byte] = earlier + 1;
    place += GOLDEN_RATIO;
    if (place >= 1) place--;
  }
  return equalPairs < (EQUAL_SHARE_MAX * SAMPLES * SAMPLES) / 2;
}

/** Returns the size of the frame that `writeUncompressed` makes of `bytes`. */
export function uncompressedFrameBytes({ length }: Uint8Array): number {
  return FRAME_HEAD_BYTES + BLOCK_HEAD_BYTES * Math.ceil(length / BLOCK_BYTES_MAX) + length;
}

/** Writes a frame of raw blocks, which Node has no call for. `bytes` must not be empty. */
export function writeUncompressed(writer: ByteWriter, bytes: Uint8Array): void {
  writer.u32(MAGIC).u8(SIZE_FIELD.four).u8(WINDOW_OF_BLOCK).u32(bytes.length);
  for (let at = 0; at < bytes.length; at += BLOCK_BYTES_MAX) {
    const block = bytes.subarray(at, at + BLOCK_BYTES_MAX);
    const isLast = at + block.length === bytes.length;
    const head = (block.length << 3) | Number(isLast);
    writer.u16(head & 0xffff).u8(head >>> 16);
    writer.raw(block);
  }
}

/** Returns the size that a frame states, or a guess. A wrong number only costs time. */
function expectedBytes(frame: Uint8Array): number {
  const view = new DataView(frame.buffer, frame.byteOffset, frame.length);
  const descriptor = view.getUint8(DESCRIPTOR_AT);
  const sizeAt = DESCRIPTOR_AT + (descriptor & SINGLE_SEGMENT ? 1 : 2);
  const field = descriptor & SIZE_FIELD.mask;
  if (field === SIZE_FIELD.two) return 256 + view.getUint16(sizeAt, true);
  return field === SIZE_FIELD.four ? view.getUint32(sizeAt, true) : zlib.constants.Z_DEFAULT_CHUNK;
}
