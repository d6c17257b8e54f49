import { assert } from '../../base/pure/assert.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { committedInTerm, maybeCommit } from './commit.ts';
import { changeConfig } from './config-change.ts';
import type { Config, ConfigChange } from './config.ts';
import type { Index, Term } from './entry.ts';
import { syncPeers } from './membership.ts';
import { appendCommands, appendConfig } from './own-entries.ts';
import { hasQuorum, isJoint, participants } from './quorum.ts';
import type { Leader, State } from './state.ts';

/**
 * An accepted proposal. Its entries are in the leader's log starting at index `first`, but are not
 * committed yet. The outcome is known once the entry at that index is applied. If its term equals
 * `term`, the proposal succeeded. Otherwise another leader has overwritten it.
 */
export interface Accepted {
  readonly ok: true;
  readonly first: Index;
  readonly term: Term;
}

/** The proposal was rejected and had no effect. `leader` is the node to retry on, if known. */
export interface Refused<Reason> {
  readonly ok: false;
  readonly reason: Reason;
  readonly leader: NodeId | null;
}

/** The reason why a node currently rejects proposals. */
export type RefusalReason = 'not-leader' | 'transferring' | 'overloaded' | 'removed';

/** The result of a proposal. */
export type Proposal = Accepted | Refused<RefusalReason>;

/** The result of proposing a membership change. `detail` explains a rejection and may be empty. */
export type ConfigProposal =
  | Accepted
  | (Refused<RefusalReason | 'pending' | 'not-ready' | 'invalid'> & { readonly detail: string });

/** Returns why a proposal would be rejected now, or null if it would be accepted. */
export function refusal(state: State): RefusalReason | null {
  const leader = leaderOrRefusal(state);
  if (typeof leader === 'string') return leader;
  // `unfit` means that this leader's database is damaged or missing. It will transfer leadership.
  if (state.fitness === 'unfit') return 'transferring';
  const uncommitted = state.log.bytes(state.commit, state.log.last);
  return uncommitted > state.settings.uncommittedBytesMax ? 'overloaded' : null;
}

/** Appends state machine commands to the log, either all or none. */
export function propose(state: State, payloads: readonly Uint8Array[]): Proposal {
  assert(payloads.length > 0, () => 'A proposal must have at least one entry');
  const reason = refusal(state);
  if (reason !== null) return { ok: false, reason, leader: state.leader };
  return { ok: true, first: appendCommands(state, payloads), term: state.term };
}

/**
 * Appends a membership change to the log. The change is rejected if an earlier one is still
 * pending, or if the leader has not yet committed an entry in its own term. Without these rules,
 * two successive leaders could make different changes to the same configuration. The two resulting
 * configurations could have majorities that do not overlap (Ongaro, raft-dev 2015).
 */
export function proposeConfig(state: State, change: ConfigChange): ConfigProposal {
  const { leader: known } = state;
  const leader = leaderOrRefusal(state);
  if (typeof leader === 'string') return { ok: false, reason: leader, leader: known, detail: '' };
  if (!committedInTerm(state, leader)) {
    return { ok: false, reason: 'not-ready', leader: known, detail: '' };
  }
  if (state.configPending || isJoint(state.config)) {
    return { ok: false, reason: 'pending', leader: known, detail: '' };
  }
  const outcome = changeConfig(state.config, change);
  if (!outcome.ok) return { ok: false, reason: 'invalid', leader: known, detail: outcome.text };
  if (!canCommit(state, leader, outcome.config)) {
    const detail = 'the leader cannot reach a majority of the voters in the new configuration';
    return { ok: false, reason: 'not-ready', leader: known, detail };
  }
  const first = appendConfig(state, outcome.config);
  syncPeers(state, leader);
  // With fewer voters, existing entries may now have a majority.
  maybeCommit(state, leader);
  return { ok: true, first, term: state.term };
}

/**
 * Whether the leader can reach a quorum of the voters in the proposed `config`. A configuration
 * takes effect as soon as it is appended to the log. If no quorum were reachable, the group would
 * be stuck: it could neither commit the change nor elect a new leader.
 */
function canCommit({ id: self }: State, { peers }: Leader, config: Config): boolean {
  return hasQuorum(config, (id) => id === self || peers.get(id)?.isFollowing === true);
}

/** Returns the leader state if this node accepts proposals, or else the reason why it does not. */
function leaderOrRefusal(state: State): Leader | RefusalReason {
  const { role } = state;
  if (role.kind !== 'leader') return isRemoved(state) ? 'removed' : 'not-leader';
  if (role.transfer !== null) return 'transferring';
  // A leader that is no longer a voter is being removed. It finishes replicating its existing
  // entries, but accepts no new ones (Raft thesis 4.2.2).
  return state.isVoter ? role : 'removed';
}

/** Whether the group has members and this node is not one of them. */
function isRemoved({ config, id }: State): boolean {
  return config.voters.length > 0 && !participants(config).has(id);
}
