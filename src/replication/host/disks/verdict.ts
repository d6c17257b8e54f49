/** Decides from a row of comparisons whether a disk is sick. */

import { SLOW_SYNC_MS } from '../../journal/sync-timer.ts';

/** A disk is far slower than another if its syncs take this many times as long. */
const FAR_SLOWER = 10;

/** A disk is sick at this score. A bad comparison adds one, and a good one takes two away. */
const SICK_SCORE = 20;

/** A late comparison counts for at most this many, so one long pause makes no disk sick. */
const LATE_ROUNDS_MAX = 8;

/** What a node thinks of its disk. */
export interface DiskVerdict {
  readonly isSick: boolean;
  readonly score: number;
}

/** The verdict on a disk that gives no cause for doubt. */
export const WELL: DiskVerdict = { isSick: false, score: 0 };

/** The time of a sync on this node and on the other voters, at about the same moment. */
export interface DiskComparison {
  readonly ownMs: number;
  readonly hangs: boolean;
  /** The rounds since the previous comparison. More than one if the process was blocked. */
  readonly rounds: number;
  readonly peers: readonly { readonly ms: number; readonly hasData: boolean }[];
}

/** Returns the verdict after one more comparison. */
export function nextVerdict(before: DiskVerdict, comparison: DiskComparison): DiskVerdict {
  const isWorse = isFarSlower(comparison);
  if (comparison.hangs && (isWorse || before.isSick)) return { isSick: true, score: SICK_SCORE };
  // A disk that crawls also blocks the process. That must not put off the verdict.
  const rounds = before.score > 0 ? Math.min(comparison.rounds, LATE_ROUNDS_MAX) : 1;
  const score = isWorse
    ? Math.min(SICK_SCORE, before.score + rounds)
    : Math.max(0, before.score - 2);
  return { isSick: before.isSick ? score > 0 : score === SICK_SCORE, score };
}

/** A hand-over helps only if most peers are faster, and one of those can serve. */
function isFarSlower({ ownMs, peers }: DiskComparison): boolean {
  if (ownMs < SLOW_SYNC_MS) return false;
  const faster = peers.filter(({ ms }) => FAR_SLOWER * ms <= ownMs);
  return 2 * faster.length > peers.length && faster.some(({ hasData }) => hasData);
}
