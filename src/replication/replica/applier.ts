import { assert } from '../../base/pure/assert.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { Entry, Index } from '../raft/entry.ts';
import { UnreadableEntry } from '../raft/log-memory.ts';
import type { Machine } from './machine.ts';

/** Maximum time spent applying entries before yielding to the event loop. */
const TURN_MS = 5;

/**
 * How many entries are applied between checks of the elapsed time. The number is low because even a
 * small entry can take 10 ms.
 */
const RANGE_ENTRIES_MAX = 4;

/** After an entry of this size, the time is checked at once, and against a shorter limit. */
export const LARGE_ENTRY_BYTES = 32_768;
const LARGE_TURN_MS = 1;

/** The replica operations that the applier uses. */
export interface ApplierPort {
  /** Returns the committed entries in (after, through], or only the first if they are large. */
  entries(after: Index, through: Index): readonly Entry[];
  /** Index of the last entry of the log. */
  last(): Index;
  /** Called after these entries were applied. */
  onApplied(entries: readonly Entry[], through: Index): void;
  /** Called if entries cannot be applied because the state is damaged. */
  onDamaged(): void;
}

/** Applies committed entries in order, yielding to the event loop during a long backlog. */
export class Applier {
  readonly #machine: Machine;
  readonly #port: ApplierPort;
  readonly #clock: Clock;
  #applied: Index;
  #target: Index;
  #paused = false;
  #deferred = false;

  constructor(options: {
    readonly machine: Machine;
    readonly port: ApplierPort;
    readonly clock: Clock;
  }) {
    this.#machine = options.machine;
    this.#port = options.port;
    this.#clock = options.clock;
    this.#applied = options.machine.applied;
    this.#target = this.#applied;
  }

  /** Index of the last applied entry. */
  get applied(): Index {
    return this.#applied;
  }

  /** Reports that entries up to index `through` are committed and durable, and can be applied. */
  advance(through: Index): void {
    this.#target = Math.max(this.#target, through);
    if (!this.#deferred) this.#next();
  }

  /** Like `advance`, but lets the current callback end first. */
  advanceLater(through: Index): void {
    this.#target = Math.max(this.#target, through);
    if (this.#deferred) return;
    this.#deferred = true;
    this.#clock.soon(this.#onDeferred);
  }

  /** Applies nothing until `resume`. */
  pause(): void {
    this.#paused = true;
  }

  /**
   * Resumes applying entries after `pause`. `applied` is the state machine's current index, which
   * may have changed if a snapshot was restored. If the log has become shorter, applying stops at
   * its new end.
   */
  resume(applied: Index): void {
    this.#paused = false;
    this.#applied = applied;
    this.#target = Math.max(Math.min(this.#target, this.#port.last()), applied);
    this.#next();
  }

  #next(): void {
    try {
      this.#applyForTurn();
    } catch (error) {
      if (!(error instanceof UnreadableEntry)) throw error;
      this.#paused = true;
    }
  }

  #applyForTurn(): void {
    const start = this.#clock.now();
    let until = start + TURN_MS;
    while (!this.#paused && this.#target > this.#applied) {
      if (this.#clock.now() >= until) {
        this.#deferred = true;
        this.#clock.defer(this.#onDeferred);
        return;
      }
      const range = this.#nextRange();
      if (range.some(isLarge)) until = start + LARGE_TURN_MS;
      this.#apply(range);
    }
  }

  readonly #onDeferred = (): void => {
    this.#deferred = false;
    this.#next();
  };

  #nextRange(): readonly Entry[] {
    const end = Math.min(this.#target, this.#applied + RANGE_ENTRIES_MAX);
    const next = this.#port.entries(this.#applied, end);
    const large = next.findIndex(isLarge);
    return large === -1 ? next : next.slice(0, large + 1);
  }

  #apply(range: readonly Entry[]): void {
    const through = range.at(-1)?.index;
    assert(
      through !== undefined,
      () => `Cannot apply entries ${this.#applied + 1} to ${this.#target}: they are not in the log`,
    );
    const normal = range.filter(({ kind }) => kind === 'normal');
    if (!this.#machine.apply(normal, through)) {
      this.#paused = true;
      if (this.#machine.room?.isWaiting === true) this.#stayAt(this.#machine.applied, range);
      else this.#port.onDamaged();
      return;
    }
    this.#applied = through;
    this.#port.onApplied(range, through);
  }

  /** A machine without room has stopped within `range`, or gone back to before it. */
  #stayAt(applied: Index, range: readonly Entry[]): void {
    const taken = range.filter(({ index }) => index <= applied);
    this.#applied = applied;
    if (taken.length > 0) this.#port.onApplied(taken, applied);
  }
}

function isLarge({ data }: Entry): boolean {
  return data.length >= LARGE_ENTRY_BYTES;
}

interface Wait {
  readonly index: Index;
  readonly done: () => void;
}

/** Callbacks that wait for a log index to be applied. */
export class AppliedWaits {
  readonly #waits = new Set<Wait>();

  get size(): number {
    return this.#waits.size;
  }

  /** Calls `done` once `index` is applied, or on `close`. Returns a cancel function. */
  add(index: Index, done: () => void): () => void {
    const wait = { index, done };
    this.#waits.add(wait);
    return () => void this.#waits.delete(wait);
  }

  /** Runs the callbacks that wait for indexes up to `applied`. */
  reached(applied: Index): void {
    for (const wait of this.#waits) {
      if (wait.index > applied) continue;
      this.#waits.delete(wait);
      wait.done();
    }
  }

  /** Runs all remaining callbacks without waiting for their indexes. */
  close(): void {
    this.reached(Number.POSITIVE_INFINITY);
  }
}
