import { must } from '../../../base/pure/assert.ts';
import { hasCode, QuorliteError } from '../../../base/pure/errors.ts';
import { GatheredChunks } from '../../../database/blobs/chunks.ts';
import {
  blobBefore,
  type BlobId,
  type BlobRef,
  type BlobSpan,
  chunksAround,
  pieceAfter,
  storedBytesOf,
} from '../../../database/blobs/format.ts';
import type { VolumeBlobs } from '../../../database/blobs/volume-blobs.ts';
import type { Pace } from '../../../database/history/pace.ts';
import type { EncryptedStore } from '../encrypted-store.ts';
import { checkListings } from '../log-end.ts';
import { ahead } from '../objects.ts';
import { listRanges, nameOfRange, type RangeContent, readRange } from './range-objects.ts';
import { type BlobRange, BlobRanges } from './ranges.ts';

/** Extents of a file may alternate between a few blobs. */
const CACHED_MAX = 4;

/** How many whole blobs are in memory during a restore. */
const COPIES_AHEAD = 3;

/** The stored form of some chunks, and why any of them is not intact, or null. */
export interface StoredChunks {
  readonly stored: Uint8Array;
  readonly damage: string | null;
}

interface BlobDamage extends BlobSpan {
  readonly reason: string;
}

type FoundRange =
  | ({ readonly kind: 'read'; readonly range: BlobRange } & RangeContent)
  | { readonly kind: 'damaged'; readonly range: BlobRange; readonly reason: string };

/** Reads blobs from an archive. Its methods throw a `QuorliteError`: `corrupt` or `disk`. */
export class ArchivedBlobs {
  readonly #store: EncryptedStore;
  readonly #cache = new Map<string, RangeContent>();
  /** The listing follows the reading of the manifest, so it has all that the manifest names. */
  #listing: Promise<BlobRanges> | null = null;
  #listingCheck: Promise<void> | null = null;
  /** The listed ranges that could not be read. */
  readonly #altered = new BlobRanges();
  readonly #vanished = new BlobRanges();

  constructor(store: EncryptedStore) {
    this.#store = store;
  }

  /** Fills `into` with the content from `from` on. */
  async read(ref: BlobRef, from: number, into: Uint8Array): Promise<void> {
    const [damage] = await this.#fill(ref, from, into);
    if (damage !== undefined) throw new QuorliteError('corrupt', damage.reason);
  }

  /**
   * Returns some whole chunks in the form in which a node stores them. A chunk that the archive
   * lacks, or has damaged, does not pass its checksum.
   */
  async readStored(ref: BlobRef, span: BlobSpan): Promise<StoredChunks> {
    const content = Buffer.alloc(span.to - span.from);
    const damages = await this.#fill(ref, span.from, content);
    const { stored } = pieceAfter(blobBefore(ref.id, span.from), [content]);
    for (const chunk of damages.flatMap((damage) => chunksAround(ref, damage))) {
      const first = must(content[chunk.from - span.from], () => `A chunk of ${ref.id} is empty`);
      stored[storedBytesOf({ from: span.from, to: chunk.from })] = ~first;
    }
    return { stored, damage: damages[0]?.reason ?? null };
  }

  /**
   * Gives a node the chunks that it lacks or has damaged. Returns the blobs that stay incomplete,
   * each with the reason. Their missing chunks fail their checksums, and so never read as zeros.
   */
  async copyTo(
    { files }: VolumeBlobs,
    refs: Iterable<BlobRef>,
    pace: Pace,
  ): Promise<Map<BlobId, string>> {
    const damaged = new Map<BlobId, string>();
    const copy = async (ref: BlobRef): Promise<void> => {
      const whole = { from: 0, to: ref.length };
      const chunks = new GatheredChunks(ref, whole);
      chunks.take(files.read(ref.id, whole));
      const { missing } = chunks;
      if (missing === null && files.confirmedLength(ref.id) >= ref.length) return;
      if (missing !== null) {
        const { stored, damage } = await this.readStored(ref, missing);
        chunks.take(stored);
        if (chunks.missing !== null)
          damaged.set(ref.id, damage ?? `the blob ${ref.id} has another checksum`);
      }
      // Also the node's own chunks are written again: a failed sync may have dropped them.
      for (const [{ from }, stored] of chunks.found) files.write(ref.id, from, stored);
      await files.confirm(ref);
      // Only its header tells an incomplete blob from a deleted one, so this syncs the header too.
      if (damaged.has(ref.id)) await files.confirm(ref);
    };
    for await (const _ of ahead(refs, copy, COPIES_AHEAD)) if (pace.isDue) await pace.pause();
    return damaged;
  }

  /** Returns the spans that it could not fill. */
  async #fill(ref: BlobRef, from: number, into: Uint8Array): Promise<BlobDamage[]> {
    const damages: BlobDamage[] = [];
    const end = from + into.length;
    for (let at = from; at < end;) {
      const found = await this.#find(ref, at);
      const { range } = found;
      const to = Math.min(end, range.to);
      if (found.kind === 'damaged') damages.push({ from: at, to, reason: found.reason });
      else {
        into.set(found.bytes.subarray(at - range.from, to - range.from), at - from);
        const reason = `the blob ${ref.id} was damaged on all nodes before it reached the archive`;
        for (const hole of found.holes.filter((one) => one.from < to && one.to > at))
          damages.push({ from: Math.max(at, hole.from), to: Math.min(to, hole.to), reason });
      }
      at = to;
    }
    return damages;
  }

  /** Tries each object that has the byte at `position`. Ranges can overlap. */
  async #find(ref: BlobRef, position: number): Promise<FoundRange> {
    const store = this.#store;
    for (;;) {
      const ranges = await (this.#listing ??= listRanges(store));
      const range =
        ranges.at(ref.id, position) ?? (await this.#findUnlisted(ranges, ref, position));
      if (range === null) return this.#damageAt(ranges.gapAt(ref, position));
      const name = nameOfRange(store, range);
      try {
        return { kind: 'read', range, ...(await this.#download(name, range)) };
      } catch (error) {
        if (!hasCode(error, 'corrupt')) throw error;
        const exists = store.altered.has(name) || (await store.has(name));
        if (exists) this.#altered.add(range);
        // The writer may have replaced the range by a larger one since the listing.
        if (!exists && !this.#vanished.has(range)) this.#listing = null;
        if (!exists) this.#vanished.add(range);
        ranges.delete(range);
      }
    }
  }

  /** Asks by name for the range that the listing lacks at `position`. Returns null without one. */
  async #findUnlisted(
    ranges: BlobRanges,
    ref: BlobRef,
    position: number,
  ): Promise<BlobRange | null> {
    const gap = ranges.gapAt(ref, position);
    if (this.#altered.has(gap) || this.#vanished.has(gap)) return null;
    if (await this.#store.has(nameOfRange(this.#store, gap))) return gap;
    // A range that has grown by appends has other bounds, so it may be there all the same.
    await (this.#listingCheck ??= checkListings(this.#store));
    return null;
  }

  #damageAt(gap: BlobRange): FoundRange {
    const altered = this.#altered.at(gap.id, gap.from);
    const name = nameOfRange(this.#store, altered ?? gap);
    const state = altered === null ? 'missing' : 'truncated or altered';
    return { kind: 'damaged', range: gap, reason: `the object ${name} is ${state}` };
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
