import { must } from '../base/assert.ts';
import type { GroupId, NodeId } from '../base/ids.ts';
import type { Packet } from '../peer/transport.ts';
import { decodeConfig } from '../raft/config-codec.ts';
import type { Member } from '../raft/config.ts';
import type { Index } from '../raft/entry.ts';
import type { Group } from './group.ts';
import type { LateMachine } from './late-machine.ts';
import { isSame } from './member.ts';
import type { RestoredGroup } from './node-ports.ts';
import { hasCommands } from './sleep.ts';
import type { Usage } from './usage.ts';

/** A group as the owner of the databases describes it. */
export interface GroupPlan {
  readonly group: GroupId;
  /**
   * The members that found it, the same on each of them; empty when another node has founded it. A
   * node that is not one of them gets the first entry from them.
   */
  readonly founders: readonly Member[];
  /** It stays in memory while nobody uses it. */
  readonly staysAwake: boolean;
}

/** A group of this node, in memory or not. */
export interface Resident {
  readonly plan: GroupPlan;
  readonly usage: Usage;
  staysAwake: boolean;
  stage: 'asleep' | 'waking' | 'awake' | 'leaving';
  /** Its log while it is asleep; null when this node has none yet. */
  log: RestoredGroup | null;
  open: {
    readonly group: Group;
    readonly machine: LateMachine;
    /** Nothing is applied before it is used. */
    readonly isHeld: boolean;
  } | null;
  /** Index of the state that this process has closed; null: its files have to be looked at. */
  durable: Index | null;
  /** What came for it before it was awake. */
  readonly waiting: { readonly from: NodeId; readonly packet: Packet }[];
  /** A client of this node needs it. */
  isWanted: boolean;
  /** Its machine is open, or being opened. */
  isUsed: boolean;
  /** Calls can be answered. */
  isReady: boolean;
  /** The others are being asked whether it may sleep. */
  isOffered: boolean;
  /** It is to leave this node. */
  isRemoved: boolean;
}

/** Whether there is something that it has not applied, because nobody has used it. */
export function isBehind({ open, isUsed }: Resident): boolean {
  const replica = open?.group.replica;
  return !isUsed && replica !== undefined && hasCommands(replica, replica.applied);
}

/** The entry after which the log begins of a group that is awake. */
export function logStartOf({ open }: Resident): Index {
  return must(open, () => 'It is not awake').group.replica.core.first - 1;
}

/** The members of a group as far as this node knows them. Those of a chain are in the catalog. */
export function membersOf({ open, log, plan }: Resident): readonly Member[] {
  const core = open?.group.replica.core;
  if (core !== undefined) return core.protocol === 'raft' ? core.config.members : [];
  return log === null ? plan.founders : membersIn(log);
}

/** Whether a group has a member that is not one of `members`. */
export function hasOthers(resident: Resident, members: readonly Member[]): boolean {
  return membersOf(resident).some((one) => !members.some((member) => isSame(one, member)));
}

/** The members that the newest configuration of a log names. */
export function membersIn(log: RestoredGroup | null): readonly Member[] {
  const newest = log?.entries.findLast(({ kind }) => kind === 'config');
  const config = newest === undefined ? log?.mark?.config : decodeConfig(newest.data);
  return config?.members ?? [];
}

/** Whether they are the same data directories. */
export function isEqual(left: readonly Member[], right: readonly Member[]): boolean {
  const incarnations = new Set(left.map(({ incarnation }) => incarnation));
  return left.length === right.length && right.every((one) => incarnations.has(one.incarnation));
}
