import { problemsOf } from '../../base/pure/problems/list.ts';
import { Scope, type ScopePorts } from '../../base/system/scope.ts';
import type { DiskWatch } from './disks/disk-watch.ts';

/** The timer's period is half an election timeout, but short delays harm no node. */
const PERIOD_MS_MIN = 500;

/** A timer is late after this part of its period. Such a node is near to an election. */
const LATE_SHARE = 0.8;

/** A node is starved after this many late timers. A few are pauses, or the work of its start. */
const LATE_TIMERS = 5;

/** A late timer counts for this many further ones. */
const REMEMBERED_TIMERS = 60;

type StarvationParts = ScopePorts & { readonly disks: Pick<DiskWatch, 'problem'> };

/** Finds out from late timers whether this process runs too seldom for its election timeout. */
export class StarvationWatch {
  /** It stays true until no recent timer was late, so that one episode has one warning. */
  isStarved = false;
  readonly #parts: StarvationParts;
  readonly #scope: Scope;
  readonly #periodMs: number;
  /** The delays of the recent timers, oldest first. */
  readonly #delaysMs: number[] = [];
  #setAt: number;

  constructor(parts: StarvationParts, options: { readonly electionTimeoutMs: number }) {
    this.#parts = parts;
    this.#scope = new Scope(parts);
    this.#periodMs = Math.max(PERIOD_MS_MIN, options.electionTimeoutMs / 2);
    this.#setAt = parts.clock.now();
    this.#scope.every(this.#periodMs, () => this.#onTimer());
  }

  close(): void {
    this.#scope.stop();
  }

  #onTimer(): void {
    const { clock, disks, logger } = this.#parts;
    const now = clock.now();
    // A sick disk can block the process too, and has a report of its own.
    this.#delaysMs.push(disks.problem === null ? now - this.#setAt - this.#periodMs : 0);
    if (this.#delaysMs.length > REMEMBERED_TIMERS) this.#delaysMs.shift();
    this.#setAt = now;
    const late = this.#delaysMs.filter((ms) => ms >= LATE_SHARE * this.#periodMs);
    if (!this.isStarved && late.length >= LATE_TIMERS) {
      this.isStarved = true;
      const delayMs = Math.round(Math.max(...late));
      problemsOf(logger).raise({ kind: 'starved', fields: { delayMs } });
    } else if (this.isStarved && late.length === 0) {
      this.isStarved = false;
      problemsOf(logger).clear({ kind: 'starved' });
    }
  }
}
