/** Reads and writes the objects of an archive. */

import { promisify } from 'node:util';
import zlib from 'node:zlib';

import { ByteReader, ByteWriter, decodeText, encodeText } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Random } from '../../base/pure/prng.ts';
import { markHandled } from '../../base/system/failures.ts';
import { memoryBytes } from '../../base/system/memory.ts';
import { KeptReplies } from '../../database/state/kept-replies.ts';
import { type BaseFile, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { EncryptedStore } from './encrypted-store.ts';
import type { Base } from './manifest.ts';

/** The first request for a header reads this much. */
const HEADER_BYTES = 32_768;
const HEADER_BYTES_MAX = 268_435_456;

/** Each object of a base has 4 MiB of pages. */
const CHUNK_PAGES = 1024;

/** How many requests run at the same time. */
const AHEAD = 4;

/** An object under way takes about five times its size, so each needs this much of the budget. */
const BUDGET_PER_OBJECT = 268_435_456;

const ZSTD = { params: { [zlib.constants.ZSTD_c_compressionLevel]: 1 } };

/** Where objects are written, and what encodes them. */
export interface Output {
  readonly store: EncryptedStore;
  readonly random: Random;
  readonly compress: Compress;
}

/** Compresses a large piece with zstd. */
export type Compress = (bytes: Uint8Array) => Promise<Uint8Array>;

/** Compresses on another thread. */
export const compress: Compress = (bytes) => promisify(zlib.zstdCompress)(bytes, ZSTD);

/** Returns a log object or a summary: the length of the sealed header, that, and the parts. */
export function encodeObject(
  { store, random }: Output,
  name: string,
  header: object,
  parts: readonly Uint8Array[],
): Uint8Array {
  const packed = zlib.zstdCompressSync(encodeText(JSON.stringify(header)));
  const encrypted = Buffer.concat(store.encrypt([packed], name, random));
  return Buffer.concat([new ByteWriter(4).u32(encrypted.length).view(), encrypted, ...parts]);
}

/** Returns the header of an object, and where it ends. @throws {QuorliteError} `corrupt`, `disk` */
export async function readHeader<T>(
  store: EncryptedStore,
  name: string,
): Promise<[header: T, end: number]> {
  const [header, end] = await readHeaderWithBytes<T>(store, name);
  return [header, end];
}

/** The same, with the first bytes of the object. @throws {QuorliteError} `corrupt`, `disk` */
export async function readHeaderWithBytes<T>(
  store: EncryptedStore,
  name: string,
): Promise<[header: T, end: number, bytes: Uint8Array]> {
  return await store.openRange(name, { offset: 0, bytes: HEADER_BYTES }, async (first) => {
    const end = headerEndIn(first);
    const isCut = first.length === HEADER_BYTES && end > HEADER_BYTES;
    const bytes = isCut ? await store.get(name, { offset: 0, bytes: end }) : first;
    return [...decodeHeader<T>(store, name, bytes), bytes];
  });
}

/** The same for an object that is in memory. @throws {QuorliteError} `corrupt` */
export function decodeHeader<T>(
  store: EncryptedStore,
  name: string,
  bytes: Uint8Array,
): [header: T, end: number] {
  const end = headerEndIn(bytes);
  const packed = store.decrypt(bytes.subarray(4, end), name, name);
  return [JSON.parse(decodeText(zlib.zstdDecompressSync(packed))) as T, end];
}

/** Uploads the pages of a base. */
export async function writeBase(output: Output, id: string, pages: BaseFile): Promise<void> {
  const uploads = ahead(
    chunksOf({ id, pageCount: pages.pageCount }),
    async ({ name, first, count }) => {
      const bytes = new Uint8Array(count * PAGE_BYTES);
      for (let at = 0; at < count; at++) pages.read(first + at, bytes, at * PAGE_BYTES);
      const encrypted = output.store.encrypt([await output.compress(bytes)], name, output.random);
      // The name is random, so it needs no condition.
      await output.store.put(name, Buffer.concat(encrypted));
    },
  );
  for await (const _ of uploads);
}

/** Uploads the replies of a base. */
export async function writeReplies(
  { store, random, compress: pack }: Output,
  base: Base,
  replies: KeptReplies,
): Promise<void> {
  const name = repliesNameOf(base);
  await store.put(name, Buffer.concat(store.encrypt([await pack(replies.encode())], name, random)));
}

/** Downloads the replies of a base. Without them, no earlier client counts as known. */
export async function readReplies(store: EncryptedStore, base: Base): Promise<KeptReplies> {
  if (base.hasReplies !== true) return new KeptReplies(base.point.index);
  const name = repliesNameOf(base);
  const bytes = zlib.zstdDecompressSync(store.decrypt(await store.get(name), name, name));
  return KeptReplies.decode(new ByteReader(bytes));
}

/** Downloads a base, and passes each piece to `fill` with the number of its first page. */
export async function readBase(
  store: EncryptedStore,
  base: Base,
  fill: (first: number, bytes: Uint8Array) => void,
): Promise<void> {
  const downloads = ahead(chunksOf(base), async (chunk) => ({
    ...chunk,
    sealed: await store.get(chunk.name),
  }));
  for await (const { name, first, count, sealed: encrypted } of downloads) {
    const size = { maxOutputLength: count * PAGE_BYTES, chunkSize: count * PAGE_BYTES + 64 };
    const bytes = zlib.zstdDecompressSync(store.decrypt(encrypted, name, name), size);
    if (bytes.length !== count * PAGE_BYTES)
      throw new QuorliteError('corrupt', `the object ${name} has the wrong size`);
    fill(first, bytes);
  }
}

/** Yields the result of `work` for each item in order, and works on the next ones meanwhile. */
export async function* ahead<T, R>(
  items: Iterable<T> | AsyncIterable<T>,
  work: (item: T) => Promise<R>,
  count: number = objectsAtOnce(),
): AsyncGenerator<R> {
  const running: Promise<R>[] = [];
  const all = async function* (): AsyncGenerator<() => Promise<R>> {
    try {
      for await (const item of items) yield () => work(item);
    } catch (error) {
      // The earlier items come first, and may be all that the caller needs.
      yield () => Promise.reject(QuorliteError.from(error, 'disk'));
    }
  };
  try {
    for await (const start of all()) {
      const started = start();
      running.push(started);
      // The failure is reported when its turn has come.
      markHandled(started);
      if (running.length >= count) yield await (running.shift() as Promise<R>);
    }
    while (running.length > 0) yield await (running.shift() as Promise<R>);
  } finally {
    await Promise.allSettled(running);
  }
}

/** Yields the names of all objects of a base. */
export function* namesOf(base: Base): Generator<string> {
  for (const { name } of chunksOf(base)) yield name;
  if (base.hasReplies === true) yield repliesNameOf(base);
  if (base.hasBlobs === true) yield blobListNameOf(base);
}

/** Returns the name of the object that lists the blobs of a base. */
export function blobListNameOf({ id, pageCount }: Base): string {
  return `base/${id}-${Math.ceil(pageCount / CHUNK_PAGES) + 1}`;
}

function headerEndIn(bytes: Uint8Array): number {
  return 4 + Math.min(new ByteReader(bytes).u32(), HEADER_BYTES_MAX);
}

function repliesNameOf({ id, pageCount }: Base): string {
  return `base/${id}-${Math.ceil(pageCount / CHUNK_PAGES)}`;
}

function* chunksOf({ id, pageCount }: Pick<Base, 'id' | 'pageCount'>) {
  for (let first = 1; first <= pageCount; first += CHUNK_PAGES) {
    const count = Math.min(CHUNK_PAGES, pageCount - first + 1);
    yield { name: `base/${id}-${(first - 1) / CHUNK_PAGES}`, first, count };
  }
}

function objectsAtOnce(): number {
  return Math.max(1, Math.min(AHEAD, Math.floor(memoryBytes() / BUDGET_PER_OBJECT)));
}
