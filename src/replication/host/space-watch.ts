import { accountOf } from '../../base/disk/account.ts';
import type { Disk } from '../../base/disk/disk.ts';
import { bytesOfAmount, FREE_BYTES } from '../../base/disk/free-space.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { DiskAmount } from '../../base/pure/disk-amount.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { Scope } from '../../base/system/scope.ts';

/**
 * The minimum interval between free space checks. A disk with more free space takes longer to fill,
 * so this value is multiplied by the free GiB above the line, up to `LOOK_MS_MAX`.
 */
const CHECK_INTERVAL_MS = 250;
const LOOK_MS_MAX = 5000;

/** Extra free space required before writes resume, to avoid flapping. */
const MARGIN_BYTES = 4 * 1024 * 1024;

/** The settings and callbacks of `SpaceWatch`. */
export interface SpaceWatchOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The data directory. */
  readonly path: string;
  /** The line: the free space below which the node deletes what it may discard. */
  readonly keepFree: DiskAmount;
  /** Called when free space becomes too low for writes, or sufficient again. */
  readonly onChange: (low: boolean) => void;
  /** Called if free space cannot be measured. */
  readonly onFatal: (error: Error) => void;
}

/**
 * Monitors free disk space, so that the node can reject writes before the disk is full. Otherwise a
 * write to a database file would fail, and the node would have to stop and could not serve reads.
 */
export class SpaceWatch {
  /** A replaceable callback after each periodic check that finds `low` true. */
  onLow: () => void = () => {};
  /** Returns the space that accepted writes have yet to take. It does not count as free. */
  promisedBytes: () => number = () => 0;
  /** A replaceable callback after each periodic check that finds the disk below the line. */
  onBelowLine: () => void = () => {};
  readonly #options: SpaceWatchOptions;
  readonly #unopened = new Set<GroupId>();
  #journalLow = false;
  #diskLow = false;
  readonly #scope: Scope;
  #freeBytes = 0;
  #keepFreeBytes = 0;

  constructor(options: SpaceWatchOptions) {
    this.#options = options;
    this.#scope = new Scope(options);
  }

  /** Whether disk space is so low that writes must be refused. */
  get low(): boolean {
    return this.#journalLow || this.#diskLow;
  }

  /** The free space at the last check. */
  get freeBytes(): number {
    return this.#freeBytes;
  }

  /** The line at the last check, or 0. */
  get keepFreeBytes(): number {
    return this.#keepFreeBytes;
  }

  /** Whether history, and all else that the node may discard, had to give way at the last check. */
  get isBelowLine(): boolean {
    return this.#freeBytes < Math.max(FREE_BYTES.history, this.#keepFreeBytes);
  }

  /**
   * Measures free space immediately, and schedules periodic measurements.
   * @throws {QuorliteError} `disk` if the first measurement fails
   */
  start(): void {
    this.#measure();
    this.#lookAgain();
  }

  stop(): void {
    this.#scope.stop();
  }

  /** The groups whose databases cannot be opened, for lack of space or of inodes. */
  get unopened(): ReadonlySet<GroupId> {
    return this.#unopened;
  }

  /** Call it after each attempt to open the database of a group. */
  onOpening(group: GroupId, lacksRoom: boolean): void {
    if (lacksRoom) this.#unopened.add(group);
    else this.#unopened.delete(group);
  }

  /** Called when the journal runs out of space, or has space again. */
  onJournal(low: boolean): void {
    const before = this.low;
    this.#journalLow = low;
    this.#tell(before);
  }

  #lookAgain(): void {
    const afterMs = Math.min(
      this.low ? CHECK_INTERVAL_MS : LOOK_MS_MAX,
      CHECK_INTERVAL_MS * Math.max(1, (this.#freeBytes - this.#keepFreeBytes) / 2 ** 30),
    );
    this.#scope.after(afterMs, () => {
      try {
        this.#measure();
        this.#lookAgain();
        if (this.#freeBytes < this.#keepFreeBytes) this.onBelowLine();
        if (this.low) this.onLow();
      } catch (error) {
        this.#options.onFatal(QuorliteError.from(error, 'disk'));
      }
    });
  }

  #measure(): void {
    const { disk, path, keepFree } = this.#options;
    const before = this.low;
    this.#freeBytes = accountOf(disk).freeBytes(path);
    this.#keepFreeBytes = bytesOfAmount(disk, path, keepFree);
    const leftBytes = this.#freeBytes - this.promisedBytes();
    this.#diskLow = leftBytes < FREE_BYTES.writes + (this.#diskLow ? MARGIN_BYTES : 0);
    this.#tell(before);
  }

  #tell(before: boolean): void {
    if (this.low === before) return;
    const { logger, path, onChange } = this.#options;
    const message = 'The node rejects writes because its disk is almost full';
    if (this.low) problemsOf(logger).raise({ kind: 'disk-full', message, fields: { path } });
    else problemsOf(logger).clear({ kind: 'disk-full' });
    onChange(this.low);
  }
}
