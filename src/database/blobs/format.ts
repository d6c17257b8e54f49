/**
 * A *blob* is an append-only file with contents of one file of a volume. No byte of its content
 * changes, so a reference to a beginning of a blob stays valid. Nothing here does I/O.
 *
 *     512 B  header     u32 magic, u32 version, u32 confirmed length, u32 CRC-32 of those
 *     chunks            each: 64 KiB of content, then its u32 CRC-32
 *     tail              less than 64 KiB of content, whose CRC-32 is in the reference
 *
 * Each checksum is seeded with its place, so the bytes of another blob or chunk do not pass.
 */

import { checksum } from '../../base/disk/crc.ts';
import { SECTOR_BYTES } from '../../base/disk/disk.ts';
import { assert } from '../../base/pure/assert.ts';
import { ByteReader, ByteWriter, encodeText } from '../../base/pure/bytes.ts';

/** The random token of a term, and a number: 16 and 10 hexadecimal digits around a hyphen. */
export type BlobId = string;

/** Names the first `length` bytes of a blob's content. `sum` is the checksum of their tail. */
export interface BlobRef {
  readonly id: BlobId;
  readonly length: number;
  readonly sum: number;
}

/** A part of a blob's content. `to` is the first position after it. */
export interface BlobSpan {
  readonly from: number;
  readonly to: number;
}

/** What one transaction appends to a blob: the stored form of the content from `from` on. */
export interface BlobPiece {
  readonly ref: BlobRef;
  readonly from: number;
  readonly stored: Uint8Array;
}

/** A blob is deleted only as a whole, and a witness keeps whole blobs. */
export const BLOB_BYTES_MAX = 16_777_216;

/** A read checks whole chunks. */
export const BLOB_CHUNK_BYTES = 65_536;

/** The used part of the header's sector. */
export const BLOB_HEADER_BYTES = 16;

const SUM_BYTES = 4;
const MAGIC = 0x42_4c_42_51;
const VERSION = 1;

/** Returns the reference to a new blob, which has no content yet. */
export function emptyBlob(id: BlobId): BlobRef {
  return blobBefore(id, 0);
}

/** Returns the reference to the content before the chunk that begins at `length`. */
export function blobBefore(id: BlobId, length: number): BlobRef {
  assert(length === chunkStartOf(length), () => `No chunk begins at ${length}`);
  return { id, length, sum: seedOf(id, length) };
}

/** Returns the id of a term's blob. */
export function blobIdOf(token: string, number: number): BlobId {
  return `${token}-${number.toString(16).padStart(10, '0')}`;
}

/** Whether a text is a `BlobId`, and so safe in a path. */
export function isBlobId(text: string): boolean {
  return /^[0-9a-f]{16}-[0-9a-f]{10}$/.test(text);
}

/** Returns where the file has the content's byte at `position`. */
export function storedAt(position: number): number {
  return SECTOR_BYTES + position + SUM_BYTES * Math.floor(position / BLOB_CHUNK_BYTES);
}

/** Returns the length of a span in the file. */
export function storedBytesOf({ from, to }: BlobSpan): number {
  return storedAt(to) - storedAt(from);
}

/** Returns the piece that appends `contents` to a blob. */
export function pieceAfter(before: BlobRef, contents: readonly Uint8Array[]): BlobPiece {
  const { id, length: from } = before;
  const to = contents.reduce((end, { length }) => end + length, from);
  assert(to <= BLOB_BYTES_MAX, () => `The blob ${id} would have ${to} bytes`);
  const stored = Buffer.allocUnsafe(storedBytesOf({ from, to }));
  let { length, sum } = before;
  let at = 0;
  for (const content of contents) {
    for (let start = 0; start < content.length;) {
      const part = content.subarray(start, start + BLOB_CHUNK_BYTES - (length % BLOB_CHUNK_BYTES));
      stored.set(part, at);
      sum = checksum(part, sum);
      start += part.length;
      length += part.length;
      at += part.length;
      if (length % BLOB_CHUNK_BYTES > 0) continue;
      at = stored.writeUInt32LE(sum, at);
      sum = seedOf(id, length);
    }
  }
  return { ref: { id, length, sum }, from, stored };
}

/** Returns the chunks of a reference that overlap a span. The last may be the tail. */
export function chunksAround({ length }: BlobRef, span: BlobSpan): BlobSpan[] {
  assert(span.to <= length, () => `A blob of ${length} bytes has none up to ${span.to}`);
  const chunks: BlobSpan[] = [];
  for (let from = chunkStartOf(span.from); from < span.to; from += BLOB_CHUNK_BYTES)
    chunks.push({ from, to: Math.min(length, from + BLOB_CHUNK_BYTES) });
  return chunks;
}

/** Returns the beginning of the chunk that has the byte at `position`. */
export function chunkStartOf(position: number): number {
  return position - (position % BLOB_CHUNK_BYTES);
}

/** Whether `stored` is the stored form of one of `chunksAround`. */
export function isIntactChunk(ref: BlobRef, chunk: BlobSpan, stored: Uint8Array): boolean {
  if (stored.length !== storedBytesOf(chunk)) return false;
  const length = chunk.to - chunk.from;
  const expected = length < BLOB_CHUNK_BYTES ? ref.sum : new ByteReader(stored, length).u32();
  return checksum(stored.subarray(0, length), seedOf(ref.id, chunk.from)) === expected;
}

/** Returns a header which says that the content up to `length` was durable before the header. */
export function encodeBlobHeader({ id, length }: Pick<BlobRef, 'id' | 'length'>): Uint8Array {
  const header = new ByteWriter(BLOB_HEADER_BYTES).u32(MAGIC).u32(VERSION).u32(length);
  return header.u32(checksum(header.view(), seedOf(id, -1))).view();
}

/** Returns the length in a header. A missing or damaged header confirms nothing. */
export function confirmedLengthIn(id: BlobId, header: Uint8Array): number {
  const length = new ByteReader(header, 8).u32();
  return Buffer.compare(header, encodeBlobHeader({ id, length })) === 0 ? length : 0;
}

function seedOf(id: BlobId, position: number): number {
  return checksum(encodeText(`${id}@${position}`));
}
