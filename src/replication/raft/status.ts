import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Config } from './config.ts';
import type { Leadership, Role } from './effects.ts';
import type { Index, Term } from './entry.ts';
import type { ProgressState } from './progress.ts';
import type { State } from './state.ts';

/** A node's Raft state, for status output, metrics and tests. */
export interface RaftStatus {
  readonly id: NodeId;
  readonly group: GroupId;
  readonly role: Role;
  readonly term: Term;
  readonly vote: NodeId | null;
  readonly leader: NodeId | null;
  readonly commit: Index;
  readonly applied: Index;
  /** The last log index that is durable on this node. */
  readonly durable: Index;
  readonly first: Index;
  readonly last: Index;
  readonly config: Config;
  /**
   * Log index of the current configuration. The configuration is committed if `commit` is at least
   * this index.
   */
  readonly configIndex: Index;
  readonly recovering: boolean;
  /** The target of the leadership transfer in progress, or null. */
  readonly transferring: NodeId | null;
  readonly uncommittedBytes: number;
  /** Replication progress of each peer; empty unless this node is the leader. */
  readonly progress: readonly PeerStatus[];
}

/** The leader's view of one peer's replication progress. */
export interface PeerStatus {
  readonly id: NodeId;
  readonly state: ProgressState;
  readonly match: Index;
  readonly next: Index;
  readonly inflightMessages: number;
  readonly inflightBytes: number;
  readonly recentlyActive: boolean;
  readonly recovering: boolean;
}

/** Returns a copy of the node's current Raft status. */
export function statusOf(state: State): RaftStatus {
  const { role, log } = state;
  const leader = role.kind === 'leader' ? role : null;
  return {
    id: state.id,
    group: state.settings.group,
    role: roleOf(state),
    term: state.term,
    leader: state.leader,
    vote: state.vote,
    commit: state.commit,
    applied: state.applied,
    durable: state.writes.durable,
    first: log.first,
    last: log.last,
    config: state.config,
    configIndex: state.configs.currentIndex,
    recovering: state.recovering,
    transferring: leader?.transfer?.to ?? null,
    uncommittedBytes: log.bytes(state.commit, log.last),
    progress:
      leader === null
        ? []
        : [...leader.peers.values()].map((progress) => ({
            id: progress.id,
            state: progress.state,
            match: progress.match,
            next: progress.next,
            inflightMessages: progress.inflight.count,
            inflightBytes: progress.inflight.bytes,
            recentlyActive: progress.recentlyActive,
            recovering: progress.recovering,
          })),
  };
}

/** Returns this node's view of the current term, its own role and the leader. */
export function leadershipOf(state: State): Leadership {
  return { term: state.term, role: roleOf(state), leader: state.leader };
}

/** Returns the node's role. A follower that is not a voter is reported as a learner. */
export function roleOf({ role: { kind }, isVoter }: State): Role {
  return kind === 'follower' && !isVoter ? 'learner' : kind;
}
