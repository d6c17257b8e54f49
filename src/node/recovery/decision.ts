/** Decides whether a survivor becomes the new cluster, and with which data. It does no I/O. */

import type { ClusterId, NodeId } from '../../base/pure/ids.ts';
import type { ArchiveUse } from '../../cluster/catalog/survived.ts';
import {
  type Comparison,
  needsArchive,
  type Preference,
} from '../../cluster/databases/recovery-plan.ts';
import type { NodeLogs } from '../../cluster/local/node-logs.ts';
import { namesText } from '../../cluster/redundancy/advice.ts';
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
  /** Null if the archive was not read, or is given up. */
  readonly comparison: Comparison | null;
  readonly preference: Preference;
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

const WITHOUT = 'add --accept-loss';
const WITH_ITS_BRANCH =
  'add --prefer archive to take what it has archived, or --accept-loss to go on without that';

/** Returns what `quorlite recover` does. */
export function decideRecovery(remains: Remains): RecoveryDecision {
  const { own, others, comparison, earlier, acceptsLoss } = remains;
  const hasChosen = acceptsLoss || (comparison !== null && remains.preference.all !== null);
  if (remains.successor !== null && !hasChosen)
    return refuse(
      `its cluster was replaced by cluster ${remains.successor}. Use or recover that one. ` +
        'To read the data of this node, add --separate. ' +
        `If nothing is left of that cluster, ${comparison === null ? WITHOUT : WITH_ITS_BRANCH}`,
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
  const rival = rivalText(remains);
  if (rival !== null) return refuse(rival);
  if (remains.isBareWitness)
    return refuse(`a witness has no data. Recover a node with data, or ${RESTORE}`);
  if (remains.isArchiveUnreadable && earlier === 'optional')
    return refuse('the archive may have newer data. Make it readable, or add --accept-loss');
  const undecided = comparison && twoPastsText(comparison);
  if (undecided !== null) return refuse(undecided);
  const isNeeded = comparison !== null && needsArchive(comparison);
  return { kind: 'recover', archive: isNeeded ? 'required' : earlier };
}

/** Asks the operator to choose between two pasts. Returns null if no choice is open. */
export function twoPastsText({ choices, catalog }: Comparison): string | null {
  const names = choices.flatMap(({ name, source }) => (source === 'undecided' ? name : []));
  if (catalog === 'undecided') names.push('the names, settings and users');
  if (names.length === 0) return null;
  return (
    `this node and the archive may have diverged in ${namesText(names)}. ` +
    'The data that you do not choose is kept under another name, ' +
    'except the files of a left-out volume or database. ' +
    'Choose with --prefer node or --prefer archive'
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

/** Says why another survivor may be the better one, or returns null. */
function rivalText({ own, others, preference }: Remains): string | null {
  const nameOf = (group: number): string => own.copies?.[group]?.name ?? `(number ${group})`;
  const rivals = survivorsIn(others).filter(({ isWitness }) => !isWitness);
  const ahead = rivals.filter((other) => own.isWitness || groupsAhead(other, own).length > 0);
  const newer = ahead.find((other) => own.isWitness || groupsAhead(own, other).length === 0);
  if (newer !== undefined) return `${newer.id} has newer data. Run quorlite recover on ${newer.id}`;
  const [other] = ahead;
  if (other === undefined || preference.all !== null) return null;
  return (
    `${other.id} has more of ${namesText(groupsAhead(other, own).map(nameOf))}, ` +
    `and this node has more of ${namesText(groupsAhead(own, other).map(nameOf))}. ` +
    'On the node whose data you want, run quorlite recover with --prefer node'
  );
}

function refuse(text: string): RecoveryDecision {
  return { kind: 'refuse', text };
}
