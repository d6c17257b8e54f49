import { assert } from '../../base/pure/assert.ts';
import type { Heap } from '../wasm/files.ts';
import { type BaseFile, DamagedPage, PAGE_BYTES } from './base-file.ts';
import { Draft } from './draft.ts';
import { PageFrames } from './frames.ts';
import { PageIndex, makeIndex } from './page-index.ts';
import type { PageReader } from './page-reader.ts';
import { DETACHED_SETTINGS, type FixedSettings } from './settings.ts';
import { Slots } from './slots.ts';
import { WriterFile } from './writer-file.ts';

/** Options of `DetachedWriter`. */
export interface DetachedWriterOptions {
  /**
   * Reads the database as it was when the transaction started. The caller must keep that version
   * available by calling `PageVersions.pinNewest`. Nothing else may write to the database until the
   * transaction ends.
   */
  readonly reader: PageReader;
  /** A private temporary file for pages that do not fit in memory. */
  readonly spillPath: string;
  /** Memory for changed pages. No other writer may use it. */
  readonly memory: SharedArrayBuffer;
}

/**
 * Offset of the change counter in the database header. Before each transaction SQLite reads 16
 * bytes here, and drops its cache if they have changed.
 */
const COUNTER_AT = 24;

/** A worker's changed pages are its own, so none of them lies in `main.db`. */
const NO_FILE: BaseFile = {
  pageCount: 0,
  read(page) {
    throw new DamagedPage(page);
  },
};

/**
 * Provides the database file for long write transactions on a worker thread. It collects the
 * changed pages privately. After each transaction, the caller sends the changes to the main thread.
 * The main thread applies them to the database.
 *
 *     const writer = new DetachedWriter({ reader, spillPath, memory });
 *     reader.begin(pin);
 *     writer.begin();
 *     ... // A connection over writer.open(heap) runs the transaction.
 *     for (const body of writer.bodies(2 ** 20)) post(body);
 *     writer.end();
 *     reader.end();
 */
export class DetachedWriter {
  readonly #slots: Slots;
  readonly #draft: Draft;
  readonly #reader: PageReader;
  #file: DetachedFile | null = null;

  constructor({ reader, spillPath, memory }: DetachedWriterOptions) {
    const frames = new PageFrames(Infinity, memory);
    const options = { base: NO_FILE, frames, memoryBytes: memory.byteLength, spillPath };
    this.#slots = new Slots(options, new PageIndex(makeIndex()), {
      evict: () => false,
      maySpill: () => true,
      isShared: () => false,
      onSpilled: (move) => this.#draft.onSpilled(move),
      // These two callbacks free pages that were being kept for readers on other threads. There are
      // no such readers here, so the callbacks do nothing.
      reclaim: () => {},
      forceFree: () => {},
    });
    this.#slots.contents.spill.isPrivate = true;
    this.#draft = new Draft(this.#slots, {
      read: reader.read.bind(reader),
      slotOf: () => 0,
    });
    this.#reader = reader;
  }

  /**
   * Starts a transaction. Call it after `reader.begin`.
   *
   * If the SQLite connection has seen writes that were later rolled back, close the connection
   * before calling this method, because it may still have cached data from those writes.
   */
  begin(): void {
    this.#draft.restart(this.#reader.pageCount);
    if (this.#file !== null) this.#file.isCacheStale = true;
  }

  /** The size of the pages that the transaction has written. */
  get changedBytes(): number {
    return this.#draft.size * PAGE_BYTES;
  }

  /** Opens the virtual database file for one connection, which must use `DETACHED_SETTINGS`. */
  open(heap: Heap): WriterFile {
    this.#file = new DetachedFile(heap, this.#draft, DETACHED_SETTINGS, () => true);
    return this.#file;
  }

  /**
   * Yields the transaction's changes as log entry bodies of about `bytesMax` bytes each. The
   * entries must be applied in this order and committed together.
   */
  *bodies(bytesMax: number): Generator<Uint8Array<ArrayBuffer>> {
    for (;;) {
      const body = this.#draft.finish(bytesMax);
      if (body.length === 0) return;
      this.#draft.release((_page, slot) => this.#slots.free(slot));
      yield body;
    }
  }

  /** Discards the written pages, and removes the temporary file. */
  end(): void {
    this.#draft.restart(0);
    this.#slots.contents.spill.close();
  }
}

class DetachedFile extends WriterFile {
  /** Whether the database may have changed since the connection last read it. */
  isCacheStale = false;
  readonly #heap: Heap;

  constructor(heap: Heap, ...rest: readonly [Draft, FixedSettings, () => boolean]) {
    super(heap, ...rest);
    this.#heap = heap;
  }

  override read(to: number, length: number, offset: number): number {
    if (!this.isCacheStale) return super.read(to, length, offset);
    assert(offset === COUNTER_AT, () => "SQLite's first read was not of the change counter");
    this.isCacheStale = false;
    // Return bytes that match no real header. SQLite concludes that the file has changed, and drops
    // its page cache.
    this.#heap.bytes.fill(255, to, to + length);
    return length;
  }
}
