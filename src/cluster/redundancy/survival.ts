/**
 * Says where the whole copies of a group are, and which losses of nodes it would not survive. It
 * does no I/O.
 *
 * - Members answer at different instants. What must be kept is taken from their earlier answers,
 *   and what they have from the later ones, so writes in between raise no alarm.
 * - A member that does not answer has what it last reported, and what the protocol proves: an
 *   acknowledged entry is on a majority, and the witness keeps what a voter lacks or says so.
 * - A member that has come back empty, or has long been silent, has no copy and no vote.
 * - A node that stays behind for lack of room is no copy, because it could not go on alone.
 * - Only voters count. No acknowledgement waits for any other node.
 */

import type { Incarnation, NodeId } from '../../base/pure/ids.ts';
import type {
  NodeLoss,
  RedundancyCause,
  RedundancyState,
  Survival,
} from '../../base/pure/redundancy.ts';
import { isUpToDate } from '../../replication/raft/election.ts';
import type { Position } from '../../replication/raft/entry.ts';
import { majority } from '../../replication/raft/quorum.ts';
import {
  type ChainFacts,
  type CopyFacts,
  hasAnswered,
  type ListedGroup,
  type MemberFacts,
  type Voter,
  type VoterSets,
} from './facts.ts';

/** No loss of more nodes at once is examined or promised, because their number grows too fast. */
const TOLERATED_MAX = 3;

/** With more voters than this, the limit is one lower. */
const MANY_VOTERS = 9;

const NO_ENTRY: Position = { index: 0, term: 0 };

/** Stands for entries that only the silent members know of. */
const UNSEEN_ENTRY: Position = { index: Infinity, term: Infinity };

const NEVER_SEEN: MemberFacts = { state: 'silent', copy: null, earlier: null };

type Holder = Voter & MemberFacts;

interface GroupView {
  readonly holders: readonly Holder[];
  /** The sets of which Raft needs a majority. Empty for a chain. */
  readonly quorums: readonly (readonly Holder[])[];
  readonly chain: ChainFacts | null;
  /** Each entry that may be the last acknowledged one. The first is known to be committed. */
  readonly ends: readonly Position[];
}

/** Judges one group by the facts of the cluster's members. */
export function survivalOf(
  group: Pick<ListedGroup, 'placement' | 'nodes' | 'chain'>,
  members: ReadonlyMap<Incarnation, MemberFacts>,
): Survival {
  const view = viewOf(group, members);
  const { holders } = view;
  const expected = holders.filter(isExpected);
  const intact = expected.filter(({ copy }) => (copy?.damage ?? 0) === 0);
  // If each copy is damaged, the losses still say what the rest of the data would survive.
  const isDamaged = !keepsData(view, intact) && keepsData(view, expected);
  const usable = isDamaged ? expected : intact;
  // If all nodes lack room, their logs have the data all the same, and a loss causes an outage.
  const withRoom = usable.filter(hasRoom);
  const trusted = keepsData(view, withRoom) ? withRoom : usable;
  const tolerates = toleranceOf(view);
  const losses = lossesOf(view, trusted, Math.max(1, tolerates));
  const state = stateOf(view, losses, isDamaged);
  return {
    state,
    placement: group.placement,
    nodes: idsOf(holders),
    tolerates,
    copies: copiesAmong(view, intact.filter(hasRoom)).map(idsOf),
    losses,
    causes: state === 'healthy' ? [] : holders.flatMap((one) => causesOf(view, one)),
  };
}

function viewOf(
  { nodes, chain }: Pick<ListedGroup, 'nodes' | 'chain'>,
  members: ReadonlyMap<Incarnation, MemberFacts>,
): GroupView {
  const sets = (chain === null ? newestVoters(members) : null) ?? [nodes];
  const voters = new Map(sets.flat().map((voter) => [voter.id, voter]));
  const holders = [...voters.values()]
    .map((voter) => ({ ...voter, ...(members.get(voter.incarnation) ?? NEVER_SEEN) }))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  const commit = newestCommit(members);
  if (chain !== null) {
    // After the first commit of an epoch, each node of the chain has all entries.
    const complete = commit.term >= chain.epoch ? chain.order : chain.complete;
    return { holders, quorums: [], chain: { ...chain, complete }, ends: [commit] };
  }
  const quorums = sets.map((set) => holders.filter(({ id }) => set.some((one) => one.id === id)));
  const ends = [commit, ...possibleEnds({ holders, quorums }, commit)];
  return { holders, quorums, chain, ends };
}

function newestVoters(members: ReadonlyMap<Incarnation, MemberFacts>): VoterSets | null {
  let newest: CopyFacts | null = null;
  for (const { copy } of members.values()) {
    if (copy === null || copy.voters.length === 0) continue;
    if (newest === null || !isUpToDate(newest.end, copy.end)) newest = copy;
  }
  return newest?.voters ?? null;
}

function newestCommit(members: ReadonlyMap<Incarnation, MemberFacts>): Position {
  let newest = NO_ENTRY;
  for (const { earlier } of members.values())
    if (earlier !== null && earlier.commit > newest.index)
      newest = { index: earlier.commit, term: earlier.commitTerm };
  return newest;
}

/** Returns the entries after `commit` that a leader may have acknowledged without our knowing. */
function possibleEnds(view: Pick<GroupView, 'holders' | 'quorums'>, commit: Position): Position[] {
  const answers = view.holders.filter(hasAnswered).flatMap(({ earlier }) => earlier ?? []);
  const newestTerm = Math.max(...answers.map(({ end }) => end.term));
  const hasLeader = answers.some((one) => one.isLeading && one.commitTerm >= newestTerm);
  const ends = hasLeader ? [] : answers.map(({ end }) => end);
  const mayBeAcknowledged = (end: Position): boolean =>
    isMajority(
      view,
      view.holders.filter((one) => !hasAnswered(one) || hasEntry(one.copy, end)),
    );
  return [...ends, UNSEEN_ENTRY].filter(
    (end) => end.index > commit.index && mayBeAcknowledged(end),
  );
}

function toleranceOf({ holders, quorums, chain }: GroupView): number {
  const most = holders.length > MANY_VOTERS ? TOLERATED_MAX - 1 : TOLERATED_MAX;
  const spare =
    chain === null ? quorums.map(({ length }) => length - majority(length)) : [chain.minimum - 1];
  return Math.max(0, Math.min(most, ...spare));
}

/** Tries each loss of up to `sizeMax` nodes. Only the copies on `trusted` nodes count. */
function lossesOf(view: GroupView, trusted: readonly Holder[], sizeMax: number): NodeLoss[] {
  const losses: NodeLoss[] = [];
  for (let size = 1; size <= sizeMax; size++) {
    for (const nodes of subsetsOf(idsOf(view.holders), size)) {
      const isLeft = ({ id }: Holder): boolean => !nodes.includes(id);
      const effect = keepsData(view, trusted.filter(isLeft))
        ? interruptionOf(view, view.holders.filter(isLeft))
        : 'data-loss';
      const isImplied = losses.some((one) => one.effect === effect && isSubset(one.nodes, nodes));
      if (effect !== null && !isImplied) losses.push({ nodes, effect });
    }
  }
  return losses;
}

function interruptionOf(view: GroupView, left: readonly Holder[]): NodeLoss['effect'] | null {
  if (!canCommit(view, left.filter(isExpected))) return 'recovery';
  return canServe(view, left.filter(isWorking)) ? null : 'outage';
}

function isWorking(holder: Holder): boolean {
  return holder.state !== 'silent' && holder.state !== 'sick' && hasRoom(holder);
}

/** Whether a node would take the next write. A witness does so even after it has given up. */
function hasRoom({ copy, isWitness }: Holder): boolean {
  return isWitness || copy?.hasGivenUp !== true;
}

function stateOf(
  view: GroupView,
  losses: readonly NodeLoss[],
  isDamaged: boolean,
): RedundancyState {
  const running = view.holders.filter(({ state }) => state !== 'silent');
  if (!canServe(view, running)) return 'unavailable';
  if (isDamaged) return 'damaged';
  const avoidable = losses.filter((loss) => !isByDesign(view, loss));
  if (avoidable.some(({ effect }) => effect === 'data-loss')) return 'at-risk';
  return avoidable.length > 0 ? 'degraded' : 'healthy';
}

/** Whether a loss would have its effect even if all members were well. */
function isByDesign(view: GroupView, { nodes, effect }: NodeLoss): boolean {
  const { chain, holders } = view;
  const left = holders.filter(({ id }) => !nodes.includes(id));
  if (chain !== null)
    return effect === 'data-loss' ? nodes.length >= chain.minimum : left.length < chain.minimum;
  if (effect !== 'data-loss') return !isMajority(view, left);
  // A second voter that is being added does not yet have what the first has acknowledged alone.
  const wasAlone =
    holders.length === 2 && left.every((one) => kindsOfCauses(view, one).join() === 'behind');
  return wasAlone || left.every(({ isWitness }) => isWitness);
}

function canServe(view: GroupView, nodes: readonly Holder[]): boolean {
  return canCommit(view, nodes) && keepsData(view, nodes);
}

function canCommit(view: GroupView, nodes: readonly Holder[]): boolean {
  const { chain } = view;
  const voting = nodes.filter(({ copy }) => copy?.isRecovering !== true);
  if (chain === null) return isMajority(view, voting);
  return nodes.length >= chain.minimum && voting.some(({ id }) => chain.complete.includes(id));
}

/** Whether `nodes` have all that was acknowledged. */
function keepsData(view: GroupView, nodes: readonly Holder[]): boolean {
  return view.ends.every(
    (end) =>
      nodes.some((one) => isWhole(view, one, end)) ||
      witnessContinues(view, nodes, end) ||
      mustHaveAcknowledged(view, nodes, end),
  );
}

/** Returns the single nodes, and the pairs, that have all that was acknowledged. */
function copiesAmong(view: GroupView, nodes: readonly Holder[]): (readonly Holder[])[] {
  const whole = nodes.filter((one) => keepsData(view, [one]));
  const partial = nodes.filter((one) => !whole.includes(one));
  const pairs = subsetsOf(partial, 2).filter((pair) => keepsData(view, pair));
  return [...whole.map((one) => [one]), ...pairs];
}

function isWhole({ chain }: GroupView, holder: Holder, end: Position): boolean {
  const { id, copy } = holder;
  if (chain !== null && !chain.order.includes(id) && !chain.complete.includes(id)) return false;
  if (isBroken(holder)) return false;
  if (chain !== null && !hasAnswered(holder)) return chain.complete.includes(id);
  if (end.index === 0) return !holder.isWitness;
  // A witness that does not answer may have dropped its log since.
  if (holder.isWitness && !hasAnswered(holder)) return false;
  return copy?.hasState === true && hasEntry(copy, end);
}

/** Whether a witness among `nodes` has the entries from the state of another up to `end`. */
function witnessContinues(view: GroupView, nodes: readonly Holder[], end: Position): boolean {
  const usable = nodes.filter((one) => !isBroken(one));
  const { copy, earlier } = usable.find((one) => one.isWitness && hasAnswered(one)) ?? NEVER_SEEN;
  if (copy === null || !hasEntry(copy, end)) return false;
  const bases = usable.filter(({ isWitness }) => !isWitness);
  if (copy.hasGivenUp)
    return bases.some((one) => one.copy?.hasState === true && one.copy.commit >= copy.after);
  // What the witness has dropped since its earlier answer, the voters have received.
  const after = Math.min(copy.after, earlier?.after ?? Infinity);
  const reaches = (one: Holder): boolean => (one.copy?.end.index ?? 0) >= after;
  if (bases.some(reaches)) return true;
  // The witness drops only what more than a minority of the voters has in its database.
  const unseen = bases.filter((one) => !hasAnswered(one));
  const mayHaveReached = (one: Holder): boolean =>
    !one.isWitness && !unseen.includes(one) && (!hasAnswered(one) || isBroken(one) || reaches(one));
  return unseen.length > 0 && view.holders.filter(mayHaveReached).length <= toleranceOf(view);
}

/** Whether `end` can have had a majority only with one of `nodes` that has data, and is silent. */
function mustHaveAcknowledged(view: GroupView, nodes: readonly Holder[], end: Position): boolean {
  const unseen = nodes.filter((one) => !hasAnswered(one) && !one.isWitness && !isBroken(one));
  if (unseen.length === 0 || view.chain !== null) return false;
  const mayHaveHad = (one: Holder): boolean =>
    !hasAnswered(one) || one.copy?.isRecovering === true || hasEntry(one.copy, end);
  const others = view.holders.filter((one) => !unseen.includes(one) && mayHaveHad(one));
  // An entry from before a joint configuration needed only one of its majorities.
  return view.quorums.every((quorum) => !isMajority({ quorums: [quorum] }, others));
}

function causesOf(view: GroupView, holder: Holder): RedundancyCause[] {
  const { id: node, absence } = holder;
  return kindsOfCauses(view, holder).map((kind) => ({ node, kind, ...(absence && { absence }) }));
}

function kindsOfCauses(view: GroupView, holder: Holder): RedundancyCause['kind'][] {
  const { id, state, copy, isWitness } = holder;
  if (state !== 'up') return [state];
  if (view.chain?.order.includes(id) === false) return [];
  if (copy?.hasGivenUp === true) return ['no-room'];
  const kinds: RedundancyCause['kind'][] = [];
  if (isBroken(holder) || (copy?.damage ?? 0) > 0) kinds.push('damaged');
  const hasAll = view.ends.every((end) => end === UNSEEN_ENTRY || hasEntry(copy, end));
  if (!isWitness && (!hasAll || isBroken(holder))) kinds.push('behind');
  return kinds;
}

/** Whether a node runs, or is expected to return with its disk. */
function isExpected({ absence }: Holder): boolean {
  return absence === undefined;
}

/** Whether a node has lost its log or its state. */
function isBroken({ copy, isWitness }: Holder): boolean {
  if (copy === null) return false;
  return copy.isRecovering || (!isWitness && !copy.hasState && copy.end.index > 0);
}

/** The log of a deposed leader may be long enough, and still lack the entry. */
function hasEntry(copy: CopyFacts | null, { index, term }: Position): boolean {
  if (copy === null) return index === 0;
  return copy.commit >= index || (copy.end.index >= index && copy.end.term >= term);
}

function isMajority({ quorums }: Pick<GroupView, 'quorums'>, nodes: readonly Holder[]): boolean {
  return quorums.every(
    (quorum) => quorum.filter((one) => nodes.includes(one)).length >= majority(quorum.length),
  );
}

function subsetsOf<T>(items: readonly T[], size: number): (readonly T[])[] {
  if (size === 0) return [[]];
  return items.flatMap((first, at) =>
    subsetsOf(items.slice(at + 1), size - 1).map((rest) => [first, ...rest]),
  );
}

/** Whether each of `some` is one of `all`. */
export function isSubset(some: readonly NodeId[], all: readonly NodeId[]): boolean {
  return some.every((id) => all.includes(id));
}

function idsOf(holders: readonly Holder[]): NodeId[] {
  return holders.map(({ id }) => id);
}
