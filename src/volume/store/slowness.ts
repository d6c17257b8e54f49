/**
 * Decides whether a volume is slow, and why. It gets only waits that the user can avoid, and
 * measures the time in which at least one runs, so many threads count no more than one.
 */

import { must } from '../../base/pure/assert.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { WaitingPaths } from './waiting-paths.ts';

/** Why something has waited. Each cause has its own remedy. */
export type SlowCause =
  | 'unsynced commit'
  | 'synced commit'
  | 'change'
  | 'log'
  | 'flush for a call'
  | 'flush for an answer';

/** The main cause of a slow period, and the deepest path that has half of its waiting. */
export interface SlowFinding {
  readonly cause: SlowCause;
  readonly path: string;
  /** The part of the period in which something has waited. */
  readonly share: number;
}

const PERIOD_MS = 30_000;

/** A period is slow if something has waited for more than this part of it. */
const SHARE_MAX = 0.5;

/** So many periods in a row make a volume slow, or end that. */
const PERIODS = { slow: 4, quick: 2 };

/** A longer wait is due to an outage or a large commit, which no setting would spare. */
const WAIT_MS_MAX = 1000;

/** The slowness of one mount. It sets no timer. */
export class Slowness {
  readonly #clock: Clock;
  #period = new Period();
  #endsAt: number;
  #streak = { slow: 0, quick: 0 };
  #finding: SlowFinding | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#endsAt = clock.now() + PERIOD_MS;
  }

  /** Returns null unless the volume is slow now. */
  find(): SlowFinding | null {
    this.#advance();
    return this.#finding;
  }

  /** Counts a wait that ends now. */
  add(cause: SlowCause, path: string, ms: number): void {
    this.#advance();
    if (ms <= WAIT_MS_MAX) this.#period.add(cause, path, { ms, endedAt: this.#clock.now() });
  }

  #advance(): void {
    while (this.#clock.now() >= this.#endsAt) {
      this.#onPeriod(this.#period.finding);
      this.#period = new Period();
      this.#endsAt += PERIOD_MS;
    }
  }

  #onPeriod(finding: SlowFinding | null): void {
    const { slow, quick } = this.#streak;
    this.#streak = finding === null ? { slow: 0, quick: quick + 1 } : { slow: slow + 1, quick: 0 };
    if (this.#streak.quick >= PERIODS.quick) this.#finding = null;
    if (this.#streak.slow >= PERIODS.slow) this.#finding = finding;
  }
}

interface EndedWait {
  readonly ms: number;
  readonly endedAt: number;
}

/** The time that waits have covered. It can be too low if a later wait ends first. */
class CoveredTime {
  ms = 0;
  #endedAt = -Infinity;

  /** Returns how much the wait has added. */
  add({ ms, endedAt }: EndedWait): number {
    const addedMs = Math.min(ms, endedAt - this.#endedAt);
    this.ms += addedMs;
    this.#endedAt = endedAt;
    return addedMs;
  }
}

class Period {
  /** A flush is a part of the wait of its call or answer, so the two are not added. */
  readonly #covered = { flushes: new CoveredTime(), others: new CoveredTime() };
  readonly #causes = new Map<SlowCause, { time: CoveredTime; paths: WaitingPaths }>();

  /** Null if the period was not slow. */
  get finding(): SlowFinding | null {
    const { flushes, others } = this.#covered;
    const share = Math.min(1, Math.max(flushes.ms, others.ms) / PERIOD_MS);
    if (share <= SHARE_MAX) return null;
    const isFlushing = flushes.ms > others.ms / 2;
    const causes = [...this.#causes].filter(([cause]) => isFlush(cause) === isFlushing);
    causes.sort(([, a], [, b]) => b.time.ms - a.time.ms);
    const [cause, { time, paths }] = must(causes[0], () => 'A slow period has no wait');
    const deepest = paths.longest.findLast(({ waitedMs }) => waitedMs > time.ms / 2);
    return { cause, path: deepest?.path ?? '.', share };
  }

  add(cause: SlowCause, path: string, wait: EndedWait): void {
    const own = this.#causes.get(cause) ?? { time: new CoveredTime(), paths: new WaitingPaths() };
    this.#causes.set(cause, own);
    own.paths.add(path, own.time.add(wait));
    this.#covered[isFlush(cause) ? 'flushes' : 'others'].add(wait);
  }
}

function isFlush(cause: SlowCause): boolean {
  return cause === 'flush for a call' || cause === 'flush for an answer';
}
