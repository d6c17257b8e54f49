import { assert } from '../base/assert.ts';
import type { Heap } from '../engine/files.ts';
import { Draft } from './draft.ts';
import { PageIndex, makeIndex } from './page-index.ts';
import type { PageReader } from './page-reader.ts';
import { DETACHED_SETTINGS, type FixedSettings } from './settings.ts';
import { Slots } from './slots.ts';
import { WriterFile } from './writer-file.ts';

/** Options of `DetachedWriter`. */
export interface DetachedWriterOptions {
  /**
   * Each transaction starts at a state pinned by `PageVersions.pinNewest`. No newer version may be
   * added until the transaction ends.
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

/**
 * The database file for long transactions on a worker thread. After each transaction, the thread
 * that owns the page versions applies its changes.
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
    this.#slots = new Slots({ memory, spillPath }, new PageIndex(makeIndex()), {
      evict: () => false,
      vacate: (slot) => this.#draft.spill(slot),
      // No other thread reads these pages, so unused ones are freed immediately.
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
   * Starts a transaction; call it after `reader.begin`. A connection that has cached pages of a
   * discarded state must be closed first.
   */
  begin(): void {
    this.#draft.restart(this.#reader.pageCount);
    if (this.#file !== null) this.#file.isOther = true;
  }

  /** Opens the virtual database file for one connection, which must use `DETACHED_SETTINGS`. */
  open(heap: Heap): WriterFile {
    this.#file = new DetachedFile(heap, this.#draft, DETACHED_SETTINGS, () => true);
    return this.#file;
  }

  /**
   * Yields the changes as entry bodies of about `bytesMax` bytes, built one at a time. They must be
   * applied in this order and committed together.
   */
  *bodies(bytesMax: number): Generator<Uint8Array<ArrayBuffer>> {
    for (;;) {
      const body = this.#draft.seal(bytesMax);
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
  /** Whether the state has changed since the connection last read the file. */
  isOther = false;
  readonly #heap: Heap;

  constructor(heap: Heap, ...rest: readonly [Draft, FixedSettings, () => boolean]) {
    super(heap, ...rest);
    this.#heap = heap;
  }

  override read(to: number, length: number, offset: number): number {
    if (!this.isOther) return super.read(to, length, offset);
    assert(offset === COUNTER_AT, () => 'SQLite did not check the change counter first');
    this.isOther = false;
    // Return an impossible header, which makes SQLite drop its cache.
    this.#heap.bytes.fill(255, to, to + length);
    return length;
  }
}
