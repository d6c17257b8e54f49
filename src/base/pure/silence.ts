/** How limits on a node's silence follow the election timeout, which the operator chooses. */

/** A holder may be silent for this many election timeouts. A new copy costs more than a leader. */
export const SILENT_TIMEOUTS = 2;

/** The election timeout for which the fixed limits were chosen. */
const USUAL_ELECTION_MS = 1000;

/** The default of `--cut-off`. It must outlast an election, which can take two timeouts. */
const CUT_OFF = { leastMs: 10_000, timeouts: 3 };

interface ElectionTiming {
  readonly electionTimeoutMs: number;
}

/** Returns `limitMs`, plus the additional silence that a long election timeout allows. */
export function extendedMs(limitMs: number, { electionTimeoutMs }: ElectionTiming): number {
  return limitMs + SILENT_TIMEOUTS * Math.max(0, electionTimeoutMs - USUAL_ELECTION_MS);
}

/** Returns how long a holder goes on without a majority, unless the operator has chosen that. */
export function defaultCutOffMs({ electionTimeoutMs }: ElectionTiming): number {
  return Math.max(CUT_OFF.leastMs, CUT_OFF.timeouts * electionTimeoutMs);
}
