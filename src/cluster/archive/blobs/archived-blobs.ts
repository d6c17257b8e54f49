import { must } from '../../../base/pure/assert.ts';
import { hasCode, QuorliteError } from '../../../base/pure/errors.ts';
import type { VolumeBlobs } from '../../../database/blobs/volume-blobs.ts';
import type { Pace } from '../../../database/history/pace.ts';
import {
  type BlobId,
  type BlobRef,
  type BlobSpan,
  emptyBlob,
  pieceAfter,
  storedBytesOf,
} from '../../../volume/blobs/format.ts';
import { ahead } from '../objects.ts';
import type { SealedStore } from '../sealed-store.ts';
import { listRanges, nameOfRange, type RangeContent, readRange } from './range-objects.ts';
import type { BlobRange, BlobRanges } from './ranges.ts';

/** Extents of a file may alternate between a few blobs. */
const CACHED_MAX = 4;

/** How many whole blobs are in memory during a restore. */
const COPIES_AHEAD = 3;

/** Reads blobs from an archive. Its methods throw a `QuorliteError`: `corrupt` or `disk`. */
export class ArchivedBlobs {
  readonly #store: SealedStore;
  readonly #cache = new Map<string, RangeContent>();
  /** The listing follows the reading of the manifest, so it has all that the manifest names. */
  #listing: Promise<BlobRanges> | null = null;

  constructor(store: SealedStore) {
    this.#store = store;
  }

  /** Fills `into` with the content from `from` on. */
  async read(ref: BlobRef, from: number, into: Uint8Array): Promise<void> {
    if ((await this.#fill(ref, from, into)).length === 0) return;
    const text = `the blob ${ref.id} was damaged on all nodes before it reached the archive`;
    throw new QuorliteError('corrupt', text);
  }

  /** Gives a node the blobs that it lacks. Returns those with chunks that were lost before. */
  async copyTo(blobs: VolumeBlobs, refs: Iterable<BlobRef>, pace: Pace): Promise<BlobId[]> {
    const damaged: BlobId[] = [];
    const copy = async (ref: BlobRef): Promise<void> => {
      if (blobs.has(ref)) return;
      const content = Buffer.allocUnsafe(ref.length);
      const holes = await this.#fill(ref, 0, content);
      const { ref: found, stored } = pieceAfter(emptyBlob(ref.id), [content]);
      if (holes.length > 0) damaged.push(ref.id);
      else if (found.sum !== ref.sum)
        throw new QuorliteError('corrupt', `the blob ${ref.id} has another checksum`);
      // The zeros of a hole must not pass the checksum of their chunk.
      for (const { from } of holes) stored[storedBytesOf({ from: 0, to: from })] = 1;
      await blobs.put({ ref, from: 0, stored });
    };
    for await (const _ of ahead(refs, copy, COPIES_AHEAD)) if (pace.isDue) await pace.pause();
    return damaged;
  }

  /** Returns the holes in what it has filled. */
  async #fill(ref: BlobRef, from: number, into: Uint8Array): Promise<BlobSpan[]> {
    const holes: BlobSpan[] = [];
    const end = from + into.length;
    for (let at = from; at < end;) {
      const { range, content } = await this.#find(ref, at);
      const to = Math.min(end, range.to);
      into.set(content.bytes.subarray(at - range.from, to - range.from), at - from);
      for (const hole of content.holes)
        if (hole.from < to && hole.to > at) holes.push({ ...hole, from: Math.max(at, hole.from) });
      at = to;
    }
    return holes;
  }

  async #find(ref: BlobRef, at: number): Promise<{ range: BlobRange; content: RangeContent }> {
    const store = this.#store;
    for (let failed: string | null = null; ; this.#listing = null) {
      const ranges = await (this.#listing ??= listRanges(store));
      const range = ranges.at(ref.id, at) ?? must(ranges.gapOf(ref), () => `${ref.id} is short`);
      const name = nameOfRange(store, range);
      if (!ranges.has(range)) throw new QuorliteError('corrupt', `the object ${name} is missing`);
      try {
        return { range, content: await this.#download(name, range) };
      } catch (error) {
        // The writer may have replaced the range by a larger one since the listing.
        if (!hasCode(error, 'corrupt') || name === failed || (await store.has(name))) throw error;
        failed = name;
      }
    }
  }

  async #download(name: string, range: BlobRange): Promise<RangeContent> {
    const content = this.#cache.get(name) ?? (await readRange(this.#store, range));
    this.#cache.delete(name);
    this.#cache.set(name, content);
    const [oldest = name] = this.#cache.keys();
    if (this.#cache.size > CACHED_MAX) this.#cache.delete(oldest);
    return content;
  }
}
