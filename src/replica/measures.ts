import { Histogram } from '../base/histogram.ts';

/**
 * Counters since node start, summed over all groups so that they survive unloading a group. They
 * are exported as the `quorlite_…` metrics in docs/monitoring.md.
 */
export class Measures {
  /** Execution times of SQLite requests, including the wait for a thread. */
  readonly reads: Histogram = new Histogram();
  readonly writes: Histogram = new Histogram();
  /** Time from appending an entry on the leader until it is committed and applied there. */
  readonly commits: Histogram = new Histogram();
  /** Counts of chain reads: `clean` ones were served locally, `dirty` ones waited for the tail. */
  readonly chainReads: Record<'clean' | 'dirty', number> = { clean: 0, dirty: 0 };
  /** The number of requests sent to a chain's tail for its commit index. */
  versionQueries = 0;
  /** The number of checkpoints, and how many of them shortened the log. */
  checkpoints = 0;
  compactions = 0;
  /** The number of snapshots sent to other nodes and installed from other nodes. */
  copiesSent = 0;
  copiesInstalled = 0;
  /**
   * `joins` counts join requests and member reconnections. The next two counters split the
   * reconnections by whether the member's addresses stayed the same.
   */
  joins = 0;
  joinsOfMembers = 0;
  joinsWithNewAddress = 0;
}
