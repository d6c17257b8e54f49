/**
 * In a large cluster, a group that is on all nodes lets only a few of them vote. The others stand
 * by, and one takes the vote of a node that is lost. So the group keeps its majority while nodes
 * are lost one after another.
 */

import type { NodeId } from '../../../base/pure/ids.ts';
import type { Config, ConfigStep, Member } from '../../raft/config.ts';
import { hasVote, type MemberView } from './duties.ts';

/** So many voters outlast the loss of two nodes at once. */
export const FEW_VOTERS = 5;

/** What the leader knows, and how many members should vote. */
export interface FewVotersView extends Pick<MemberView, 'isCurrent' | 'isLost'> {
  readonly leader: NodeId;
  readonly votersMax: number;
  readonly isPresent: (id: NodeId) => boolean;
}

/** Whether more members could vote than should. */
export function hasSpareVoters({ members }: Config, votersMax: number): boolean {
  return members.filter(({ role }) => hasVote(role)).length > votersMax;
}

/** Returns the next change of votes. The list is empty if there is none for now. */
export function fewVotersSteps(config: Config, view: FewVotersView): readonly ConfigStep[] {
  const { members, voters, learners } = config;
  const { leader, votersMax } = view;
  const voting = members.filter(({ id }) => voters.includes(id));
  const votesBeside = ({ zone }: Member): number =>
    voting.filter((one) => one.zone === zone).length;
  const mayVote = ({ role }: Member): boolean => hasVote(role) || role === 'standby';
  const unfit = voting.find((one) => !mayVote(one) || view.isLost(one.id));
  const [crowded] = voting
    .filter(({ id }) => id !== leader)
    .sort((a, b) => votesBeside(b) - votesBeside(a));
  if (voters.length > votersMax) {
    const out = unfit ?? voting.find(({ id }) => !view.isPresent(id)) ?? crowded;
    // The remaining voters must be able to commit.
    const canSpare = out !== crowded || voting.every(({ id }) => view.isCurrent(id));
    return out !== undefined && canSpare ? [{ kind: 'demote', id: out.id }] : [];
  }
  const spares = members
    .filter((one) => learners.includes(one.id) && mayVote(one))
    .sort((a, b) => votesBeside(a) - votesBeside(b));
  const isNeeded = unfit !== undefined || voters.length < votersMax;
  const spreadsVotes = (one: Member): boolean =>
    crowded !== undefined && votesBeside(one) + 1 < votesBeside(crowded);
  const spare = spares.find((one) => (isNeeded || spreadsVotes(one)) && view.isCurrent(one.id));
  if (spare === undefined) return [];
  const out = voters.length < votersMax ? unfit : (unfit ?? crowded);
  const demotion: ConfigStep[] = out === undefined ? [] : [{ kind: 'demote', id: out.id }];
  return [{ kind: 'promote', id: spare.id }, ...demotion];
}
