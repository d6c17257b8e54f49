/**
 * How a group gets to the nodes of its team. A new node first catches up without a vote, and then
 * takes the vote of an old one in one joint step. So a move never needs a larger majority, and the
 * group never has fewer complete copies than before or after it.
 */

import type { Incarnation, NodeId } from '../../../base/pure/ids.ts';
import type { Config, ConfigStep, Member } from '../../raft/config.ts';
import { isJoint } from '../../raft/quorum.ts';
import { isSame, isUnchanged } from './member.ts';

/** The nodes that a group should have, where those are not all nodes of the cluster. */
export type TeamNodes = readonly Incarnation[];

/** What the leader of a group knows. */
export interface TeamView {
  readonly leader: NodeId;
  readonly team: TeamNodes;
  /** The members of the cluster. */
  readonly cluster: readonly Member[];
  isPresent(id: NodeId): boolean;
  /** Whether the member is reachable and caught up, so it would not delay commits. */
  isCurrent(id: NodeId): boolean;
  /** False for a member that would refuse the lead, because its disk is sick or full. */
  mayLead(id: NodeId): boolean;
}

/** The next thing for the leader to do. */
export type TeamStep =
  | { readonly kind: 'change'; readonly steps: readonly ConfigStep[] }
  | { readonly kind: 'transfer'; readonly to: NodeId };

/** Whether the nodes of `team` vote in a group, and it has no other member. */
export function isAtTeam(config: Config, team: TeamNodes): boolean {
  const { members, voters } = config;
  const isInPlace = ({ id, incarnation, role }: Member): boolean =>
    team.includes(incarnation) && voters.includes(id) && role === 'voter';
  return !isJoint(config) && members.length === team.length && members.every(isInPlace);
}

/** Returns a member as a team lists it. Its role in the cluster does not matter there. */
export function asTeamMember(member: Member): Member {
  return { ...member, role: 'voter' };
}

/** Returns the next step towards the team, or null if there is none for now. */
export function nextTeamStep(config: Config, view: TeamView): TeamStep | null {
  if (isJoint(config)) return null;
  const steps = stepsWithoutVotes(config, view);
  return steps.length > 0 ? { kind: 'change', steps } : nextVoteStep(config, view);
}

function stepsWithoutVotes({ members, learners }: Config, view: TeamView): ConfigStep[] {
  const { team, cluster } = view;
  const steps: ConfigStep[] = [];
  for (const { id, incarnation } of members)
    if (learners.includes(id) && !team.includes(incarnation)) steps.push({ kind: 'remove', id });
  for (const member of cluster.filter((one) => team.includes(one.incarnation)).map(asTeamMember)) {
    const known = members.find(({ id }) => id === member.id);
    if (known === undefined) steps.push({ kind: 'add-learner', member });
    else if (isSame(known, member) && !isUnchanged(known, member))
      steps.push({ kind: 'update', member });
  }
  return steps;
}

function nextVoteStep({ members, voters, learners }: Config, view: TeamView): TeamStep | null {
  const { team, leader } = view;
  const voting = members.filter(({ id }) => voters.includes(id));
  const staying = voting.filter(({ incarnation }) => team.includes(incarnation));
  // An absent node goes first, and the leader last.
  const rank = ({ id }: Member): number => (id === leader ? 2 : Number(view.isPresent(id)));
  const [out] = voting.filter((one) => !staying.includes(one)).sort((a, b) => rank(a) - rank(b));
  const ready = learners.find((id) => view.isCurrent(id));
  const successor = staying.find(
    ({ id }) => id !== leader && view.isCurrent(id) && view.mayLead(id),
  );
  const isFull = voters.length >= team.length;
  if (out?.id === leader && isFull && successor !== undefined)
    return { kind: 'transfer', to: successor.id };
  if (ready !== undefined) {
    const isSwap = out !== undefined && out.id !== leader && isFull;
    const removal: ConfigStep[] = isSwap ? [{ kind: 'remove', id: out.id }] : [];
    return { kind: 'change', steps: [{ kind: 'promote', id: ready }, ...removal] };
  }
  if (out === undefined || out.id === leader || staying.length < team.length) return null;
  const isSpare = !view.isPresent(out.id) || staying.every(({ id }) => view.isCurrent(id));
  return isSpare ? { kind: 'change', steps: [{ kind: 'remove', id: out.id }] } : null;
}
