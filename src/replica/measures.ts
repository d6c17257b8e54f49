import { Histogram } from '../base/histogram.ts';

/**
 * Counters since node start. All groups share them, so no counts are lost when an idle group is
 * unloaded. They are exported as the `quorlite_…` metrics in docs/monitoring.md.
 */
export class Measures {
  /** Execution times of read requests, including any wait for a worker thread. */
  readonly reads: Histogram = new Histogram();
  /** Execution times of write requests, including any wait for a worker thread. */
  readonly writes: Histogram = new Histogram();
  /** Time from appending an entry on the leader until it is committed and applied there. */
  readonly commits: Histogram = new Histogram();
  /**
   * Counts of reads under chain replication. A `clean` read was served locally at once. A `dirty`
   * read first waited for the chain's tail to confirm what is committed.
   */
  readonly chainReads: Record<'clean' | 'dirty', number> = { clean: 0, dirty: 0 };
  /** How many times this node asked a chain's tail for the commit index. */
  versionQueries = 0;
  /** The number of checkpoints written. */
  checkpoints = 0;
  /** How many times old entries were removed from a log. */
  compactions = 0;
  /** The number of snapshots sent to other nodes. */
  snapshotsSent = 0;
  /** The number of snapshots received from other nodes and installed. */
  copiesInstalled = 0;
  /** The number of join requests plus the number of reconnections by existing members. */
  joins = 0;
  /** How many times a member reconnected with unchanged addresses. */
  joinsOfMembers = 0;
  /** How many times a member reconnected with a new address. */
  joinsWithNewAddress = 0;
}
