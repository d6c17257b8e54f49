/**
 * The objects `blob/ARCHIVE-ID-FROM-TO`, each with one range of a blob. Sealed, they have:
 *
 *     u8      0 if the content follows as it is, 1 if in zstd
 *     varint  number of holes, each: varint from, varint to
 *     content
 */

import zlib from 'node:zlib';

import { ByteReader, ByteWriter } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import { BLOB_BYTES_MAX, type BlobSpan, isBlobId } from '../../../database/blobs/format.ts';
import { looksRandom } from '../../../database/state/zstd.ts';
import type { OnObjectSize } from '../../objects/object-store.ts';
import type { EncryptedStore } from '../encrypted-store.ts';
import type { Output } from '../objects.ts';
import { type BlobRange, BlobRanges, RANGE_BYTES_MAX } from './ranges.ts';

/** The bytes of a range. A *hole* lies in one chunk that no node had intact, and has zeros. */
export interface RangeContent {
  readonly bytes: Uint8Array;
  readonly holes: readonly BlobSpan[];
}

const NAME = /^blob\/\w+-(\w+-\w+)-(\d+)-(\d+)$/;

/** An archive that has begun anew in the same place cannot unseal the earlier objects. */
const ARCHIVE_DIGITS = 8;

/** Returns the name of the object with a range. */
export function nameOfRange({ keys }: EncryptedStore, { id, from, to }: BlobRange): string {
  return `blob/${keys.id.slice(0, ARCHIVE_DIGITS)}-${id}-${from}-${to}`;
}

/** Lists the ranges, without those of other archives. @throws {QuorliteError} */
export async function listRanges(
  store: EncryptedStore,
  onSize?: OnObjectSize,
): Promise<BlobRanges> {
  const ranges = new BlobRanges();
  for await (const names of store.list('blob', '', onSize))
    for (const name of names) {
      const [, id = '', from, to] = NAME.exec(name) ?? [];
      const range = { id, from: Number(from), to: Number(to) };
      if (!isBlobId(id) || range.from >= range.to || range.to > BLOB_BYTES_MAX) continue;
      if (name === nameOfRange(store, range)) ranges.add(range);
    }
  return ranges;
}

/** Uploads a range. An object with that name has the same content, so it needs no condition. */
export async function writeRange(
  { store, random, compress }: Output,
  range: BlobRange,
  { bytes, holes }: RangeContent,
): Promise<void> {
  const name = nameOfRange(store, range);
  const isPacked = !looksRandom(bytes);
  const head = new ByteWriter(8).u8(Number(isPacked)).varint(holes.length);
  for (const { from, to } of holes) head.varint(from).varint(to);
  const content = isPacked ? await compress(bytes) : bytes;
  await store.put(name, Buffer.concat(store.encrypt([head.view(), content], name, random)));
}

/** Downloads a range. @throws {QuorliteError} `corrupt`, `disk` */
export async function readRange(store: EncryptedStore, range: BlobRange): Promise<RangeContent> {
  const name = nameOfRange(store, range);
  const reader = new ByteReader(store.decrypt(await store.get(name), name, name));
  const isPacked = reader.u8() === 1;
  const holes: BlobSpan[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left--)
    holes.push({ from: reader.varint(), to: reader.varint() });
  const content = reader.raw(reader.left);
  const limit = { maxOutputLength: RANGE_BYTES_MAX };
  const bytes = isPacked ? zlib.zstdDecompressSync(content, limit) : content;
  if (bytes.length === range.to - range.from) return { bytes, holes };
  throw new QuorliteError('corrupt', `the object ${name} has the wrong size`);
}
