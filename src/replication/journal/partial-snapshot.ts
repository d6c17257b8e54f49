import type { Disk, DiskFile } from '../../base/disk/disk.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { SnapshotOffer } from './snapshot-file.ts';

/** The file is synced each time this many bytes have arrived, so that the final sync is fast. */
const SYNC_EVERY_BYTES = 8 * 1024 * 1024;

/** A piece of a snapshot. */
export interface SnapshotChunk {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** A snapshot that is being received. After a restart, the transfer resumes at the file's end. */
export class PartialSnapshot {
  /** The snapshot's metadata, as most recently announced by a sender. */
  offer: SnapshotOffer;
  readonly path: string;
  readonly #disk: Disk;
  #file: DiskFile | null;
  #offset: number;
  #synced: number;
  #failure: QuorliteError | null = null;
  /** Callbacks waiting for the current sync; null if no sync is in progress. */
  #waiting: (() => void)[] | null = null;

  /** Opens the partial file at `path` to resume a transfer, or creates it. */
  constructor(options: {
    readonly disk: Disk;
    readonly path: string;
    readonly offer: SnapshotOffer;
  }) {
    const { disk, path, offer } = options;
    this.#disk = disk;
    this.path = path;
    this.offer = offer;
    if (disk.exists(path)) {
      const file = disk.open(path, 'existing');
      if (file.size() <= offer.size) {
        this.#file = file;
        this.#offset = file.size();
        this.#synced = 0;
        return;
      }
      file.close();
      disk.remove(path);
    }
    this.#file = disk.open(path, 'create');
    this.#offset = 0;
    this.#synced = 0;
  }

  /** The number of bytes received so far, which is the offset of the next expected chunk. */
  get offset(): number {
    return this.#offset;
  }

  /**
   * The error of a failed sync, or null. After such an error the file must be discarded, because a
   * second sync may report success although data was lost.
   */
  get failure(): QuorliteError | null {
    return this.#failure;
  }

  /** How much the file has yet to grow. That is 0 once it is closed. */
  get missingBytes(): number {
    return this.#file === null ? 0 : this.offer.size - this.#offset;
  }

  /** Whether all bytes have been received. */
  get isFull(): boolean {
    return this.#offset === this.offer.size;
  }

  /**
   * Appends a chunk and returns the offset at which the sender must continue. A chunk is ignored if
   * it has the wrong offset, or extends beyond the end of the snapshot.
   *
   * @throws {QuorliteError} `disk`, `disk-full`
   */
  append(chunk: SnapshotChunk): number {
    if (this.#failure !== null) throw this.#failure;
    const file = this.#file;
    const { offset, bytes } = chunk;
    const fits = offset === this.#offset && offset + bytes.length <= this.offer.size;
    if (file === null || !fits) return this.#offset;
    file.write(bytes, offset);
    this.#offset += bytes.length;
    if (this.#offset - this.#synced >= SYNC_EVERY_BYTES && this.#waiting === null) {
      this.#synced = this.#offset;
      this.#waiting = [];
      file.syncSoon((error) => {
        if (error !== null) this.#failure = QuorliteError.from(error, 'disk');
        const waiting = this.#waiting ?? [];
        this.#waiting = null;
        for (const done of waiting) done();
      });
    }
    return this.#offset;
  }

  /**
   * Calls `done` as soon as no sync of this file is in progress. The caller should request the next
   * chunk only then, so that the transfer does not overload the disk.
   */
  whenSynced(done: () => void): void {
    if (this.#waiting === null) done();
    else this.#waiting.push(done);
  }

  /** Closes the file but keeps it, so that the transfer can be resumed. */
  close(): void {
    this.#file?.close();
    this.#file = null;
  }

  /** Closes and deletes the partial file. */
  discard(): void {
    this.close();
    if (this.#disk.exists(this.path)) this.#disk.remove(this.path);
  }
}
