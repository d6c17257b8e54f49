import { nullIf } from '../../../base/system/failures.ts';
import { SerialByKey } from '../../../base/system/serial.ts';
import {
  type BlobId,
  type BlobRef,
  type BlobSpan,
  chunksAround,
} from '../../../database/blobs/format.ts';
import type { VolumeBlobs } from '../../../database/blobs/volume-blobs.ts';
import type { Output } from '../objects.ts';
import { listRanges, nameOfRange, type RangeContent, writeRange } from './range-objects.ts';
import type { BlobRange, BlobRanges } from './ranges.ts';

/** Where an upload gets its bytes. A node asks the others for what it lacks. */
export type BlobSource = Pick<VolumeBlobs, 'read'>;

/** Uploads and deletes ranges, one at a time for each blob, and knows which the store has. */
export class BlobUploader {
  readonly #output: Output;
  readonly #signal: AbortSignal;
  readonly #turns = new SerialByKey<BlobId>();
  #ranges: Promise<BlobRanges> | null = null;

  /** No request begins after `signal` is aborted. */
  constructor(output: Output, signal: AbortSignal) {
    this.#output = output;
    this.#signal = signal;
  }

  /** The first call lists the store, so a writer goes on where an earlier one has stopped. */
  ranges(): Promise<BlobRanges> {
    return (this.#ranges ??= listRanges(this.#output.store).catch((error: unknown) => {
      this.#ranges = null;
      throw error;
    }));
  }

  /** Uploads what the store lacks. @throws {QuorliteError} `not-kept`, `unavailable`, `disk` */
  upload(source: BlobSource, ref: BlobRef): Promise<void> {
    return this.#inTurn(ref.id, async (ranges) => {
      for (let gap = ranges.gapOf(ref); gap !== null; gap = ranges.gapOf(ref)) {
        const merged = ranges.merged(gap);
        const bytes = Buffer.allocUnsafe(merged.to - merged.from);
        const isWhole = await isRead(source.read(ref, merged.from, bytes));
        // A range with holes must not supersede intact ones.
        const range = isWhole ? merged : gap;
        const content = isWhole ? { bytes, holes: [] } : await readAroundHoles(source, ref, gap);
        this.#signal.throwIfAborted();
        await writeRange(this.#output, range, content);
        ranges.add(range);
      }
    });
  }

  /** Asks the store about a range on which a listing disagrees. Listings can be late. */
  recheck(range: BlobRange): Promise<void> {
    const { store } = this.#output;
    return this.#inTurn(range.id, async (ranges) => {
      if (await store.has(nameOfRange(store, range))) ranges.add(range);
      else ranges.delete(range);
    });
  }

  /** Deletes a range if it `isUnused` when its turn has come. */
  remove(range: BlobRange, isUnused: (range: BlobRange) => boolean): Promise<void> {
    const { store } = this.#output;
    return this.#inTurn(range.id, async (ranges) => {
      if (!isUnused(range)) return;
      ranges.delete(range);
      await store.remove(nameOfRange(store, range));
    });
  }

  #inTurn(id: BlobId, step: (ranges: BlobRanges) => Promise<void>): Promise<void> {
    return this.#turns.run(id, async () => {
      const ranges = await this.ranges();
      this.#signal.throwIfAborted();
      await step(ranges);
    });
  }
}

/** A chunk that is lost on all nodes must not keep the other files out of the archive. */
async function readAroundHoles(
  source: BlobSource,
  ref: BlobRef,
  span: BlobSpan,
): Promise<RangeContent> {
  const bytes = Buffer.alloc(span.to - span.from);
  const holes: BlobSpan[] = [];
  for (const chunk of chunksAround(ref, span)) {
    const from = Math.max(chunk.from, span.from);
    const to = Math.min(chunk.to, span.to);
    const into = bytes.subarray(from - span.from, to - span.from);
    if (!(await isRead(source.read(ref, from, into)))) holes.push({ from, to });
  }
  return { bytes, holes };
}

async function isRead(reading: Promise<void>): Promise<boolean> {
  return (await reading.catch(nullIf('corrupt'))) !== null;
}
