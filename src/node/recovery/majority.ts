/** Says what a survivor and the members that still run could serve together. It does no I/O. */

import type { GroupId, Incarnation } from '../../base/pure/ids.ts';
import type { NodeLogs } from '../../cluster/local/node-logs.ts';
import { type MemberFacts, voterSetsOf } from '../../cluster/redundancy/facts.ts';
import { survivalOf } from '../../cluster/redundancy/survival.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import { isUpToDate } from '../../replication/raft/election.ts';

/** The databases on all nodes that the survivor lacks, by their names. */
export interface MajorityOutlook {
  /** Those that would stay unavailable if it ran. */
  readonly stranded: readonly string[];
  /** Those of which the others would then send it further writes. */
  readonly obtainable: readonly string[];
}

/** Judges each database as if the node `own` ran beside the nodes `others`. */
export function outlookOf(own: NodeLogs, others: readonly NodeLogs[]): MajorityOutlook {
  const all = [own, ...others];
  const newest = all.reduce((a, b) => (hasWritesOf(a, b, CLUSTER_GROUP) ? a : b));
  const listed = Object.entries(newest.copies ?? {});
  const { stranded = [], obtainable = [] } = Object.groupBy(listed, ([key]) => {
    const group = Number(key);
    if (!canServe(all, newest, group)) return 'stranded';
    return others.every((one) => hasWritesOf(own, one, group)) ? 'complete' : 'obtainable';
  });
  const namesOf = (some: typeof listed): string[] => some.map(([, { name }]) => name);
  // Without a working catalog, the node would not learn what it lacks.
  if (!canServe(all, newest, CLUSTER_GROUP))
    return { stranded: namesOf([...stranded, ...obtainable]), obtainable: [] };
  return { stranded: namesOf(stranded), obtainable: namesOf(obtainable) };
}

/** Names the databases of which `other` has writes that `own` lacks. */
export function lackingOf(own: NodeLogs, other: NodeLogs): string[] {
  return Object.entries(other.copies ?? {})
    .filter(([group]) => !hasWritesOf(own, other, Number(group)))
    .map(([, { name }]) => name);
}

function canServe(all: readonly NodeLogs[], { config }: NodeLogs, group: GroupId): boolean {
  const voters = voterSetsOf(config, group === CLUSTER_GROUP);
  const members = new Map<Incarnation, MemberFacts>();
  for (const { incarnation, copies } of all) {
    const stored = copies?.[group];
    // The positions decide. The witness's note of a gap may be older than the survivor's log.
    const unstated = { hasGivenUp: false, commitTerm: 0, isLeading: false, damage: 0, voters };
    const copy = stored === undefined ? null : { ...stored, ...unstated };
    members.set(incarnation, { state: 'up', copy, earlier: copy });
  }
  const listed = { placement: 'all', chain: null, nodes: voters[0] ?? [] } as const;
  return survivalOf(listed, members).state !== 'unavailable';
}

/** Elections add entries that change nothing, so the ends of the logs would not do. */
function hasWritesOf(one: NodeLogs, other: NodeLogs, group: GroupId): boolean {
  const theirs = other.copies?.[group];
  const end = one.copies?.[group]?.end ?? { index: 0, term: 0 };
  return theirs === undefined || isUpToDate(end, theirs.lastWrite);
}
