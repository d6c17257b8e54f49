import type { Clock } from '../../base/pure/clock.ts';
import { lastWhere } from '../../base/pure/search.ts';
import type { Write } from '../raft/effects.ts';
import type { Index } from '../raft/entry.ts';
import type { Core } from './core.ts';
import type { Machine } from './machine.ts';
import type { Measures } from './measures.ts';

/** Settings for periodic checkpoints, which run even if the log is short. */
export interface PersistOptions {
  /** How often to check whether a checkpoint is needed. */
  readonly intervalMs: number;
  /** A checkpoint is written only if at least this many entries were applied since the last one. */
  readonly entries: number;
}

/** The default: one checkpoint per minute if any entry was applied. */
export const PERSIST_DEFAULT: PersistOptions = { intervalMs: 60_000, entries: 1 };

/** The groups' delayed checkpoints come up to this part of the delay early, to spread them out. */
const SPREAD = 1 / 4;

/** The multiples of this number lie evenly between whole numbers. */
const GOLDEN_RATIO = 0.618;

/** The dependencies and thresholds of `Compaction`. */
export interface CompactionOptions {
  readonly core: Core;
  readonly machine: Machine;
  readonly clock: Clock;
  readonly measures: Measures;
  /** Size of the log at which it is compacted. */
  readonly compactBytes: number;
  readonly persist: PersistOptions;
  /** Bytes of log kept after compaction for followers that are slightly behind. */
  readonly trailingBytes: number;
  /** Returns the index of the last applied entry. */
  readonly applied: () => Index;
  readonly schedule: () => void;
  /** Saves what other members lack, and tells whether the entries up to `index` may leave. */
  readonly keepForOthers?: (index: Index, done: (mayCompact: boolean) => void) => void;
  /** Tells up to which index no other member needs the log. That is at most `index`. */
  readonly askOthers?: (index: Index, done: (held: Index) => void) => void;
  /** Called just before the entries up to `index` leave the log. */
  readonly beforeCompaction?: (index: Index) => void;
}

/**
 * Periodically checkpoints the state machine, then removes the checkpointed entries from the log.
 */
export class Compaction {
  readonly #options: CompactionOptions;
  readonly #pins = new Map<string, Index>();
  /** The log size that triggers the next compaction. */
  #nextBytes: number;
  #persisting = false;
  #persisted: Index;
  #persistAt: number;
  /** The entries that no checkpoint covers were applied after this time. */
  #unsavedSince: number;
  /**
   * While true, no compaction starts. It is set while the state machine is damaged or being
   * replaced, and after the replica is closed.
   */
  paused = false;

  constructor(options: CompactionOptions) {
    this.#options = options;
    this.#nextBytes = options.compactBytes;
    this.#persisted = options.machine.applied;
    this.#persistAt = options.clock.now() + options.persist.intervalMs;
    // Entries that a crash has left unsaved may have used up their delay.
    this.#unsavedSince = options.core.commit > this.#persisted ? -Infinity : options.clock.now();
  }

  /** The total size of the log entries in memory. */
  get logBytes(): number {
    const { core } = this.#options;
    return core.logBytes(core.first - 1);
  }

  /** Whether the log is larger than it gets without a pin. */
  get isOverlong(): boolean {
    return this.logBytes > this.#options.compactBytes + this.#options.trailingBytes;
  }

  /** Keeps the entries after `index` in the log until `unpin` is called with the same `key`. */
  pin(key: string, index: Index): void {
    this.#pins.set(key, index);
  }

  /** The lowest pinned index, or Infinity. */
  get oldestPin(): Index {
    return Math.min(...this.#pins.values());
  }

  unpin(key: string): void {
    this.#pins.delete(key);
  }

  /** Called for each log write; starts a compaction if the log is too large. */
  wrote(write: Write): void {
    if (write.entries.length === 0 || this.#persisting || this.paused) return;
    if (this.logBytes >= this.#nextBytes) this.compact(this.#options.trailingBytes, () => {});
  }

  /** The time at which `tick` must next be called. */
  get deadline(): number {
    return this.#persisting || this.paused ? Infinity : this.#persistAt;
  }

  /** Runs the periodic checkpoint if it is due. */
  tick(now: number): void {
    if (now < this.#persistAt || this.#persisting || this.paused) return;
    this.#persistAt = now + this.#options.persist.intervalMs;
    const unsaved = this.#options.applied() - this.#persisted;
    if (unsaved === 0) this.#unsavedSince = now;
    if (unsaved >= this.#options.persist.entries && this.#persistAt > this.#delayedUntil) {
      this.compact(this.#options.trailingBytes, () => this.#trim());
    }
  }

  /**
   * Removes the trailing entries that all members have. A rare writer would keep them for weeks,
   * and with them the journal's oldest segments.
   */
  #trim(): void {
    const { core, askOthers } = this.#options;
    const durable = this.#persisted;
    const wanted = this.#point(durable, 0);
    if (askOthers === undefined || this.#persisting || this.paused || wanted < core.first) return;
    this.#persisting = true;
    askOthers(wanted, (held) => {
      this.#persisting = false;
      if (!this.paused) this.#shorten({ durable, point: this.#point(held, 0) });
    });
  }

  /** The latest time for the periodic checkpoint. */
  get #delayedUntil(): number {
    const { core, machine } = this.#options;
    const share = 1 - SPREAD * ((core.status().group * GOLDEN_RATIO) % 1);
    return this.#unsavedSince + share * (machine.checkpointDelayMs ?? 0);
  }

  /**
   * Checkpoints the state machine, then removes old log entries. Calls `done` with two values:
   * whether any entry was removed, and the last log index known to be covered by a checkpoint.
   */
  compact(trailingBytes: number, done: (compacted: boolean, durable: Index) => void): void {
    const { clock, machine, core, keepForOthers } = this.#options;
    if (this.#persisting || this.paused) {
      clock.defer(() => {
        done(false, this.#persisted);
      });
      return;
    }
    this.#persisting = true;
    machine.persist((durable) => {
      const finish = (point: Index): void => {
        this.#persisting = false;
        if (this.paused) done(false, this.#persisted);
        else done(this.#shorten({ durable, point }), durable);
      };
      const point = this.#point(durable, trailingBytes);
      if (keepForOthers === undefined || this.paused || point < core.first) return finish(point);
      keepForOthers(point, (mayCompact) => {
        finish(mayCompact ? this.#point(point, 0) : 0);
        // A burst may have arrived meanwhile, after which no write would start a compaction.
        if (core.first > point && this.isOverlong)
          this.compact(this.#options.trailingBytes, () => {});
      });
    });
  }

  /** Notes a checkpoint, and removes the entries up to `point`. Returns whether there were any. */
  #shorten({ durable, point }: { readonly durable: Index; readonly point: Index }): boolean {
    const { clock, core, compactBytes, schedule, measures } = this.#options;
    if (durable > this.#persisted) {
      measures.checkpoints++;
      this.#unsavedSince = clock.now();
    }
    this.#persisted = durable;
    this.#persistAt = clock.now() + this.#options.persist.intervalMs;
    const compacted = point >= core.first;
    if (compacted) {
      measures.compactions++;
      this.#options.beforeCompaction?.(point);
      core.compact(point);
      schedule();
    }
    // The log may still exceed `compactBytes`, because entries that are still needed were kept.
    // Every write would then trigger another checkpoint, so require the log to grow first.
    this.#nextBytes = Math.max(compactBytes, this.logBytes + compactBytes / 2);
    return compacted;
  }

  /**
   * Returns the highest index that may be removed from the log. Keeps entries that are not yet
   * durable in the state machine, pinned entries, and the newest `trailingBytes`.
   */
  #point(durable: Index, trailingBytes: number): Index {
    const { core, applied } = this.#options;
    // The state machine and the replication protocol (`core`) each track the last applied index.
    // Use the lower one. They can differ after a restart in which log entries were lost.
    const highest = Math.min(durable, applied(), core.status().applied, ...this.#pins.values());
    const low = core.first - 1;
    return lastWhere(low, Math.max(low, Math.min(highest, core.last)), (index) => {
      return core.logBytes(index) >= trailingBytes;
    });
  }
}
