/** Judges how near a volume is to its limits. The console loads this file. */

import type { LimitShare } from '../../base/pure/node-figures.ts';
import type { ProblemReport } from '../../base/pure/problems/problem.ts';

/** The first share is that of the alert. A write that does not fit fails before 100 %. */
const PERCENT = { warning: 80, error: 99 };

/** Says how much of one limit a volume uses. */
export function shareText(volume: string, { resource, percent }: LimitShare): string {
  return `The volume ${volume} is at ${percent} % of its limit on ${resource}`;
}

/** Returns null unless the volume is near a limit. The largest of `shares` comes first. */
export function limitProblemOf(
  volume: string,
  shares: readonly LimitShare[],
): ProblemReport | null {
  const [nearest] = shares;
  if (nearest === undefined || nearest.percent < PERCENT.warning) return null;
  // Further SQLite files are stored as bytes, so no call fails.
  const isFull = shares.some((one) => one.percent >= PERCENT.error && one.resource !== 'databases');
  const level = isFull ? 'error' : 'warning';
  return { kind: 'volume-near-limit', subject: volume, level, message: shareText(volume, nearest) };
}
