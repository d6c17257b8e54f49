import type { Index, Term } from '../raft/entry.ts';
import type { RaftStatus } from '../raft/status.ts';
import type { ChainState } from './state.ts';

/**
 * The status that a node reports to the coordinator, which manages a replication chain's members.
 */
export interface ChainReport {
  /**
   * The node's current epoch (version of the replication chain's membership). The other fields
   * describe the node's state in this epoch.
   */
  readonly epoch: Term;
  /** Index of the last entry in the node's log. */
  readonly lastIndex: Index;
  readonly lastEpoch: Term;
  /** Whether the node may have lost entries. If so, it must catch up before it can be a member. */
  readonly isRecovering: boolean;
  /**
   * Whether the node should leave the chain if possible, because its disk is full or slow, or
   * because it is stopping.
   */
  readonly shouldLeave: boolean;
  /**
   * Whether the node restarted during this epoch (version of the chain's membership). If so, it
   * cannot act as a chain member until the coordinator starts a new epoch.
   */
  readonly needsEpoch: boolean;
  /**
   * Whether the node knows of a committed log entry that was created in its current epoch (version
   * of the chain's membership).
   */
  readonly hasBegun: boolean;
  /** Whether the node has all entries that its predecessor reported as committed. */
  readonly isCaughtUp: boolean;
  /** Whether the node is a chain member whose successor does not respond. */
  readonly isBlocked: boolean;
}

/** Builds this node's status report for the coordinator. */
export function reportOf(state: ChainState): ChainReport {
  const { epoch, log, current } = state;
  return {
    epoch,
    lastIndex: log.last,
    lastEpoch: log.lastPosition.term,
    isRecovering: state.recovering,
    shouldLeave: state.fitness !== 'fit',
    needsEpoch: epoch <= state.restoredEpoch,
    hasBegun: state.hasBegun,
    isCaughtUp: current !== null && current.verified >= current.commitBefore,
    isBlocked: isBlocked(state),
  };
}

/** Whether this node is in the replication chain and the next node in it does not answer. */
export function isBlocked({ place, isTail, settings }: ChainState): boolean {
  const [link] = place === null || isTail ? [] : place.links.values();
  return link !== undefined && link.unanswered * settings.retryMs >= settings.patienceMs;
}

/** Returns this node's status in the replication chain, in the same format as a Raft status. */
export function statusOf(state: ChainState): RaftStatus {
  const { settings, log, commit, applied, config, recovering } = state;
  return {
    id: settings.id,
    group: settings.group,
    ...state.leadership,
    vote: null,
    commit,
    applied,
    durable: state.writes.durable,
    first: log.first,
    last: log.last,
    config,
    configIndex: 0,
    recovering,
    transferring: null,
    uncommittedBytes: log.bytes(commit, log.last),
    progress: [...(state.place?.links.values() ?? [])].map((link) => ({
      id: link.to,
      state: link.stage,
      match: link.received,
      next: (link.sent ?? commit) + 1,
      inflightMessages: 0,
      inflightBytes: log.bytes(link.received, link.sent ?? link.received),
      recentlyActive: link.unanswered <= 1,
      recovering: false,
    })),
  };
}
