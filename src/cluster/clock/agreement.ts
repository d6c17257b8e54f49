/** Finds the time that a majority of the voters has. Nothing here does I/O. */

/** Two clocks agree if they differ by at most this much. */
export const AGREED_MS = 2000;

/** What a node knows of the other clocks. Each offset is that clock minus its own. */
export interface Comparison {
  /** The offsets of the voters that have answered, with 0 for this node if it votes. */
  readonly offsetsMs: readonly number[];
  /** The number of all voters. */
  readonly voters: number;
  /** The offsets of the times that other nodes have found a majority for. */
  readonly reportedMs: readonly number[];
}

/** The result of a comparison. */
export interface Agreement {
  /** `majority`: this node has counted one. `reported`: another node has. */
  readonly kind: 'majority' | 'reported' | 'none';
  /** What to add to this node's clock to get the cluster's time. */
  readonly correctionMs: number;
  /** How far this node's clock is ahead of the majority's, or else of the furthest other one. */
  readonly aheadMs: number;
}

/** A node keeps its own clock unless a majority has another time. */
export function agreementOf({ offsetsMs, voters, reportedMs }: Comparison): Agreement {
  const supportOf = (offsetMs: number): number[] =>
    offsetsMs.filter((other) => Math.abs(other - offsetMs) <= AGREED_MS);
  for (const correctionMs of [0, ...offsetsMs]) {
    const support = supportOf(correctionMs).sort((a, b) => a - b);
    if (2 * support.length <= voters) continue;
    return {
      kind: 'majority',
      correctionMs,
      aheadMs: 0 - (support[support.length >> 1] as number),
    };
  }
  const [reported] = reportedMs;
  if (reported !== undefined) {
    const correctionMs = Math.abs(reported) <= AGREED_MS ? 0 : reported;
    return { kind: 'reported', correctionMs, aheadMs: 0 - reported };
  }
  const furthest = offsetsMs.reduce((a, b) => (Math.abs(b) > Math.abs(a) ? b : a), 0);
  return { kind: 'none', correctionMs: 0, aheadMs: 0 - furthest };
}
