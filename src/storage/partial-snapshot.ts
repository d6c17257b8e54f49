import { QuorliteError } from '../base/errors.ts';
import { checksum } from './crc.ts';
import type { Disk, DiskFile } from './disk.ts';
import type { SnapshotOffer } from './snapshot-file.ts';

/** Received bytes are synced this often, so that the last sync is short. */
const SYNC_EVERY_BYTES = 8 * 1024 * 1024;

/** A piece of a snapshot. */
export interface SnapshotChunk {
  readonly offset: number;
  readonly bytes: Uint8Array;
  /** The CRC-32 checksum of `bytes`. */
  readonly crc: number;
}

/** A snapshot that is being received. After a restart, the transfer resumes at the file's end. */
export class PartialSnapshot {
  readonly offer: SnapshotOffer;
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

  /** Where the next chunk must begin. */
  get offset(): number {
    return this.#offset;
  }

  /** Whether all bytes have been received. */
  get isFull(): boolean {
    return this.#offset === this.offer.size;
  }

  /**
   * Appends a chunk and returns the offset at which the sender must continue. A chunk is ignored if
   * it has the wrong offset or checksum, or extends beyond the end of the snapshot.
   *
   * @throws {QuorliteError} `disk`, `disk-full`
   */
  append(chunk: SnapshotChunk): number {
    if (this.#failure !== null) throw this.#failure;
    const file = this.#file;
    const { offset, bytes, crc } = chunk;
    const fits = offset === this.#offset && offset + bytes.length <= this.offer.size;
    if (file === null || !fits || checksum(bytes) !== crc) return this.#offset;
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

  /** Calls `done` once this file is not being synced. Waiting avoids starving other writes. */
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
