import type { Clock } from '../base/clock.ts';
import { lastWhere } from '../base/search.ts';
import type { Write } from '../raft/effects.ts';
import type { Index } from '../raft/entry.ts';
import type { Core } from './core.ts';
import type { Machine } from './machine.ts';
import type { Measures } from './measures.ts';

/** When the state is made durable though the log is short. */
export interface PersistOptions {
  /** How often it is looked. */
  readonly intervalMs: number;
  /** How many entries have to be new. */
  readonly entries: number;
}

/** As long as nobody wants anything else. */
export const PERSIST_DEFAULT: PersistOptions = { intervalMs: 60_000, entries: 1 };

/** What compaction works on, and when. */
export interface CompactionOptions {
  readonly core: Core;
  readonly machine: Machine;
  readonly clock: Clock;
  readonly measures: Measures;
  /** Size of the log at which it is compacted. */
  readonly compactBytes: number;
  readonly persist: PersistOptions;
  /** How much of it stays for followers that are a little behind. */
  readonly trailingBytes: number;
  /** Index of the last entry in the machine. */
  readonly applied: () => Index;
  readonly schedule: () => void;
}

/** Makes the state durable now and then, and lets the log forget what it covers. */
export class Compaction {
  readonly #options: CompactionOptions;
  readonly #pins = new Map<string, Index>();
  /** Size of the log at which it is compacted next. */
  #nextBytes: number;
  #persisting = false;
  #persisted: Index;
  #persistAt: number;
  /** Nothing is made durable: the state is damaged or being replaced, or the replica closed. */
  paused = false;

  constructor(options: CompactionOptions) {
    this.#options = options;
    this.#nextBytes = options.compactBytes;
    this.#persisted = options.machine.applied;
    this.#persistAt = options.clock.now() + options.persist.intervalMs;
  }

  /** Bytes the log holds in memory. */
  get logBytes(): number {
    const { core } = this.#options;
    return core.logBytes(core.first - 1);
  }

  /** Keeps entries after `index` while `key` (a transfer to a follower) needs them. */
  pin(key: string, index: Index): void {
    this.#pins.set(key, index);
  }

  unpin(key: string): void {
    this.#pins.delete(key);
  }

  /** The core gave something to write. */
  wrote(write: Write): void {
    if (write.entries.length === 0 || this.#persisting || this.paused) return;
    if (this.logBytes >= this.#nextBytes) this.compact(this.#options.trailingBytes, () => {});
  }

  /** When `tick` has something to do. */
  get deadline(): number {
    return this.#persisting || this.paused ? Infinity : this.#persistAt;
  }

  /** Time passed. */
  tick(now: number): void {
    if (now < this.#persistAt || this.#persisting || this.paused) return;
    this.#persistAt = now + this.#options.persist.intervalMs;
    if (this.#options.applied() - this.#persisted >= this.#options.persist.entries) {
      this.compact(this.#options.trailingBytes, () => {});
    }
  }

  /** Makes the state durable and shortens the log; false when nothing could be forgotten. */
  compact(trailingBytes: number, done: (compacted: boolean) => void): void {
    const { clock, machine, core, compactBytes, schedule, measures } = this.#options;
    if (this.#persisting || this.paused) {
      clock.defer(() => {
        done(false);
      });
      return;
    }
    this.#persisting = true;
    machine.persist((durable) => {
      this.#persisting = false;
      if (this.paused) {
        done(false);
        return;
      }
      if (durable > this.#persisted) measures.checkpoints++;
      this.#persisted = durable;
      this.#persistAt = clock.now() + this.#options.persist.intervalMs;
      const point = this.#point(durable, trailingBytes);
      const compacted = point >= core.first;
      if (compacted) {
        measures.compactions++;
        core.compact(point);
        schedule();
      }
      // What is pinned must not cause one checkpoint after the other.
      this.#nextBytes = Math.max(compactBytes, this.logBytes + compactBytes / 2);
      done(compacted);
    });
  }

  /**
   * The highest index to forget: nothing beyond what the machine would still have after a power
   * loss, or what a follower is being sent, and the newest `trailingBytes` stay for followers that
   * are a little behind.
   */
  #point(durable: Index, trailingBytes: number): Index {
    const { core, applied } = this.#options;
    // After a start with a shortened log the machine may be ahead of what the core knows.
    const highest = Math.min(durable, applied(), core.status().applied, ...this.#pins.values());
    const low = core.first - 1;
    return lastWhere(low, Math.max(low, Math.min(highest, core.last)), (index) => {
      return core.logBytes(index) >= trailingBytes;
    });
  }
}
