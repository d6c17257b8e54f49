/** Decides whether a survivor becomes the new cluster, and with which data. It does no I/O. */

import type { ClusterId, NodeId } from '../../base/pure/ids.ts';
import { type NewerInArchive, newerText } from '../../cluster/archive/newer.ts';
import type { ArchiveUse } from '../../cluster/catalog/survived.ts';
import type { NodeLogs } from '../../cluster/local/node-logs.ts';
import { namesText } from '../../cluster/redundancy/advice.ts';
import { timeText } from '../../database/history/moment.ts';
import type { Member } from '../../replication/raft/config.ts';
import { isUpToDate } from '../../replication/raft/election.ts';
import { hasQuorum } from '../../replication/raft/quorum.ts';
import { lackingOf, type MajorityOutlook, outlookOf } from './majority.ts';

/** What was found at the address of another member. */
export type OtherMember = { readonly id: NodeId } & (
  | { readonly kind: 'silent' }
  /** A node answers, but does not say what it has. */
  | { readonly kind: 'unknown'; readonly reason: string }
  | { readonly kind: 'survivor'; readonly logs: NodeLogs }
  /** The member has become a new cluster. */
  | { readonly kind: 'recovered' }
);

/** What is left of a cluster. */
export interface Remains {
  readonly own: NodeLogs;
  /** Whether this node has only logs, and these do not give all the data. */
  readonly isBareWitness: boolean;
  readonly others: readonly OtherMember[];
  /** The cluster that is known to have replaced this one. */
  readonly successor: ClusterId | null;
  /** What only the archive has. Empty if it was not read. */
  readonly newer: readonly NewerInArchive[];
  readonly isArchiveGrowing: boolean;
  /** Whether the archive could not be compared even with the node's own configuration. */
  readonly isArchiveUnreadable: boolean;
  /** What an earlier recovery of this node has done with the archive. */
  readonly earlier: ArchiveUse;
  readonly acceptsLoss: boolean;
}

/** The text of a refusal has its reason and the remedy. */
export type RecoveryDecision =
  | { readonly kind: 'recover'; readonly archive: ArchiveUse }
  | { readonly kind: 'refuse'; readonly text: string };

const RESTORE = 'restore a new cluster from the archive (quorlite help recovery.md)';

/** Returns what `quorlite recover` does. */
export function decideRecovery(remains: Remains): RecoveryDecision {
  const { own, others, newer, earlier, acceptsLoss } = remains;
  if (remains.successor !== null && !acceptsLoss)
    return refuse(
      `its cluster was replaced by cluster ${remains.successor}. Use or recover that one. ` +
        'To read the data of this node, add --separate. ' +
        'If nothing is left of that cluster, add --accept-loss',
    );
  const living = livingCluster(own, others);
  if (living !== null) return refuse(living);
  if (remains.isArchiveGrowing)
    return refuse('a node still writes the archive. Restore the network, or stop that node');
  if (acceptsLoss) return { kind: 'recover', archive: 'given up' };
  const { obtainable } = majorityOutlookOf(own, others);
  if (obtainable.length > 0)
    return refuse(
      `the running nodes can still give it writes of ${namesText(obtainable)}. Start this node. ` +
        'When it has caught up with those, stop it and repeat the command',
    );
  const newest = newestOf(own, others);
  if (newest !== own) {
    const time = newest.lastWriteMs > 0 ? `, until ${timeText(newest.lastWriteMs)}` : '';
    return refuse(`${newest.id} has newer data${time}. Run quorlite recover on ${newest.id}`);
  }
  if (remains.isBareWitness)
    return refuse(`a witness has no data. Recover a node with data, or ${RESTORE}`);
  if (remains.isArchiveUnreadable && earlier === 'optional')
    return refuse('the archive may have newer data. Make it readable, or add --accept-loss');
  if (newer.length === 0 || earlier === 'given up') return { kind: 'recover', archive: earlier };
  if (earlier !== 'too late') return { kind: 'recover', archive: 'required' };
  return refuse(
    `the archive has ${newerText(newer)} that the node lacks, and the node has served clients ` +
      `without them. To give them up, add --accept-loss. To get them back, ${RESTORE}`,
  );
}

/** Interprets the answer from the address of a member, which is null if none came. */
export function otherMemberOf(own: NodeLogs, member: Member, logs: NodeLogs | null): OtherMember {
  const { id, incarnation } = member;
  if (logs?.incarnation !== incarnation) return { id, kind: 'silent' };
  if (logs.cluster === own.cluster) return { id, kind: 'survivor', logs };
  // An interrupted recovery of this node has changed its id, and it cannot return to the others.
  const isOfOldCluster = logs.config.members.some((one) => one.incarnation === own.incarnation);
  return { id, kind: isOfOldCluster ? 'silent' : 'recovered' };
}

/** Says why a recovery would make a second cluster, or returns null. */
export function livingCluster(own: NodeLogs, others: readonly OtherMember[]): string | null {
  const recovered = others.find(({ kind }) => kind === 'recovered');
  if (recovered !== undefined)
    return `${recovered.id} is recovered already. Add this machine to its cluster as a new node`;
  const running = runningBeside(own, others);
  if (!isMajority(own, running)) return null;
  const left = `a majority is left (${[own.id, ...running].join(', ')})`;
  const anyway = 'To recover this node anyway, stop the others first';
  const told = survivorsIn(others).flatMap(({ id, copies }) => (copies === undefined ? [] : id));
  const untold = running.filter((id) => !told.includes(id));
  if (untold.length > 0 || own.isWitness)
    return `${left}. Run these nodes: quorlite status then says if they have all data. ${anyway}`;
  const { stranded } = majorityOutlookOf(own, others);
  if (stranded.length === 0)
    return (
      `${left}, and has each database that is on all nodes. ` +
      `Run these nodes, and replace the others. ${anyway}`
    );
  if (!hasQuorum(own.config, (id) => running.includes(id))) return null;
  return `${left}, but cannot serve ${namesText(stranded)}. ${anyway}`;
}

/** Says what the node could get from the running members. Without a majority, that is nothing. */
function majorityOutlookOf(own: NodeLogs, others: readonly OtherMember[]): MajorityOutlook {
  if (!isMajority(own, runningBeside(own, others))) return { stranded: [], obtainable: [] };
  return outlookOf(own, survivorsIn(others));
}

/** Names the databases of which a recovery gives up writes that another member has seen. */
export function givenUpBy(own: NodeLogs, others: readonly OtherMember[]): string[] {
  const lacking = survivorsIn(others).flatMap((other) => lackingOf(own, other));
  return [...new Set([...majorityOutlookOf(own, others).stranded, ...lacking])];
}

/** Returns the groups of both nodes in which `one` has entries that `other` lacks. */
export function groupsAhead(one: NodeLogs, other: NodeLogs): number[] {
  return Object.entries(one.ends).flatMap(([group, end]) =>
    isUpToDate(other.ends[Number(group)] ?? end, end) ? [] : Number(group),
  );
}

/** A member that another one is connected to runs, even if this machine cannot reach it. */
function runningBeside(own: NodeLogs, others: readonly OtherMember[]): NodeId[] {
  const connected = [own, ...survivorsIn(others)].flatMap((logs) => logs.connected ?? []);
  return others
    .filter(({ id, kind }) => kind !== 'silent' || connected.includes(id))
    .map(({ id }) => id);
}

function isMajority(own: NodeLogs, running: readonly NodeId[]): boolean {
  return running.length > 0 && hasQuorum(own.config, (id) => id === own.id || running.includes(id));
}

function survivorsIn(others: readonly OtherMember[]): NodeLogs[] {
  return others.flatMap((other) => (other.kind === 'survivor' ? other.logs : []));
}

function newestOf(own: NodeLogs, others: readonly OtherMember[]): NodeLogs {
  let newest = own;
  for (const other of others)
    if (other.kind === 'survivor' && isNewer(other.logs, newest)) newest = other.logs;
  return newest;
}

/** No two nodes are newer than each other, so the operator is never sent back and forth. */
function isNewer(one: NodeLogs, other: NodeLogs): boolean {
  if (one.isWitness || other.isWitness) return !one.isWitness;
  if (groupsAhead(one, other).length === 0) return false;
  return groupsAhead(other, one).length === 0 || one.lastWriteMs > other.lastWriteMs;
}

function refuse(text: string): RecoveryDecision {
  return { kind: 'refuse', text };
}
