import type { Config } from './config.ts';
import type { Effects, Leadership } from './effects.ts';
import { noEffects } from './outbox.ts';
import { askLeader, driveReads, sendReadAnswers } from './reads.ts';
import { becomeFollower } from './roles.ts';
import { sendAppends, sendHeartbeats } from './sending.ts';
import type { Leader, State } from './state.ts';
import { leadershipOf } from './status.ts';
import { appointSuccessor, continueTransfer, yieldLeadership } from './transfer.ts';

/**
 * Returns the work that the caller must now perform, such as disk writes and messages to send, or
 * null if there is none. This is called once per event loop turn. All entries proposed during a
 * turn therefore share one disk write, and one append message per follower.
 */
export function takeEffects(state: State): Effects | null {
  if (state.role.kind === 'leader') drive(state, state.role);
  else askLeader(state);
  sendReadAnswers(state);
  const hardState = { term: state.term, vote: state.vote };
  const write = state.writes.take(state.log, hardState, state.commit);
  const outbox = state.outbox.take(state.writes.done);
  const apply = takeApply(state);
  const leadership = takeLeadership(state, leadershipOf(state));
  const config = takeConfig(state);
  const recovering = takeRecovering(state);
  const quiet = write === null && outbox === null && apply === null;
  if (quiet && leadership === null && config === null && recovering === null) return null;
  // The fields are listed, because spreading them is much slower.
  const { sendNow, sendAfter, reads, failedReads, snapshots, protocolErrors } = outbox ?? NOTHING;
  return {
    sendNow,
    sendAfter,
    reads,
    failedReads,
    snapshots,
    protocolErrors,
    write,
    apply,
    leadership,
    config,
    recovering,
  };
}

const NOTHING = noEffects();

function drive(state: State, leader: Leader): void {
  driveReads(state, leader);
  sendAppends(state, leader);
  yieldLeadership(state, leader);
  continueTransfer(state, leader);
  if (!leader.leaving) return;
  // The entry that removes this leader from the cluster is committed. Tell the other members before
  // stepping down, or they would not learn of the commit until the next election. The openraft
  // library had that bug.
  sendHeartbeats(state, leader, 'all');
  appointSuccessor(state, leader);
  becomeFollower(state, state.term, null);
}

/** Returns the next range to apply. Entries must be both committed and locally durable. */
export function takeApply(state: Pick<State, 'commit' | 'writes' | 'applying'>): Effects['apply'] {
  const through = Math.min(state.commit, state.writes.durable);
  if (through <= state.applying) return null;
  const after = state.applying;
  state.applying = through;
  return { after, through };
}

/** Returns `next` if the term, role or leader changed since the last call, and null otherwise. */
export function takeLeadership(
  state: { readonly told: { leadership: Leadership } },
  next: Leadership,
): Leadership | null {
  const { leadership: told } = state.told;
  if (next.term === told.term && next.role === told.role && next.leader === told.leader) {
    return null;
  }
  state.told.leadership = next;
  return next;
}

function takeConfig(state: State): Config | null {
  if (state.config === state.told.config) return null;
  state.told.config = state.config;
  return state.config;
}

/**
 * Returns `state.recovering` if it has changed since the last call, and null otherwise. That flag
 * means that the node's log may have lost entries that the node had acknowledged.
 */
export function takeRecovering(state: {
  readonly recovering: boolean;
  readonly told: { recovering: boolean };
}): boolean | null {
  if (state.recovering === state.told.recovering) return null;
  state.told.recovering = state.recovering;
  return state.recovering;
}
