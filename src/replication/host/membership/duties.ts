import type { NodeId } from '../../../base/pure/ids.ts';
import type { MemberRole } from '../../../base/pure/role.ts';
import type { Config, ConfigStep, Member } from '../../raft/config.ts';

/** So many voters outlast the loss of one node. */
const SAFE_VOTERS = 3;

/** The leader's view of the members of its group. */
export interface MemberView {
  /** Whether the member is reachable and caught up, so it would not delay commits. */
  isCurrent(id: NodeId): boolean;
  /** Whether the member has been unreachable long enough for a standby to replace it. */
  isLost(id: NodeId): boolean;
  /** Whether a leaving member can be removed because no database needs it any more. */
  isFree(id: NodeId): boolean;
}

/**
 * Returns the next steps that promote, demote or remove members according to their assigned roles.
 * The list is empty if there is nothing to do.
 *
 * A standby is a spare member that normally does not vote. It is promoted to replace an unreachable
 * or leaving voter, or to make the number of voters odd. It is demoted again when a regular voter
 * has caught up and can take its place.
 */
export function nextSteps(config: Config, view: MemberView): readonly ConfigStep[] {
  const { members, voters, learners } = config;
  const withRole = (ids: readonly NodeId[], role: MemberRole): readonly Member[] =>
    members.filter((member) => ids.includes(member.id) && member.role === role);
  const free = members.find(({ id, role }) => role === 'leaving' && view.isFree(id));
  if (free !== undefined) return removal(config, free.id, view);
  const waiting = members.filter(({ id, role }) => learners.includes(id) && hasVote(role));
  const back = waiting.find(({ id }) => view.isCurrent(id));
  if (back !== undefined) {
    const standIns = withRole(voters, 'standby').slice(0, 1);
    return [promote(back.id), ...standIns.map(({ id }) => demote(id))];
  }
  const [replica] = withRole(voters, 'replica');
  if (replica !== undefined) {
    const steps = [demote(replica.id), ...replacement(config, replica.id, view)];
    if (voters.length > 1 || steps.length > 1) return steps;
  }
  const [leaving] = withRole(voters, 'leaving');
  const lost = voters.find((id) => view.isLost(id)) ?? leaving?.id ?? null;
  if (lost === null && voters.length % 2 === 1) return [];
  const standby = replacement(config, lost, view);
  if (lost !== null && standby.length > 0) return [demote(lost), ...standby];
  return voters.length % 2 === 0 ? standby : [];
}

/** Returns the steps that remove a member and, if it was a voter, promote a standby. */
export function removal(
  config: Config,
  id: NodeId,
  view: Pick<MemberView, 'isCurrent'>,
): readonly ConfigStep[] {
  const isVoter = config.voters.includes(id);
  return [{ kind: 'remove', id }, ...(isVoter ? replacement(config, id, view) : [])];
}

/**
 * Whether the removal of member `id` must wait until one of the `wanted` members can take its vote.
 * A lost node delays nothing, neither as the one that leaves nor as its successor.
 */
export function awaitsSuccessor(
  config: Config,
  id: NodeId,
  wanted: readonly Member[],
  view: Pick<MemberView, 'isCurrent' | 'isLost'>,
): boolean {
  const { voters } = config;
  if (!voters.includes(id) || voters.length > SAFE_VOTERS) return false;
  // A node with a new data directory can join only when its id is free.
  if (wanted.some((one) => one.id === id)) return false;
  const candidates = wanted.filter((one) => canVote(one) && !voters.includes(one.id));
  const successors = candidates.filter((one) => !view.isLost(one.id));
  if (successors.length === 0 || view.isLost(id)) return false;
  return replacement(config, id, view).length === 0;
}

/** Whether the leader must keep polling for members to promote, demote or remove. */
export function hasPendingChanges({ members, voters, learners }: Config): boolean {
  return members.some(({ id, role }) => {
    if (role === 'standby' || role === 'leaving') return true;
    return hasVote(role) ? learners.includes(id) : voters.includes(id);
  });
}

/** Whether the leader has nothing to change as long as all members but `absent` are well. */
export function isSettled(config: Config, absent: readonly NodeId[]): boolean {
  const isCurrent = (id: NodeId): boolean => !absent.includes(id);
  const view = { isCurrent, isLost: () => false, isFree: () => true };
  return nextSteps(config, view).length === 0;
}

/** Whether nodes with this role normally vote. */
export function hasVote(role: MemberRole): boolean {
  return role === 'voter' || role === 'witness';
}

/** Whether a member's role lets it both store data and vote, now or after a promotion. */
export function canVote({ role }: Member): boolean {
  return role === 'voter' || role === 'standby';
}

/**
 * Returns the step that promotes a standby in place of voter `id`, or no step if no standby has
 * caught up. Prefers the standby whose zone has the fewest remaining voters.
 */
function replacement(
  { members, voters, learners }: Config,
  id: NodeId | null,
  view: Pick<MemberView, 'isCurrent'>,
): readonly ConfigStep[] {
  const others = members.filter((member) => member.id !== id && voters.includes(member.id));
  const votesIn = (zone: string): number => others.filter((one) => one.zone === zone).length;
  const [first, ...rest] = members.filter(
    (one) => one.role === 'standby' && learners.includes(one.id) && view.isCurrent(one.id),
  );
  if (first === undefined) return [];
  return [promote(rest.reduce((a, b) => (votesIn(b.zone) < votesIn(a.zone) ? b : a), first).id)];
}

function promote(id: NodeId): ConfigStep {
  return { kind: 'promote', id };
}

function demote(id: NodeId): ConfigStep {
  return { kind: 'demote', id };
}
