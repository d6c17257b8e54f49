import { Histogram } from '../../base/pure/histogram.ts';

/**
 * The node's counters since startup. They are kept per node and not per database, so no counts are
 * lost when an idle database is closed. docs/guide/monitoring.md lists the metrics that export
 * them.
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
  /** How many times this node asked the last node of a replication chain for the commit index. */
  versionQueries = 0;
  /** The number of checkpoints written. */
  checkpoints = 0;
  /** How many times old entries were removed from a log. */
  compactions = 0;
  /** The number of snapshots sent to other nodes. */
  snapshotsSent = 0;
  /** The number of snapshots received from other nodes and installed. */
  copiesInstalled = 0;
  /** The same, without those of the group that defines the cluster. */
  dataCopiesInstalled = 0;
  /** How many times a node asked to join the cluster, or an existing member reconnected. */
  joins = 0;
  /** How many times a member reconnected with unchanged addresses. */
  joinsOfMembers = 0;
  /** How many times a member reconnected with a new address. */
  joinsWithNewAddress = 0;
}
