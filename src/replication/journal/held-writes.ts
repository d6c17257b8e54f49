/**
 * The journal writes into files that have their size already. That still needs room on btrfs and
 * ZFS, and in any file that shares its blocks with a snapshot. Unlike a failed sync, a refused
 * write has dropped no data, so it is held and repeated. Invariants:
 * - Writes reach the files in their order.
 * - No sync begins while a write is held.
 */

import type { DiskFile, SyncDone } from '../../base/disk/disk.ts';
import type { Clock, Timer } from '../../base/pure/clock.ts';
import { hasCode, QuorliteError } from '../../base/pure/errors.ts';

/** A held write is repeated after this long. */
const RETRY_MS = 100;

interface HeldWrite {
  readonly file: DiskFile;
  readonly bytes: Uint8Array;
  readonly position: number;
}

/** The overwrites that the disk has refused, in all files of one journal. */
export class HeldWrites {
  /** A replaceable callback for each pause of a sync that waits for room. It may free some. */
  onWait: () => void = () => {};
  readonly #clock: Clock;
  readonly #writes: HeldWrite[] = [];
  #waiting: { readonly file: DiskFile; readonly done: SyncDone } | null = null;
  #timer: Timer | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a write waits for room. */
  get isHolding(): boolean {
    return this.#writes.length > 0;
  }

  /**
   * Returns `file` with overwrites that never throw `disk-full`. While one does not fit, `sync`
   * throws that instead, and `syncSoon` waits. One sync may wait at a time.
   */
  protect(file: DiskFile): DiskFile {
    return {
      size: () => file.size(),
      read: (into, position) => file.read(into, position),
      write: (bytes, position) => this.#write({ file, bytes, position }),
      sync: () => {
        this.#repeat();
        file.sync();
      },
      syncSoon: (done) => this.#syncSoon(file, done),
      close: () => file.close(),
    };
  }

  /** Ends the wait of a sync, without its callback. The held writes are lost, as in a crash. */
  close(): void {
    this.#timer?.cancel();
  }

  #write({ file, bytes, position }: HeldWrite): void {
    try {
      this.#repeat();
      file.write(bytes, position);
    } catch (error) {
      if (!hasCode(error, 'disk-full') || position + bytes.length > file.size()) throw error;
      this.#writes.push({ file, bytes: new Uint8Array(bytes), position });
      this.#repeatLater();
    }
  }

  #syncSoon(file: DiskFile, done: SyncDone): void {
    if (this.isHolding) this.#waiting = { file, done };
    else file.syncSoon(done);
  }

  #onTimer(): void {
    const waiting = this.#waiting;
    this.#timer = null;
    try {
      this.#repeat();
    } catch (error) {
      if (waiting !== null && !hasCode(error, 'disk-full')) {
        waiting.done(QuorliteError.from(error, 'disk'));
        return;
      }
      this.#repeatLater();
      if (waiting !== null) this.onWait();
      return;
    }
    this.#waiting = null;
    waiting?.file.syncSoon(waiting.done);
  }

  #repeatLater(): void {
    this.#timer ??= this.#clock.after(RETRY_MS, () => this.#onTimer());
  }

  /** @throws {QuorliteError} `disk`, `disk-full` */
  #repeat(): void {
    for (let first = this.#writes[0]; first !== undefined; first = this.#writes[0]) {
      first.file.write(first.bytes, first.position);
      this.#writes.shift();
    }
  }
}
