import { must } from '../../../base/pure/assert.ts';
import type { Clock } from '../../../base/pure/clock.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import { waitUntil } from '../../../base/pure/polling.ts';
import type { Alarm, Scope } from '../../../base/system/scope.ts';
import type { Calls } from '../../peer/calls.ts';
import type { Config } from '../../raft/config.ts';
import type { Position } from '../../raft/entry.ts';
import type { Replica } from '../../replica/replica.ts';
import { hasLargeBookkeeping, hasTooMuchBookkeeping } from './bookkeeping.ts';
import {
  type AwakeLimits,
  canElect,
  type HostedGroup,
  type HostedGroups,
  isBehind,
  isLeaderless,
  type Presence,
} from './hosted-group.ts';
import type { LateMachine } from './late-machine.ts';
import { endOf, SleepAgreement, type Sleeping, sleepPosition } from './sleep.ts';
import type { SleepTimes } from './usage.ts';

/** Interval between checks for idle groups. */
const CHECK_INTERVAL_MS = 1000;

/** Polling interval while waiting for a group's data to become durable. */
const SETTLE_LOOK_MS = 10;
const SETTLE_MS = 1000;

/**
 * How many groups one periodic check processes, unless more must leave the memory. It applies the
 * pending log entries of each, or tries to unload it. Each can block the thread for 1 ms.
 */
const KEPT_UP_PER_LOOK = 128;

/** While too many groups are in memory, one may sleep after this long without a request. */
const CROWDED_IDLE_MS = 1000;

/**
 * For how many election timeouts after its wake a group without a leader stays in memory. A witness
 * begins an election within 8 timeouts. The rest is for the votes.
 */
const LEADERLESS_HOLD_TIMEOUTS = 12;

/** For how many groups without a leader one periodic check calls the voters. */
const CALLED_PER_LOOK = 64;

/** What `IdleGroups` needs from the owner of the groups. */
export interface IdleGroupsPort extends SleepTimes, AwakeLimits, Presence {
  readonly clock: Clock;
  readonly scope: Scope;
  readonly calls: Calls;
  readonly electionTimeoutMs: number;
  /** A group that is always open, on which the nodes agree to unload other groups. */
  readonly channel: GroupId;
  /** Returns the nodes without which the group may sleep. */
  excusedOf(hosted: HostedGroup): readonly NodeId[];
  /** Whether another member is beyond one of its `AwakeLimits`, and this group's sleep helps. */
  hasCrowdedMember(hosted: HostedGroup): boolean;
  /** Whether the group is kept in memory for a repair. */
  isInRepair(hosted: HostedGroup): boolean;
  /** Opens the group's state machine, unless it is open. */
  use(hosted: HostedGroup): void;
  /** Unloads the group from memory. */
  sleep(hosted: HostedGroup): void;
  /** Asks the other nodes to load the group into memory. */
  callVoters(hosted: HostedGroup): void;
}

/** Finds the groups that no client uses, saves them, and agrees with their members on sleep. */
export class IdleGroups {
  readonly #groups: HostedGroups;
  readonly #port: IdleGroupsPort;
  readonly #agreement: SleepAgreement;
  /** When a group may be offered again that another member has refused to unload. */
  readonly #offerAt = new WeakMap<Replica, number>();
  readonly #wokenAt = new WeakMap<Replica, number>();
  readonly #nextLook: Alarm;
  /** As of the last periodic check. */
  #hasTooMuchBookkeeping = false;

  constructor(groups: HostedGroups, port: IdleGroupsPort) {
    this.#groups = groups;
    this.#port = port;
    this.#nextLook = port.scope.alarm(() => this.#look());
    this.#agreement = new SleepAgreement(port.calls, port.channel, {
      settle: (group, done) => this.#settleFor(group, done),
      sleep: (sleeping) => this.#sleepAt(sleeping),
    });
  }

  /** Call it for each group that has woken. */
  watch({ usage }: HostedGroup, replica: Replica, machine: LateMachine): void {
    this.#wokenAt.set(replica, this.#port.clock.now());
    machine.onCommit = (opened) => usage.onCommit(opened, this.#port);
    this.#lookSoon();
  }

  /** Starts the periodic checks, which go on while any group is in memory that may sleep. */
  #lookSoon(): void {
    this.#nextLook.set(CHECK_INTERVAL_MS);
  }

  #look(): void {
    const awake = [...this.#groups.awake].filter((one) => one.stage === 'awake' && !one.staysAwake);
    if (awake.length > 0) this.#lookSoon();
    const { bookkeepingBytesMax } = this.#port;
    this.#hasTooMuchBookkeeping = hasTooMuchBookkeeping(this.#groups.awake, bookkeepingBytesMax);
    this.#callForLeaders(awake);
    const due = this.#dueOf(awake);
    const stepMs = CHECK_INTERVAL_MS / Math.max(due.length, KEPT_UP_PER_LOOK);
    for (const [at, hosted] of due.entries())
      this.#port.scope.after(at * stepMs, () => this.#keepUp(hosted));
  }

  /** How many groups are in memory beyond the limit. */
  get #excess(): number {
    return Math.max(0, this.#groups.awake.size - this.#port.awakeMax);
  }

  #dueOf(awake: readonly HostedGroup[]): readonly HostedGroup[] {
    const offered = awake.filter((one) => this.#mayOffer(one));
    const idle = offered.filter((one) => this.#isIdle(one));
    const leastUsed = offered.toSorted(
      ({ usage: a }, { usage: b }) =>
        Number(a.awaitsCommit) - Number(b.awaitsCommit) || b.idleMs - a.idleMs,
    );
    const usual = [...awake.filter(isBehind), ...idle].slice(0, KEPT_UP_PER_LOOK);
    return [...new Set([...leastUsed.slice(0, this.#excess), ...usual])];
  }

  /** The voters may have restarted, or missed the first call. Waiting clients come first. */
  #callForLeaders(awake: readonly HostedGroup[]): void {
    const rank = ({ usage, calledAt }: HostedGroup): number =>
      usage.idleMs === 0 ? -1 : Math.max(0, calledAt);
    // A campaign is not enough: it asks only the voters of this node's log, which may have left.
    const leaderless = awake.filter(isLeaderless);
    for (const hosted of leaderless.sort((a, b) => rank(a) - rank(b)).slice(0, CALLED_PER_LOOK))
      this.#port.callVoters(hosted);
  }

  #keepUp(hosted: HostedGroup): void {
    // Apply replicated writes in the background, even if no local client needs them.
    if (isBehind(hosted)) this.#port.use(hosted);
    if (this.#mayOffer(hosted)) this.#offer(hosted);
  }

  /** Whether the group would sleep even if this node had few groups in memory. */
  #isIdle(hosted: HostedGroup): boolean {
    const { idleMs, awaitsCommit } = hosted.usage;
    if (idleMs < this.#port.sleepAfterMs) return false;
    if (this.#hasTooMuchBookkeeping && hasLargeBookkeeping(hosted)) return true;
    return !awaitsCommit || this.#port.hasCrowdedMember(hosted);
  }

  #isUnused({ usage, staysAwake }: HostedGroup): boolean {
    const idleMs = Math.min(this.#port.sleepAfterMs, this.#excess > 0 ? CROWDED_IDLE_MS : Infinity);
    return !staysAwake && usage.idleMs >= idleMs;
  }

  /**
   * Whether this node may propose to unload an idle group: as its leader, or to make room while the
   * group has none. To the other members, that is like a restart of this node.
   */
  #mayOffer(hosted: HostedGroup): boolean {
    if (hosted.isOffered || !this.#isUnused(hosted)) return false;
    if (this.#excess === 0 && !this.#isIdle(hosted)) return false;
    if (isLeaderless(hosted)) {
      if (this.#awaitsElection(hosted)) return false;
      return (
        this.#excess > 0 && !this.#port.isInRepair(hosted) && this.#sleepPosition(hosted) !== null
      );
    }
    const replica = hosted.open?.group.replica;
    if (replica?.isReady !== true) return false;
    if (this.#port.clock.now() < (this.#offerAt.get(replica) ?? -Infinity)) return false;
    // Closing a group compacts its log, so a follower that lacks an entry would need a snapshot.
    const { progress, last } = replica.raft.status();
    const present = this.#presentOf(hosted, replica.raft.config);
    return progress.every(({ id, match }) => match >= last || !present.includes(id));
  }

  /**
   * Whether a group without a leader has woken so recently that it stays in memory for an election.
   * Each wake restarts the election timer, and this node may have the only log that can win.
   */
  #awaitsElection({ open }: HostedGroup): boolean {
    const { replica } = must(open, () => 'The Raft group is not loaded in memory').group;
    if (!canElect(replica, this.#port)) return false;
    const { clock, electionTimeoutMs } = this.#port;
    const wokenAt = must(this.#wokenAt.get(replica), () => `Group ${replica.group} is not watched`);
    return clock.now() - wokenAt < LEADERLESS_HOLD_TIMEOUTS * electionTimeoutMs;
  }

  /** Returns the members that must agree. Absent ones need not, if a majority keeps the data. */
  #presentOf(hosted: HostedGroup, { members, voters }: Config): readonly NodeId[] {
    const excused = this.#port.excusedOf(hosted);
    const present = members.filter(({ id }) => !excused.includes(id));
    const holders = present.filter(({ id }) => voters.includes(id));
    return (2 * holders.length > voters.length ? present : members).map(({ id }) => id);
  }

  /** Unloads a group from memory if all its members agree that it is idle. */
  #offer(hosted: HostedGroup): void {
    const { replica } = must(hosted.open, () => 'The Raft group is not loaded in memory').group;
    hosted.isOffered = true;
    const { group } = hosted.plan;
    // Move the group to the end of the set, so that other idle groups get their turn to unload.
    this.#groups.awake.delete(hosted);
    this.#groups.awake.add(hosted);
    const end = (): void => {
      hosted.isOffered = false;
    };
    this.#settle(hosted, (at) => {
      if (at === null) {
        end();
        return;
      }
      const { config, leader } = replica.raft;
      const present = leader === null ? [] : this.#presentOf(hosted, config);
      const others = present.filter((id) => id !== leader);
      this.#agreement.offer(others, { group, at }, (agreed) => {
        end();
        if (!agreed) this.#offerAt.set(replica, this.#nextOfferAt(hosted));
        if (!agreed || !this.#canSleepAt(hosted, at)) return;
        this.#agreement.tell(others, { group, at });
        this.#port.sleep(hosted);
      });
    });
  }

  /** The longer a group has been in use only on other nodes, the less often they are asked. */
  #nextOfferAt({ usage }: HostedGroup): number {
    const { clock, sleepAfterMs } = this.#port;
    return clock.now() + Math.min(sleepAfterMs, (usage.idleMs - sleepAfterMs) / 2);
  }

  /** Handles the leader's request to save an idle group to disk before the group is unloaded. */
  #settleFor(group: GroupId, done: (at: Position | null) => void): void {
    const hosted = this.#groups.all.get(group);
    if (hosted?.stage === 'asleep') {
      done(hosted.log === null ? null : endOf(hosted.log));
    } else if (hosted?.stage === 'awake' && this.#isUnused(hosted)) {
      this.#settle(hosted, done);
    } else done(null);
  }

  /** Saves a Raft group's state. `done` gets the log's end, or null if the group is busy. */
  #settle(hosted: HostedGroup, done: (at: Position | null) => void): void {
    const { open } = hosted;
    const { clock } = this.#port;
    if (open === null) {
      done(null);
      return;
    }
    const position = (): Position | null =>
      hosted.open === open ? this.#sleepPosition(hosted) : null;
    const look = (): void => {
      const polling = { clock, everyMs: SETTLE_LOOK_MS, deadline: clock.now() + SETTLE_MS };
      waitUntil(
        polling,
        () => this.#port.scope.isStopped || position() !== null,
        () => done(position()),
      );
    };
    const { replica } = open.group;
    const isSaved = hosted.isUsed ? replica.raft.first > replica.raft.last : !isBehind(hosted);
    if (isSaved) {
      look();
      return;
    }
    this.#port.use(hosted);
    open.machine.open(() => {
      replica.whenApplied(replica.raft.commit, () => {
        replica.compact(0, look);
      });
    });
  }

  #sleepPosition(hosted: HostedGroup): Position | null {
    const { open, isUsed } = hosted;
    if (open === null) return null;
    return sleepPosition(open.group.replica, isUsed, this.#port.excusedOf(hosted));
  }

  #sleepAt({ group, at }: Sleeping): void {
    const hosted = this.#groups.all.get(group);
    if (hosted !== undefined && this.#canSleepAt(hosted, at)) this.#port.sleep(hosted);
  }

  #canSleepAt(hosted: HostedGroup, at: Position): boolean {
    if (hosted.stage !== 'awake' || hosted.open === null || this.#port.scope.isStopped)
      return false;
    if (!this.#isUnused(hosted)) return false;
    const now = this.#sleepPosition(hosted);
    return now?.index === at.index && now.term === at.term;
  }
}
