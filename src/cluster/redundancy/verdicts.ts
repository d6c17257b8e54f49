/** Applies `survivalOf` to all groups, and again only to those whose facts have changed. */

import { must } from '../../base/pure/assert.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Survival } from '../../base/pure/redundancy.ts';
import { shared } from '../catalog/records.ts';
import { SortedMap } from '../catalog/sorted-map.ts';
import { hasAnswered, type ListedGroup, type MemberFacts } from './facts.ts';
import type { MemberAnswer } from './gathering.ts';
import type { ListedGroups } from './listed-groups.ts';
import { survivalOf } from './survival.ts';

/** The facts of two rounds of questions. Both lists have the same members in the same order. */
export interface ClusterFacts {
  readonly groups: ListedGroups;
  readonly earlier: readonly MemberAnswer[];
  readonly later: readonly MemberAnswer[];
}

/** A group with its answer. */
export interface GroupVerdict {
  readonly group: ListedGroup;
  readonly survival: Survival;
}

/** The answers for all groups of `facts`. */
export interface Verdicts {
  readonly facts: ClusterFacts;
  readonly all: SortedMap<GroupId, GroupVerdict>;
}

/** So many groups are judged in a few milliseconds. */
const GROUPS_PER_TURN = 250;

const parseSurvival = shared((text) => JSON.parse(text) as Survival);

/** Judges all groups, with the help of `before`. It awaits `pause` between parts of the work. */
export async function verdictsOn(
  facts: ClusterFacts,
  before: Verdicts | null,
  pause: () => Promise<void>,
): Promise<Verdicts> {
  const isComparable = before !== null && statesOf(before.facts) === statesOf(facts);
  const ids = isComparable ? changedGroups(before.facts, facts) : facts.groups.keys();
  const changes: [GroupId, GroupVerdict | undefined][] = [];
  for (const id of ids) {
    const group = facts.groups.get(id);
    changes.push([id, group && { group, survival: judge(group, facts) }]);
    if (changes.length % GROUPS_PER_TURN === 0) await pause();
  }
  const known = isComparable ? before.all : new SortedMap<GroupId, GroupVerdict>();
  return { facts, all: known.with(changes) };
}

function judge(group: ListedGroup, { earlier, later }: ClusterFacts): Survival {
  const members = later.map((member, at) => {
    const { incarnation, state, copies } = member;
    const first = copiesAt(earlier, at).get(group.id) ?? null;
    const copy = copies.get(group.id) ?? null;
    const absence = absenceOf(member, later);
    return [incarnation, { state, absence, copy, earlier: first }] as const;
  });
  return parseSurvival(JSON.stringify(survivalOf(group, new Map(members))));
}

/** Returns a text that is equal for facts of the same members in the same states. */
export function statesOf({ later }: ClusterFacts): string {
  return later.map((one) => `${one.incarnation} ${absenceOf(one, later) ?? one.state}`).join();
}

/** One member's word is enough, because an empty node exits after its first refusal. */
function absenceOf(member: MemberAnswer, all: readonly MemberAnswer[]): MemberFacts['absence'] {
  if (hasAnswered(member)) return undefined;
  const said = all
    .filter(hasAnswered)
    .flatMap(({ node }) => node?.absent ?? [])
    .filter(({ incarnation }) => incarnation === member.incarnation);
  if (said.length === 0) return undefined;
  return said.some(({ absence }) => absence === 'empty') ? 'empty' : 'long';
}

function changedGroups(before: ClusterFacts, now: ClusterFacts): Set<GroupId> {
  const changedIn = (round: 'earlier' | 'later'): GroupId[] =>
    now[round].flatMap(({ copies }, at) => copies.changedSince(copiesAt(before[round], at)));
  const listed = now.groups.changedSince(before.groups);
  return new Set([...listed, ...changedIn('earlier'), ...changedIn('later')]);
}

function copiesAt(answers: readonly MemberAnswer[], at: number): MemberAnswer['copies'] {
  return must(answers[at], () => `No answer of member ${at}`).copies;
}
