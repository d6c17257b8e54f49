import { assert, must } from '../../../base/pure/assert.ts';
import { NO_BYTES } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { GroupId, Incarnation, NodeId } from '../../../base/pure/ids.ts';
import type { Calls } from '../../peer/calls.ts';
import type { Packet } from '../../peer/transport.ts';
import type { Member } from '../../raft/config.ts';
import type { Write } from '../../raft/effects.ts';
import { isUpToDate } from '../../raft/election.ts';
import type { Entry, Index, Position } from '../../raft/entry.ts';
import type { Machine } from '../../replica/machine.ts';
import type { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import { foundedGroup, foundingWrite } from '../membership/founding.ts';
import type { RemovalWatcher } from '../membership/membership.ts';
import type { TeamNodes } from '../membership/team-steps.ts';
import type { NodePorts, RestoredGroup } from '../node-ports.ts';
import type { Group } from './group.ts';
import {
  type AwakeLimits,
  durableAfterClose,
  type GroupPlan,
  hasReturned,
  type HostedGroup,
  isJoining,
  logStartOf,
  settledMembersOf,
  unappliedIn,
} from './hosted-group.ts';
import { IdleGroups } from './idle-groups.ts';
import { LateMachine, type OpenMachine } from './late-machine.ts';
import { Repairs } from './repairs.ts';
import { endOf, logOf } from './sleep.ts';
import { type StoredCopy, storedCopyOf } from './stored-copy.ts';
import { isTombstone, tombstoneOf } from './tombstone.ts';
import { type SleepTimes, Usage } from './usage.ts';
import { WakeQueue, type WakeQueuePort } from './wake-queue.ts';
import { WitnessMachine } from './witness-machine.ts';

/** The node services that `Groups` uses. */
export interface GroupsPort
  extends
    SleepTimes,
    AwakeLimits,
    Pick<WakeQueuePort, 'clock' | 'scope' | 'openMax' | 'isPresent'> {
  readonly calls: Calls;
  readonly electionTimeoutMs: number;
  /** The unique id of this node's data directory. */
  readonly incarnation: Incarnation;
  /**
   * The id of a replication group that is always open. Nodes use it to exchange the messages in
   * which they agree to unload idle groups from memory.
   */
  readonly channel: GroupId;
  /** Set if this node is a witness, which stores logs but no databases. */
  readonly handoff: NodePorts['handoff'];
  /** Returns a group's log as read from disk at startup, or null if the group had no log. */
  restored(group: GroupId): RestoredGroup | null;
  /** Writes the first log entry of a new replication group to disk. */
  found(group: GroupId, write: Write): void;
  openMachine(group: GroupId, done: (error: Error | null, machine: Machine | null) => void): void;
  /** Closes a state machine; calls `done` once its files can be reopened. */
  closeMachine(machine: Machine, done: () => void): void;
  /** Creates and starts a group. */
  open(group: GroupId, machine: Machine, log: RestoredGroup | null): Group;
  /** Deletes a group's log and files. The group must not be open. */
  remove(group: GroupId): void;
  /** Like `remove`, but the journal keeps `tombstone` in place of the log. */
  vacate(group: GroupId, tombstone: RestoredGroup, done: () => void): void;
  /** Stops a group. The caller must then close the group's state machine. */
  close(group: Group): void;
  /** Passes a queued network packet to the node's packet handler again. */
  deliver(from: NodeId, packet: Packet): void;
  /** Called when a group becomes available to clients. */
  onAwake(group: Group): void;
  /** Called when a group is unloaded from memory and stops serving clients. */
  onAsleep(group: GroupId): void;
  fatal(error: Error): void;
}

/** Timeout of a ping that asks another node to load a group into memory. */
const WAKE_MS = 5000;

/** Maximum number of packets queued for a group that is being opened. The rest are dropped. */
const WAITING_MAX = 256;

/**
 * Manages a node's replication groups, except the one that defines the cluster's members. An idle
 * group "sleeps": it is closed, and only the tail of its log stays in memory. It wakes when a
 * client or another member needs it.
 *
 * A group goes to sleep when all members that answer have stored every log entry (`sleep.ts`).
 * Their logs are then equal, so whichever of them wakes first can win an election. A node also
 * starts with its groups asleep. `repairs.ts` wakes those in which it has missed something. No
 * regular work visits the sleeping groups.
 */
export class Groups {
  /** A replaceable callback that tells whether this node knows every group that node `id` is in. */
  knowsGroupsOf: (id: NodeId) => boolean = () => true;
  removals: RemovalWatcher | null = null;
  /**
   * A replaceable callback for each group that wakes, or whose log has grown on other nodes. A
   * sleeping group's log does not change.
   */
  onWoken: (group: GroupId) => void = () => {};
  /** A replaceable callback that tells whether a group exists, but only on other nodes. */
  isElsewhere: (group: GroupId) => boolean = () => false;
  /** A replaceable callback; see `MembershipPort.catchUp`. */
  catchUp: (done: (isCurrent: boolean) => void) => void = (done) => done(true);
  readonly repairs: Repairs;
  readonly wakes: WakeQueue;
  readonly #port: GroupsPort;
  readonly #idle: IdleGroups;
  readonly #groups = new Map<GroupId, HostedGroup>();
  /** The groups whose `stage` is not 'asleep'. */
  readonly #awake = new Set<HostedGroup>();
  /** What is left of the groups that this process has vacated. */
  readonly #tombstones = new Map<GroupId, RestoredGroup>();
  /** The furthest reported log end of each group that is only on other nodes. */
  readonly #endsElsewhere = new Map<GroupId, Position>();

  constructor(port: GroupsPort) {
    this.#port = port;
    const sets = { all: this.#groups, awake: this.#awake };
    this.repairs = new Repairs(sets, {
      ...port,
      wake: (hosted) => this.#wake(hosted),
      onElsewhere: (group, end) => this.#onElsewhere(group, end),
    });
    this.wakes = new WakeQueue(sets, { ...port, wake: (hosted) => this.#want(hosted) });
    this.#idle = new IdleGroups(sets, {
      ...port,
      use: (hosted) => this.#use(hosted),
      sleep: (hosted) => this.#sleep(hosted),
      callVoters: (hosted) => this.#callVoters(hosted),
      excusedOf: (hosted) => this.repairs.excusedOf(hosted),
      hasCrowdedMember: (hosted) => this.repairs.hasCrowdedMember(hosted),
      isInRepair: (hosted) => this.repairs.isInRepair(hosted),
    });
  }

  get count(): number {
    return this.#groups.size;
  }

  /** The number of groups in memory. */
  get awake(): number {
    return this.#awake.size;
  }

  /** How many groups are in memory beyond the limit. */
  get excess(): number {
    return Math.max(0, this.#awake.size - this.#port.awakeMax);
  }

  get awakeIds(): GroupId[] {
    return [...this.#awake].map(({ plan }) => plan.group);
  }

  /** Registers a group. Returns the tracker in which callers record client activity. */
  add(plan: GroupPlan): Usage {
    const { group, awaitsCopy = false, team = null } = plan;
    const log = awaitsCopy ? null : (this.#tombstones.get(group) ?? this.#port.restored(group));
    const hosted: HostedGroup = {
      plan,
      usage: new Usage(this.#port.clock),
      staysAwake: plan.staysAwake,
      isPinned: false,
      team,
      hadTombstone: isTombstone(log),
      awaitsCopy,
      stage: 'asleep',
      log,
      open: null,
      durable: null,
      goal: this.endElsewhere(group),
      lagsSince: this.#port.clock.now(),
      calledAt: -Infinity,
      waiting: [],
      isWanted: false,
      isUsed: false,
      isReady: false,
      isOffered: false,
      isRemoved: false,
      onVacated: null,
    };
    this.#groups.set(group, hosted);
    this.#endsElsewhere.delete(group);
    if (plan.staysAwake) this.#wake(hosted);
    this.repairs.onAdded(hosted);
    return hosted.usage;
  }

  /** Loads the group into memory and keeps it there, even when it is idle. */
  keepAwake(group: GroupId): void {
    const hosted = this.#groups.get(group);
    if (hosted === undefined || hosted.staysAwake) return;
    hosted.staysAwake = true;
    this.#wake(hosted);
  }

  /** Sets whether something else chooses the group's leader. */
  pin(group: GroupId, isPinned: boolean): void {
    const hosted = this.#groups.get(group);
    if (hosted !== undefined) hosted.isPinned = isPinned;
  }

  /** Whether a group stays in memory when it is idle. */
  staysAwake(group: GroupId): boolean {
    return this.#groups.get(group)?.staysAwake === true;
  }

  /** Sets the nodes that a group should have, or null for all. Its leader moves it there. */
  place(group: GroupId, team: TeamNodes | null): void {
    const hosted = this.#groups.get(group);
    if (hosted === undefined || hosted.team?.join() === team?.join()) return;
    hosted.team = team;
    hosted.open?.group.membership.follow(this.repairs.members, team);
    this.repairs.onPlaced(hosted);
  }

  /** Returns how far the log of a group on other nodes is known to reach. */
  endElsewhere(group: GroupId): Position {
    return this.#endsElsewhere.get(group) ?? endOf(null);
  }

  #onElsewhere(group: GroupId, end: Position): boolean {
    if (!this.isElsewhere(group)) return false;
    if (isUpToDate(this.endElsewhere(group), end)) return true;
    this.#endsElsewhere.set(group, end);
    this.onWoken(group);
    return true;
  }

  /** Whether a group has made this node a member again since its log was at `left`. */
  hasReturned(group: GroupId, left: Position): boolean {
    const hosted = this.#groups.get(group);
    return hosted !== undefined && hasReturned(hosted, this.#port.incarnation, left);
  }

  /** Deletes this node's copy of a group that lives on elsewhere. `add` may follow `done`. */
  vacate(group: GroupId, done: () => void): void {
    must(this.#groups.get(group), () => `Group ${group} is not here`).onVacated = done;
    this.remove(group);
  }

  /** Sets a new group's initial log. @throws {QuorliteError} `moved` if the group was removed */
  founded(group: GroupId, log: RestoredGroup): void {
    const hosted = this.#groups.get(group);
    if (hosted === undefined) {
      this.#port.remove(group);
      const text = 'the database creation was aborted while this node was unreachable: try again';
      throw new QuorliteError('moved', text);
    }
    assert(hosted.stage === 'asleep' && hosted.log === null, () => `Group ${group} is in use`);
    hosted.log = log;
    hosted.awaitsCopy = false;
    this.repairs.onClosed(hosted);
  }

  /** Returns the last log index of a group that is not open, or 0 if this node has no log. */
  closedLastIndex(group: GroupId): Index {
    return endOf(this.#groups.get(group)?.log ?? null).index;
  }

  get all(): ReadonlyMap<GroupId, HostedGroup> {
    return this.#groups;
  }

  /** Returns what this node has of one of `all` groups. */
  copyOf(hosted: HostedGroup): StoredCopy {
    return storedCopyOf(hosted, this.#port.handoff ?? null);
  }

  /** See `unappliedIn`. It wakes no group. */
  unapplied(group: GroupId): readonly Entry[] {
    const hosted = this.#groups.get(group);
    return hosted === undefined ? [] : unappliedIn(hosted);
  }

  /** Returns the group's replica, or null if the group is not in memory. */
  replica(group: GroupId): Replica | null {
    return this.#groups.get(group)?.open?.group.replica ?? null;
  }

  /** Removes a group from this node, with its data. */
  remove(group: GroupId): void {
    const hosted = this.#groups.get(group);
    if (hosted === undefined || hosted.stage === 'asleep') this.#forget(group);
    else if (!hosted.isRemoved) {
      hosted.isRemoved = true;
      if (hosted.stage === 'awake') this.#sleep(hosted);
    }
  }

  #forget(group: GroupId): void {
    const hosted = this.#groups.get(group);
    this.#groups.delete(group);
    if (hosted === undefined || hosted.onVacated === null) {
      this.#tombstones.delete(group);
      this.#endsElsewhere.delete(group);
      this.#port.remove(group);
    } else {
      const tombstone = tombstoneOf(hosted.log);
      const end = endOf(hosted.log);
      this.#tombstones.set(group, tombstone);
      this.#endsElsewhere.set(group, isUpToDate(end, hosted.goal) ? end : hosted.goal);
      this.#port.vacate(group, tombstone, hosted.onVacated);
    }
    if (hosted === undefined) return;
    this.#awake.delete(hosted);
    this.wakes.delete(hosted);
    // Process the queued requests. The group is gone, so their senders get an error response.
    this.#deliver(hosted);
  }

  /** Makes a group available to local clients, then calls `onAwake`. No-op if already available. */
  wake(group: GroupId): void {
    const hosted = this.#groups.get(group);
    if (hosted === undefined || this.#port.scope.isStopped) return;
    if (hosted.stage === 'awake') this.#use(hosted);
    else if (hosted.stage === 'asleep') this.wakes.add(hosted);
    else this.#want(hosted);
  }

  #want(hosted: HostedGroup): void {
    hosted.isWanted = true;
    this.#wake(hosted);
  }

  /** Queues a packet for a group that is not ready. Returns false if the caller must handle it. */
  onPacket(from: NodeId, packet: Packet): boolean {
    if (!('group' in packet)) return false;
    const hosted = this.#groups.get(packet.group);
    if (hosted?.staysAwake === false) hosted.usage.onPacket(packet);
    if (hosted === undefined || hosted.isReady) return false;
    const isAwake = hosted.stage === 'awake';
    if (isAwake && packet.kind !== 'call') return false;
    // Drop late replies to requests that were sent before the group was unloaded.
    if (packet.kind === 'raft' && packet.message.kind.endsWith('-reply')) return true;
    if (hosted.waiting.length < WAITING_MAX) hosted.waiting.push({ from, packet });
    if (isAwake) this.#use(hosted);
    else this.#wake(hosted);
    return true;
  }

  /** Drops the queued packets from a disconnected peer. */
  onDisconnected(peer: NodeId): void {
    // A group that awaits its copy has packets although it sleeps.
    for (const { waiting } of this.#groups.values()) {
      if (waiting.length === 0) continue;
      const others = waiting.filter(({ from }) => from !== peer);
      waiting.splice(0, waiting.length, ...others);
    }
  }

  /** Opens the state machine of a group that this node now leads. */
  onLeader(group: GroupId): void {
    const hosted = this.#groups.get(group);
    if (hosted !== undefined) this.#use(hosted);
  }

  /** Records the cluster's members, and starts changing every group to have the same members. */
  follow(members: readonly Member[]): void {
    for (const { open, team } of this.#awake) open?.group.membership.follow(members, team);
    this.repairs.follow(members);
  }

  /** Whether node `id` is in the committed configuration of any group known to this node. */
  hasMember(id: NodeId): boolean {
    return [...this.#groups.values()].flatMap(settledMembersOf).some((one) => one.id === id);
  }

  /** Whether this node is still waiting for the log entry that makes it a member of `group`. */
  isJoining(group: GroupId): boolean {
    const hosted = this.#groups.get(group);
    return hosted === undefined || isJoining(hosted, this.#port.incarnation);
  }

  #wake(hosted: HostedGroup): void {
    if (hosted.stage !== 'asleep' || hosted.awaitsCopy || this.#port.scope.isStopped) return;
    const { durable, log, plan } = hosted;
    this.#awake.add(hosted);
    // A witness has no files to open, and can shorten its log only once it applies entries.
    if (durable !== null && this.#port.handoff === undefined) {
      const open: OpenMachine = (done) => {
        this.#openMachine(hosted, durable, done);
      };
      this.#open(hosted, new LateMachine(durable, open));
      return;
    }
    hosted.stage = 'waking';
    this.#openMachine(hosted, log?.mark?.index ?? 0, (machine) => {
      if (hosted.isRemoved) this.#port.closeMachine(machine, () => this.#forget(plan.group));
      else this.#open(hosted, LateMachine.of(machine));
    });
  }

  /** Opens a group's state machine, or a stub if this node is a witness (stores only logs). */
  #openMachine(hosted: HostedGroup, index: Index, done: (machine: Machine) => void): void {
    if (this.#port.handoff !== undefined) {
      done(new WitnessMachine(index, () => logStartOf(hosted)));
      return;
    }
    this.#port.openMachine(hosted.plan.group, (error, machine) => {
      if (machine === null) this.#port.fatal(must(error, () => 'Opening the state machine failed'));
      else if (this.#port.scope.isStopped) this.#port.closeMachine(machine, () => {});
      else done(machine);
    });
  }

  #open(hosted: HostedGroup, machine: LateMachine): void {
    const { group: id, founders } = hosted.plan;
    const isFounder = founders.some(({ incarnation }) => incarnation === this.#port.incarnation);
    if (hosted.log === null && isFounder) {
      // All initial members write the same first entry, so any of them can become leader.
      const write = foundingWrite(founders);
      this.#port.found(id, write);
      hosted.log = foundedGroup(write);
    }
    const group = this.#port.open(id, machine, hosted.log);
    const isHeld = machine.machine === null;
    hosted.open = { group, machine, isHeld };
    hosted.log = null;
    hosted.stage = 'awake';
    const { core } = group.replica;
    if (core.protocol === 'chain') hosted.staysAwake = true;
    else if (hosted.isWanted) core.campaignNow();
    else if (hosted.waiting.every(({ packet }) => packet.kind === 'call')) core.campaignSoon();
    group.membership.follow(this.repairs.members, hosted.team);
    // A node that cannot be elected has to wake the others.
    const isAlone = hosted.waiting.every(({ packet }) => packet.kind === 'call');
    const isPassive =
      core.protocol === 'raft' &&
      (core.role === 'learner' || group.replica.isLeftBehind || core.status().recovering);
    if (isPassive && isAlone) this.#callVoters(hosted);
    if (isHeld) group.replica.repair.hold();
    if (!hosted.staysAwake) this.wakes.onOpened(group.replica);
    const wasQueued = this.wakes.delete(hosted);
    if (!isHeld || hosted.isWanted || wasQueued) this.#use(hosted);
    hosted.isWanted = false;
    this.#deliver(hosted);
    this.#idle.watch(hosted, group.replica, machine);
    this.onWoken(id);
  }

  /** Pings the nodes that vote in the cluster, so that they open the group and elect a leader. */
  #callVoters(hosted: HostedGroup): void {
    const { calls, clock, incarnation } = this.#port;
    const { group } = hosted.plan;
    hosted.calledAt = clock.now();
    const question = { group, topic: TOPIC.ping, body: NO_BYTES, timeoutMs: WAKE_MS };
    const mayVote = (member: Member): boolean =>
      member.role !== 'replica' && hosted.team?.includes(member.incarnation) !== false;
    for (const member of this.repairs.members)
      if (mayVote(member) && member.incarnation !== incarnation)
        calls.call(member.id, question, () => {});
  }

  /** Delivers a group's queued packets. Packets that the group is not ready for are requeued. */
  #deliver({ waiting }: HostedGroup): void {
    for (const { from, packet } of waiting.splice(0)) this.#port.deliver(from, packet);
  }

  /** Opens the group's state machine and calls `onAwake`, unless that was already done. */
  #use(hosted: HostedGroup): void {
    const { open } = hosted;
    if (open === null || hosted.isUsed) return;
    hosted.isUsed = true;
    open.machine.open(() => {
      if (hosted.open !== open) return;
      if (open.isHeld) open.group.replica.repair.release();
      hosted.isReady = true;
      this.#port.onAwake(open.group);
      this.#deliver(hosted);
    });
  }

  #sleep(hosted: HostedGroup): void {
    const { group, machine } = must(hosted.open, () => 'The Raft group is not loaded in memory');
    hosted.stage = 'leaving';
    hosted.open = null;
    hosted.log = hosted.isRemoved && hosted.onVacated === null ? null : logOf(group.replica);
    hosted.durable = durableAfterClose(hosted.log, machine);
    const { needsClosing } = machine;
    if (needsClosing) this.#port.onAsleep(group.id);
    hosted.isUsed = false;
    hosted.isReady = false;
    this.#port.close(group);
    const end = (): void => {
      hosted.stage = 'asleep';
      this.#awake.delete(hosted);
      this.repairs.onClosed(hosted);
      if (hosted.isRemoved) this.#forget(group.id);
      else if (hosted.isWanted || hosted.waiting.length > 0) this.#wake(hosted);
    };
    if (!needsClosing) end();
    else machine.open((opened) => this.#port.closeMachine(opened, end));
  }
}
