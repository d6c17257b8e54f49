import type { DiskFile } from '../../base/disk/disk.ts';
import { pause, synced, type Task } from '../../base/disk/task.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { PAGE_BYTES } from './base-file.ts';

/** Bytes written in one turn of the event loop. */
const PIECE_BYTES = 64 * PAGE_BYTES;

/** Maximum size of one `append`: a page plus a WAL frame header. */
const APPEND_BYTES_MAX = PAGE_BYTES + 64;

/**
 * The file is synced after this many bytes. That keeps the final sync short, and avoids delaying
 * other syncs on the same file system.
 */
export const SYNC_EVERY_BYTES: number = 8 * 1024 * 1024;

/** Write buffers kept for reuse, so that each new writer need not allocate its own. */
const spares: Uint8Array[] = [];
const SPARES_MAX = 4;

/** Writes a large amount of data to a file, one piece per turn of the event loop. */
export class PieceWriter {
  /** A replaceable callback after each write. */
  onWritten: (bytes: number) => void = () => {};
  readonly clock: Clock;
  readonly #file: DiskFile;
  /** The write buffer, or null while no bytes are buffered. */
  #piece: Uint8Array | null = null;
  #length = 0;
  #position: number;
  #unsynced = 0;

  constructor(file: DiskFile, clock: Clock, position = 0) {
    this.#file = file;
    this.clock = clock;
    this.#position = position;
  }

  /** Whether `flush` must be called before the next `append`. */
  get isFull(): boolean {
    return this.#length > PIECE_BYTES - APPEND_BYTES_MAX;
  }

  /** Buffers a copy of `bytes`, which must not exceed `APPEND_BYTES_MAX`. */
  append(bytes: Uint8Array): void {
    this.#piece ??= spares.pop() ?? new Uint8Array(PIECE_BYTES);
    this.#piece.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  /** Writes the buffered bytes, and yields to the event loop. */
  *flush(): Task<void> {
    const piece = this.#piece;
    if (piece !== null) {
      this.#file.write(piece.subarray(0, this.#length), this.#position);
      this.onWritten(this.#length);
      if (spares.length < SPARES_MAX) spares.push(piece);
    }
    this.#piece = null;
    this.#position += this.#length;
    this.#unsynced += this.#length;
    this.#length = 0;
    if (this.#unsynced < SYNC_EVERY_BYTES) {
      yield pause(this.clock);
      return;
    }
    this.#unsynced = 0;
    yield synced(this.#file);
  }

  /** Leaves the next `bytes` of the file as they are. */
  *skip(bytes: number): Task<void> {
    if (this.#length > 0) yield* this.flush();
    this.#position += bytes;
  }

  /** Writes any buffered bytes, and syncs the file. */
  *finish(): Task<void> {
    if (this.#length > 0) yield* this.flush();
    yield synced(this.#file);
  }
}
