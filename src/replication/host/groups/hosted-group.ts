import { must } from '../../../base/pure/assert.ts';
import type { GroupId, Incarnation, NodeId } from '../../../base/pure/ids.ts';
import type { Packet } from '../../peer/transport.ts';
import { decodeConfig, EMPTY_CONFIG } from '../../raft/config-codec.ts';
import type { Config, Member } from '../../raft/config.ts';
import { isUpToDate } from '../../raft/election.ts';
import type { Entry, Index, Position } from '../../raft/entry.ts';
import { hasQuorum } from '../../raft/quorum.ts';
import type { Replica } from '../../replica/replica.ts';
import { isAtTeam, type TeamNodes } from '../membership/team-steps.ts';
import type { RestoredGroup } from '../node-ports.ts';
import type { Group } from './group.ts';
import type { LateMachine } from './late-machine.ts';
import { endOf, hasCommands } from './sleep.ts';
import type { Usage } from './usage.ts';

/** Tells which nodes this node can reach. */
export interface Presence {
  /** Whether `id` is this node, or is connected to it. */
  isPresent(id: NodeId): boolean;
}

/** How much may stay in memory, before groups sleep sooner. */
export interface AwakeLimits {
  /** The number of groups. */
  readonly awakeMax: number;
  /** The sum of their `Machine.bookkeepingBytes`. */
  readonly bookkeepingBytesMax: number;
}

/** The settings with which a group is registered. */
export interface GroupPlan {
  readonly group: GroupId;
  /**
   * The nodes that create the group together. They must all be given the same list, because each of
   * them writes the list as its first log entry. The list is empty if one node creates the group
   * alone and replicates it to the others.
   */
  readonly founders: readonly Member[];
  /** Whether the group stays in memory when idle. */
  readonly staysAwake: boolean;
  /** Whether this process starts the group from a copy. Nothing can wake it before that. */
  readonly awaitsCopy?: boolean;
  /** See `HostedGroup.team`. Default: null. */
  readonly team?: TeamNodes | null;
}

/** A replication group that is registered on this node, whether it is open or not. */
export interface HostedGroup {
  readonly plan: GroupPlan;
  readonly usage: Usage;
  staysAwake: boolean;
  /** Whether something else chooses the group's leader, so that it must not be moved. */
  isPinned: boolean;
  /** The nodes that the group should have. Null for all. */
  team: TeamNodes | null;
  /** Whether this node had given up its copy before the group was registered. */
  readonly hadTombstone: boolean;
  /** See `GroupPlan.awaitsCopy`. False once the copy is in place. */
  awaitsCopy: boolean;
  stage: 'asleep' | 'waking' | 'awake' | 'leaving';
  /** The group's log, kept here while `stage` is 'asleep'. Null if this node has no log yet. */
  log: RestoredGroup | null;
  open: {
    readonly group: Group;
    readonly machine: LateMachine;
    /** Whether applying entries is paused until the group is first used. */
    readonly isHeld: boolean;
  } | null;
  /**
   * The last log index saved in the database file when this process closed the database. Null if
   * this process has not closed it yet, or does not know the index.
   */
  durable: Index | null;
  /** The furthest log end that another node has reported. */
  goal: Position;
  /** The latest time at which this node learnt that its log no longer reaches `goal`. */
  lagsSince: number;
  /** When this node last asked the others to load the group, because it knew no leader. */
  calledAt: number;
  /** Packets that arrived before the group was ready. */
  readonly waiting: { readonly from: NodeId; readonly packet: Packet }[];
  /** Whether a client on this node is waiting for the group to be loaded into memory. */
  isWanted: boolean;
  /** Whether the state machine is open or being opened. */
  isUsed: boolean;
  /** Whether the group can answer calls from other nodes. */
  isReady: boolean;
  /** Whether this node is asking the other members to agree to unload the idle group. */
  isOffered: boolean;
  /** Whether the group is being removed from this node. */
  isRemoved: boolean;
  /** Set if the group that is being removed lives on elsewhere. Called when its files are gone. */
  onVacated: (() => void) | null;
}

/** The groups of a node. */
export interface HostedGroups {
  readonly all: ReadonlyMap<GroupId, HostedGroup>;
  /** Those whose `stage` is not 'asleep'. Their order may be changed. */
  readonly awake: Set<HostedGroup>;
}

/** Whether the group has unapplied commands because its state machine is not open yet. */
export function isBehind({ open, isUsed }: HostedGroup): boolean {
  const replica = open?.group.replica;
  return !isUsed && replica !== undefined && hasCommands(replica, replica.applied);
}

/** Returns the entries of a group's log that its state machine may lack. */
export function unappliedIn({ open, log, durable }: HostedGroup): readonly Entry[] {
  if (open === null) return log?.entries.filter(({ index }) => index > (durable ?? 0)) ?? [];
  const { core, applied } = open.group.replica;
  const after = Math.max(applied, core.first - 1);
  return after < core.last ? core.entries(after, core.last) : [];
}

/** Returns where this node's log of a Raft group ends. Returns null for an open chain. */
export function logEndOf({ open, log }: HostedGroup): Position | null {
  const core = open?.group.replica.core;
  if (core === undefined) return endOf(log);
  return core.protocol === 'raft' ? { index: core.last, term: core.term(core.last) ?? 0 } : null;
}

/** Whether another node has reported log entries that this node lacks, or may have lost. */
export function isLagging(hosted: HostedGroup): boolean {
  const end = hosted.goal.index === 0 ? null : logEndOf(hosted);
  return end !== null && (!isUpToDate(end, hosted.goal) || isRecovering(hosted));
}

/** Whether this node may have lost log entries that it had acknowledged. */
function isRecovering({ open, log }: HostedGroup): boolean {
  if (open !== null) return open.group.replica.core.status().recovering;
  return log !== null && log.recovering !== null;
}

/** Whether the group is in memory, and this node knows no leader of it. */
export function isLeaderless({ open }: HostedGroup): boolean {
  return open?.group.replica.leadership.leader === null;
}

/** Whether a majority of the group's voters is present, so that an election can succeed. */
export function canElect({ core: { config } }: Replica, presence: Presence): boolean {
  return config.voters.length > 0 && hasQuorum(config, (id) => presence.isPresent(id));
}

/** Whether this node leads a group that may sleep, but that clients keep in use. */
export function isLedInUse({ open, staysAwake }: HostedGroup): boolean {
  return !staysAwake && open?.group.replica.isLeader === true;
}

/** Whether a standby of the group should take the vote of one of the `lost` nodes. */
export function needsStandby(hosted: HostedGroup, lost: readonly NodeId[]): boolean {
  if (lost.length === 0) return false;
  const { members, voters, learners } = configOf(hosted) ?? EMPTY_CONFIG;
  const hasSpare = members.some(
    ({ id, role }) => role === 'standby' && learners.includes(id) && !lost.includes(id),
  );
  return hasSpare && voters.some((id) => lost.includes(id));
}

/**
 * Returns the log index up to which a state machine will be saved on disk once it is closed.
 * Returns null if `log` has commands that are not in a checkpoint yet, because closing may or may
 * not save them.
 */
export function durableAfterClose(
  log: RestoredGroup | null,
  { durable }: LateMachine,
): Index | null {
  const lastCommand = log?.entries.findLast(({ kind }) => kind === 'normal')?.index ?? 0;
  return durable !== null && durable >= lastCommand ? durable : null;
}

/** Returns the index just before the first log entry. The group must be open. */
export function logStartOf({ open }: HostedGroup): Index {
  return must(open, () => 'The Raft group is not open').group.replica.core.first - 1;
}

/**
 * Returns the members of a Raft group, as far as this node knows them. Returns an empty list for an
 * open group that uses chain replication. The members of such a group are stored in the cluster's
 * catalog of databases instead.
 */
function membersOf(hosted: HostedGroup): readonly Member[] {
  return configOf(hosted)?.members ?? hosted.plan.founders;
}

/** Returns the newest configuration of a Raft group. Null if it is closed and has no log. */
export function configOf({ open, log }: HostedGroup): Config | null {
  const core = open?.group.replica.core;
  if (core !== undefined) return core.protocol === 'raft' ? core.config : EMPTY_CONFIG;
  return log === null ? null : configIn(log);
}

/**
 * Returns the committed member list of a Raft group. If the group is not open or has no such list,
 * returns the newest list that this node knows.
 */
export function settledMembersOf(hosted: HostedGroup): readonly Member[] {
  const core = hosted.open?.group.replica.core;
  const settled = core?.protocol === 'raft' ? core.settledConfig?.members : undefined;
  return settled ?? membersOf(hosted);
}

/**
 * Whether this node, `self`, is still waiting for the log entry that adds it to a Raft group.
 *
 * Returns false if this node has lost the group's log, because the wait might never end. After
 * `quorlite recover` has reduced the cluster to this node, no other node can resend the log. A copy
 * that it has given up is no such loss.
 */
export function isJoining(hosted: HostedGroup, self: Incarnation): boolean {
  if (isRecovering(hosted) && !hosted.hadTombstone) return false;
  return settledMembersOf(hosted).every(({ incarnation }) => incarnation !== self);
}

/** Whether this node knows a group's members, and they differ from its team or from `members`. */
export function isOutdated(hosted: HostedGroup, members: readonly Member[]): boolean {
  const own = membersOf(hosted);
  if (own.length === 0) return false;
  if (hosted.team === null) return !isEqual(own, members);
  const voters = own.map(({ id }) => id);
  return !isAtTeam(configOf(hosted) ?? { ...EMPTY_CONFIG, members: own, voters }, hosted.team);
}

/** Whether the log of a group shows that it has taken `self` in again since `left`. */
export function hasReturned(hosted: HostedGroup, self: Incarnation, left: Position): boolean {
  const end = logEndOf(hosted);
  const isMember = configOf(hosted)?.members.some(({ incarnation }) => incarnation === self);
  return end !== null && isUpToDate(end, left) && isMember === true;
}

/** Returns the members listed in the newest configuration in `log`. */
export function membersIn(log: RestoredGroup | null): readonly Member[] {
  return log === null ? [] : configIn(log).members;
}

/** Returns the newest configuration in a stored log. */
export function configIn({ entries, mark }: RestoredGroup): Config {
  const newest = entries.findLast(({ kind }) => kind === 'config');
  return (newest === undefined ? mark?.config : decodeConfig(newest.data)) ?? EMPTY_CONFIG;
}

/**
 * Whether both lists have the same members in the same roles. A member is identified by its
 * `incarnation`, the unique id of its data directory.
 */
function isEqual(left: readonly Member[], right: readonly Member[]): boolean {
  if (left.length !== right.length) return false;
  const roles = new Map(left.map(({ incarnation, role }) => [incarnation, role]));
  return right.every(({ incarnation, role }) => roles.get(incarnation) === role);
}
