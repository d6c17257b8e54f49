import { type Disk, type DiskFile, SECTOR_BYTES } from '../../../base/disk/disk.ts';
import type { Clock } from '../../../base/pure/clock.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import { SyncTimer } from '../../journal/sync-timer.ts';

/** Each peer asks again after its timeout, so a probe that hangs would collect callers for ever. */
const WAITING_MAX = 256;

/** Measures an idle disk with a sync of its own, in a file without a name. */
export class DiskProbe {
  readonly timer: SyncTimer;
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #path: string;
  readonly #waiting: ((ms: number | null) => void)[] = [];
  #file: DiskFile | null = null;

  constructor(disk: Disk, clock: Clock, directory: string) {
    this.timer = new SyncTimer(clock);
    this.#disk = disk;
    this.#clock = clock;
    this.#path = `${directory}/disk-probe`;
  }

  /** Calls `done` with the time of a sync, or null if it fails. Callers share a pending one. */
  measure(done: (ms: number | null) => void): void {
    if (this.#waiting.length === WAITING_MAX) this.#waiting.shift();
    this.#waiting.push(done);
    if (this.timer.isPending) return;
    const startMs = this.#clock.now();
    const end = (error: Error | null): void => {
      this.timer.end();
      const ms = error === null ? this.#clock.now() - startMs : null;
      for (const waiter of this.#waiting.splice(0)) waiter(ms);
    };
    this.timer.begin();
    try {
      const file = this.#file ?? this.#open();
      file.write(new Uint8Array(SECTOR_BYTES).fill(1), 0);
      file.syncSoon(end);
    } catch (error) {
      end(QuorliteError.from(error, 'disk'));
    }
  }

  close(): void {
    this.timer.close();
    this.#file?.close();
  }

  #open(): DiskFile {
    const disk = this.#disk;
    this.#file = disk.open(this.#path, disk.exists(this.#path) ? 'existing' : 'create');
    disk.remove(this.#path);
    return this.#file;
  }
}
