/**
 * The memory for the recent pages of all databases. A *frame* holds one page. Shared memory cannot
 * be freed in part, so with a buffer of its own, each database would keep the size of its largest
 * burst.
 *
 * At the limit, the least recently used pages of any database leave the memory. That takes no
 * checkpoint and no sync: a page that `main.db` lacks moves to its database's temporary file.
 */

import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { PAGE_BYTES } from './base-file.ts';
import { BodyWriter } from './body.ts';

/** Frames that no database owns: a page of zeros, and space for comparing two versions. */
export const FRAME = { zeros: 0, old: 1, new: 2 } as const;

/** The first frame that `take` returns. */
export const FIRST_FRAME = 3;

/** This part of the limit is freed at a time, and at most that many frames. */
const BATCH = { share: 1 / 16, framesMax: 256 };

/** Offsets stay 32-bit integers. The limit is exceeded only while the disk takes no pages. */
const MEMORY_BYTES_MAX = 2 ** 31 - PAGE_BYTES;

/** Fewer frames are not worth new memory. Taking as many between two `shrink` calls is a burst. */
const SHRINK_FRAMES_MIN = 512;

/** The frames, in a form that can be posted to other threads. */
export interface SharedFrames {
  bytes: Uint8Array<SharedArrayBuffer>;
}

/** A database that has frames. */
export interface FrameHolder {
  /** Whether another thread may read its frames. */
  readonly isShared: boolean;
  /** Frees about `count` frames that it has not used lately. @throws {QuorliteError} */
  shed(count: number): void;
  /** Frees the frames whose pages `main.db` has too. */
  dropSaved(): void;
  /** Replaces each of its frames with the one that `move` returns. */
  relocate(move: (frame: number) => number): void;
}

/** Hands out frames, on one thread. */
export class PageFrames {
  /** `take` and `shrink` may replace its `bytes`. */
  readonly share: { bytes: Buffer<SharedArrayBuffer> };
  /** The next one to give up frames comes first. */
  readonly holders: Set<FrameHolder> = new Set();
  /** The most that `bytes` has been. */
  peakBytes = 0;
  /** The number of frames beyond which pages leave the memory. */
  readonly limit: number;
  readonly #batch: number;
  readonly #free: number[] = [];
  /** The first frame that was never used, and so takes no memory. */
  #end: number = FIRST_FRAME;
  #body: BodyWriter | null = null;
  #takes = 0;

  constructor(bytesMax: number, memory: SharedArrayBuffer = reserve()) {
    this.limit = Math.floor(bytesMax / PAGE_BYTES);
    this.#batch = Math.min(BATCH.framesMax, Math.ceil(this.limit * BATCH.share));
    this.share = { bytes: viewOf(memory) };
  }

  /** The physical memory, which includes that of freed frames. */
  get bytes(): number {
    return this.#end * PAGE_BYTES;
  }

  /** Compares frames. Leave it empty, and do not keep it across a `take`. */
  get body(): BodyWriter {
    return (this.#body ??= new BodyWriter(this.share.bytes.buffer));
  }

  /** Returns a frame with any content. Each holder may be asked to shed, the caller too. */
  take(): number {
    this.#takes++;
    const excess = this.#end - this.limit;
    if (this.#free.length === 0 && excess >= 0 && excess % this.#batch === 0) this.#makeRoom();
    return this.#free.pop() ?? this.#add();
  }

  free(frame: number): void {
    this.#free.push(frame);
  }

  /**
   * Call it every few seconds. After a burst, it moves the frames in use to new memory, and returns
   * true. The old memory is garbage then.
   */
  shrink(): boolean {
    const isQuiet = this.#takes < SHRINK_FRAMES_MIN;
    this.#takes = 0;
    if (!isQuiet || this.#end < SHRINK_FRAMES_MIN) return false;
    if (this.holders.values().some(({ isShared }) => isShared)) return false;
    for (const holder of this.holders) holder.dropSaved();
    if (this.#free.length < Math.max(SHRINK_FRAMES_MIN, this.#end / 2)) return false;
    const old = this.share.bytes;
    this.#use(reserve());
    this.#free.length = 0;
    this.#end = FIRST_FRAME;
    const move = (from: number): number => {
      const to = this.#add();
      old.copy(this.share.bytes, to * PAGE_BYTES, from * PAGE_BYTES, (from + 1) * PAGE_BYTES);
      return to;
    };
    for (const holder of this.holders) holder.relocate(move);
    return true;
  }

  /** The first round may only find that all pages were used lately. */
  #makeRoom(): void {
    const { holders } = this;
    for (let turn = 0; turn < 2 * holders.size && this.#free.length < this.#batch; turn++) {
      const holder = must(holders.values().next().value, () => 'No database has frames');
      holders.delete(holder);
      holders.add(holder);
      try {
        holder.shed(this.#batch - this.#free.length);
      } catch (error) {
        // A follower cannot refuse an entry, so pages that the disk does not take stay here.
        if (!(error instanceof QuorliteError)) throw error;
      }
    }
  }

  #add(): number {
    const memory = this.share.bytes.buffer;
    if (this.bytes === memory.maxByteLength) {
      const text = 'Cannot keep more changed pages in memory, and the disk takes none';
      throw new QuorliteError('disk-full', text);
    }
    if (this.bytes === memory.byteLength) {
      memory.grow(Math.min(2 * memory.byteLength, memory.maxByteLength));
      this.#use(memory);
    }
    this.peakBytes = Math.max(this.peakBytes, this.bytes + PAGE_BYTES);
    return this.#end++;
  }

  #use(memory: SharedArrayBuffer): void {
    this.share.bytes = viewOf(memory);
    this.#body = null;
  }
}

/** Returns all that `memory` has now. A view that follows its length is several times slower. */
export function viewOf(memory: SharedArrayBuffer): Buffer<SharedArrayBuffer> {
  return Buffer.from(memory, 0, memory.byteLength);
}

function reserve(): SharedArrayBuffer {
  return new SharedArrayBuffer(FIRST_FRAME * PAGE_BYTES, { maxByteLength: MEMORY_BYTES_MAX });
}
