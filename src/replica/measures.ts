import { Histogram } from '../base/histogram.ts';

/**
 * What a node counts about all of its groups together, since it started: a group that sleeps takes
 * nothing with it. Whoever does something counts it here; `quorlite_…` in docs/monitoring.md.
 */
export class Measures {
  /** Requests that SQLite has executed, waiting for a thread included. */
  readonly reads: Histogram = new Histogram();
  readonly writes: Histogram = new Histogram();
  /** From the place of an entry in the leader's log until it is committed and applied there. */
  readonly commits: Histogram = new Histogram();
  /** Reads of chains that needed no other node, and those that waited for the tail. */
  readonly chainReads: Record<'clean' | 'dirty', number> = { clean: 0, dirty: 0 };
  /** Messages that asked a tail for the committed version. */
  versionQueries = 0;
  /** Times that a state was made durable, and that the log became shorter by that. */
  checkpoints = 0;
  compactions = 0;
  /** Copies of a state that another node took, and that this node took from another. */
  copiesSent = 0;
  copiesInstalled = 0;
  /**
   * Nodes that asked to be let in, and members that came back after their connection had ended. Of
   * these, some had the addresses that they had before, and some had others.
   */
  joins = 0;
  joinsOfMembers = 0;
  joinsWithNewAddress = 0;
}
