import { assert, must } from '../base/assert.ts';
import { NO_BYTES } from '../base/bytes.ts';
import type { Clock, Timer } from '../base/clock.ts';
import { QuorliteError } from '../base/errors.ts';
import type { GroupId, Incarnation, NodeId } from '../base/ids.ts';
import type { Calls } from '../peer/calls.ts';
import type { Packet } from '../peer/transport.ts';
import type { Member } from '../raft/config.ts';
import type { Write } from '../raft/effects.ts';
import type { Index, Position } from '../raft/entry.ts';
import type { Machine } from '../replica/machine.ts';
import type { Replica } from '../replica/replica.ts';
import { TOPIC } from '../replica/topics.ts';
import { foundedGroup, foundingWrite } from './founding.ts';
import type { Group } from './group.ts';
import { LateMachine, type OpenMachine } from './late-machine.ts';
import type { RestoredGroup } from './node-ports.ts';
import {
  type GroupPlan,
  hasOthers,
  isBehind,
  isEqual,
  logStartOf,
  membersOf,
  type Resident,
} from './resident.ts';
import { endOf, logOf, restingPlace, SleepAgreement, type Sleeping } from './sleep.ts';
import { Usage } from './usage.ts';
import { WitnessMachine } from './witness-machine.ts';

/** What the groups need of their node. */
export interface GroupsPort {
  readonly clock: Clock;
  readonly calls: Calls;
  /** The data directory of this node. */
  readonly incarnation: Incarnation;
  /** The group of the cluster: its calls reach a node whatever sleeps. */
  readonly channel: GroupId;
  /** It keeps no data. */
  readonly isWitness: boolean;
  /** How long a group is not used before it sleeps. */
  readonly sleepAfterMs: number;
  /** The log of a group as the journal had it at the start; null when there was none. */
  restored(group: GroupId): RestoredGroup | null;
  /** Writes the first entry of a group. */
  found(group: GroupId, write: Write): void;
  openMachine(group: GroupId, done: (error: Error | null, machine: Machine | null) => void): void;
  /** `done` once its files can be opened again. */
  closeMachine(machine: Machine, done: () => void): void;
  /** Makes a group that takes part from now on. */
  open(group: GroupId, machine: Machine, log: RestoredGroup | null): Group;
  /** Removes a group that is not in memory from the disk. */
  remove(group: GroupId): void;
  /** Ends that; its machine is closed next. */
  close(group: Group): void;
  /** Gives a packet to a group that is awake. */
  deliver(from: NodeId, packet: Packet): void;
  /** Clients can use the group from now on, or not any more. */
  onAwake(group: Group): void;
  onAsleep(group: GroupId): void;
  fatal(error: Error): void;
}

/** How often a leader looks for groups that nobody uses. */
const LOOK_MS = 1000;

/** How often, and how many times, it is looked whether the state of a group is written down. */
const SETTLE_LOOK_MS = 10;
const SETTLE_LOOKS = 100;

/**
 * Groups that are brought up to date, or asked to sleep, between two looks. One after the other:
 * each can take a millisecond, and clients of the others must not wait for all of them.
 */
const KEPT_UP_PER_LOOK = 128;

/** Groups that get the members of the cluster at the same time, and how often the next ones do. */
const ALIGNED_AT_ONCE = 16;
const ALIGN_MS = 100;

/** How long a voter may take to open a group for a node that cannot lead it. */
const WAKE_MS = 5000;

/** Votes and first entries; whoever sends more has to send it again. */
const WAITING_MAX = 256;

/**
 * The groups of a node besides that of the cluster. One that nobody uses sleeps: it has no core, no
 * machine and no timer; only the end of its log is in memory. It wakes when a client or another
 * member needs it.
 *
 * Its members sleep only together, when all of them have everything durably (`sleep.ts`). So nobody
 * misses anything, and whoever wakes first can lead.
 */
export class Groups {
  /** Whether every group that has a node as a member was added. Set by whoever adds them late. */
  knowsGroupsOf: (id: NodeId) => boolean = () => true;
  readonly #port: GroupsPort;
  readonly #agreement: SleepAgreement;
  readonly #residents = new Map<GroupId, Resident>();
  /** Of the cluster, and so of every group. */
  #members: readonly Member[] = [];
  #timer: Timer | null = null;
  #alignTimer: Timer | null = null;
  #closed = false;

  constructor(port: GroupsPort) {
    this.#port = port;
    this.#agreement = new SleepAgreement(port.calls, port.channel, {
      settle: (group, done) => {
        this.#settleFor(group, done);
      },
      sleep: (sleeping) => {
        this.#sleepAt(sleeping);
      },
    });
  }

  get count(): number {
    return this.#residents.size;
  }

  /** How many are in memory. */
  get awake(): number {
    return [...this.#residents.values()].filter(({ stage }) => stage !== 'asleep').length;
  }

  /** Takes part in a group from now on. Gives what tells that clients of this node use it. */
  add(plan: GroupPlan): Usage {
    const { group } = plan;
    const log = this.#port.restored(group);
    const resident: Resident = {
      plan,
      usage: new Usage(this.#port.clock),
      staysAwake: plan.staysAwake,
      stage: 'asleep',
      log,
      open: null,
      durable: null,
      waiting: [],
      isWanted: false,
      isUsed: false,
      isReady: false,
      isOffered: false,
      isRemoved: false,
    };
    this.#residents.set(group, resident);
    // What may be missing here is repaired by a leader.
    if (plan.staysAwake || (log?.recovering ?? null) !== null) this.#wake(resident);
    else if (this.#members.length > 0 && hasOthers(resident, this.#members)) {
      // A node that leaves waits for this group, which was not here at the last `follow`.
      this.#alignTimer?.cancel();
      this.#alignTimer = this.#port.clock.after(0, () => this.#align());
    }
    return resident.usage;
  }

  /** The group does not sleep any more. */
  keepAwake(group: GroupId): void {
    const resident = this.#residents.get(group);
    if (resident === undefined || resident.staysAwake) return;
    resident.staysAwake = true;
    this.#wake(resident);
  }

  /** This node has founded a group that nobody has used. @throws {QuorliteError} `moved` */
  founded(group: GroupId, log: RestoredGroup): void {
    const resident = this.#residents.get(group);
    if (resident === undefined) {
      this.#port.remove(group);
      throw new QuorliteError('moved', 'this node was away, and others gave it up: try again');
    }
    assert(resident.stage === 'asleep' && resident.log === null, () => `Group ${group} is used`);
    resident.log = log;
  }

  /** The last entry of a group that sleeps, all of which is applied; 0: it has none here. */
  restingIndex(group: GroupId): Index {
    return endOf(this.#residents.get(group)?.log ?? null).index;
  }

  /** Its replica, while it is in memory. */
  replica(group: GroupId): Replica | null {
    return this.#residents.get(group)?.open?.group.replica ?? null;
  }

  /** Removes a group from this node, with its data. */
  remove(group: GroupId): void {
    const resident = this.#residents.get(group);
    if (resident === undefined || resident.stage === 'asleep') this.#forget(group);
    else if (!resident.isRemoved) {
      resident.isRemoved = true;
      if (resident.stage === 'awake') this.#sleep(resident);
    }
  }

  #forget(group: GroupId): void {
    const resident = this.#residents.get(group);
    this.#residents.delete(group);
    this.#port.remove(group);
    // Who has called is told that nobody answers.
    if (resident !== undefined) this.#deliver(resident);
  }

  /** A client of this node needs the group: `onAwake` follows, unless it is awake. */
  wake(group: GroupId): void {
    const resident = this.#residents.get(group);
    if (resident === undefined) return;
    if (resident.stage === 'awake') {
      this.#use(resident);
      return;
    }
    resident.isWanted = true;
    this.#wake(resident);
  }

  /** Takes a packet for a group that is not awake; false when there is none such. */
  onPacket(from: NodeId, packet: Packet): boolean {
    if (!('group' in packet)) return false;
    const resident = this.#residents.get(packet.group);
    if (resident === undefined || resident.isReady) return false;
    const isAwake = resident.stage === 'awake';
    if (isAwake && packet.kind !== 'call') return false;
    // Replies are to what it asked before it slept.
    if (packet.kind === 'raft' && packet.message.kind.endsWith('-reply')) return true;
    if (resident.waiting.length < WAITING_MAX) resident.waiting.push({ from, packet });
    if (isAwake) this.#use(resident);
    else this.#wake(resident);
    return true;
  }

  /** What came over a connection that has ended is not delivered any more. */
  onDisconnected(peer: NodeId): void {
    for (const { waiting } of this.#residents.values()) {
      const others = waiting.filter(({ from }) => from !== peer);
      waiting.splice(0, waiting.length, ...others);
    }
  }

  /** This node leads a group: it will have to execute commands. */
  onLeader(group: GroupId): void {
    const resident = this.#residents.get(group);
    if (resident !== undefined) this.#use(resident);
  }

  /** These are the members of the cluster now, and shall be those of every group. */
  follow(members: readonly Member[]): void {
    this.#members = members;
    for (const { open } of this.#residents.values()) open?.group.membership.follow(members);
    this.#alignTimer?.cancel();
    this.#align();
  }

  /** Whether a group has `id` as a member for good, as far as this node knows. */
  hasMember(id: NodeId): boolean {
    return [...this.#residents.values()].some((resident) => {
      const core = resident.open?.group.replica.core;
      const settled = core?.protocol === 'raft' ? core.settledConfig?.members : undefined;
      return (settled ?? membersOf(resident)).some((member) => member.id === id);
    });
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    this.#alignTimer?.cancel();
  }

  /** Wakes groups that have other members than the cluster, a few at a time. */
  #align(): void {
    const others = [...this.#residents.values()].filter((resident) => {
      const members = membersOf(resident);
      return members.length > 0 && !isEqual(members, this.#members);
    });
    if (others.length === 0 || this.#closed) return;
    for (const resident of others.slice(0, ALIGNED_AT_ONCE)) this.#wake(resident);
    this.#alignTimer = this.#port.clock.after(ALIGN_MS, () => this.#align());
  }

  #wake(resident: Resident): void {
    if (resident.stage !== 'asleep' || this.#closed) return;
    const { durable, log, plan } = resident;
    const { group } = plan;
    if (durable !== null) {
      const open: OpenMachine = (done) => {
        this.#openMachine(resident, durable, done);
      };
      this.#open(resident, new LateMachine(durable, open));
      return;
    }
    resident.stage = 'waking';
    this.#openMachine(resident, log?.mark?.index ?? 0, (machine) => {
      if (resident.isRemoved) this.#port.closeMachine(machine, () => this.#forget(group));
      else this.#open(resident, LateMachine.of(machine));
    });
  }

  /** `index`: what the state stands for when nothing is kept of it. */
  #openMachine(resident: Resident, index: Index, done: (machine: Machine) => void): void {
    if (this.#port.isWitness) {
      done(new WitnessMachine(index, this.#port.clock, () => logStartOf(resident)));
      return;
    }
    this.#port.openMachine(resident.plan.group, (error, machine) => {
      if (machine === null) this.#port.fatal(must(error, () => 'No machine and no error'));
      else if (this.#closed) this.#port.closeMachine(machine, () => {});
      else done(machine);
    });
  }

  #open(resident: Resident, machine: LateMachine): void {
    const { group: id, founders } = resident.plan;
    const isFounder = founders.some(({ incarnation }) => incarnation === this.#port.incarnation);
    if (resident.log === null && isFounder) {
      // Equal on all founders, so it does not matter who of them leads first.
      const write = foundingWrite(founders);
      this.#port.found(id, write);
      resident.log = foundedGroup(write);
    }
    const group = this.#port.open(id, machine, resident.log);
    const isHeld = machine.machine === null;
    resident.open = { group, machine, isHeld };
    resident.log = null;
    resident.stage = 'awake';
    const { core } = group.replica;
    if (core.protocol === 'chain') resident.staysAwake = true;
    else if (resident.isWanted) this.#lead(group);
    else if (resident.waiting.every(({ packet }) => packet.kind === 'call')) core.standSoon();
    group.membership.follow(this.#members);
    if (isHeld) group.replica.hold();
    if (!isHeld || resident.isWanted) this.#use(resident);
    resident.isWanted = false;
    this.#deliver(resident);
    this.#lookSoon();
  }

  /** Gets the group a leader: this node, or who can be one when it has no vote. */
  #lead({ id: group, replica: { raft } }: Group): void {
    raft.standNow();
    if (raft.role !== 'learner') return;
    const question = { group, topic: TOPIC.ping, body: NO_BYTES, timeoutMs: WAKE_MS };
    for (const voter of raft.config.voters) this.#port.calls.call(voter, question, () => {});
  }

  /** Some may have to wait on. */
  #deliver({ waiting }: Resident): void {
    for (const { from, packet } of waiting.splice(0)) this.#port.deliver(from, packet);
  }

  /** The group needs its machine: `onAwake` follows, unless it has been told. */
  #use(resident: Resident): void {
    const { open } = resident;
    if (open === null || resident.isUsed) return;
    resident.isUsed = true;
    open.machine.open(() => {
      if (resident.open !== open) return;
      if (open.isHeld) open.group.replica.release();
      resident.isReady = true;
      this.#port.onAwake(open.group);
      this.#deliver(resident);
    });
  }

  #lookSoon(): void {
    if (this.#closed) return;
    this.#timer ??= this.#port.clock.after(LOOK_MS, () => {
      this.#timer = null;
      const residents = [...this.#residents.values()];
      const awake = residents.filter((one) => one.stage === 'awake' && !one.staysAwake);
      if (awake.length > 0) this.#lookSoon();
      const due = [...awake.filter(isBehind), ...awake.filter((one) => this.#mayOffer(one))];
      for (const [at, resident] of due.slice(0, KEPT_UP_PER_LOOK).entries())
        this.#port.clock.after((at * LOOK_MS) / KEPT_UP_PER_LOOK, () => this.#keepUp(resident));
    });
  }

  #keepUp(resident: Resident): void {
    if (this.#closed) return;
    // What was written elsewhere is applied a little later, when clients do not wait for it.
    if (isBehind(resident)) this.#use(resident);
    if (this.#mayOffer(resident)) this.#offer(resident);
  }

  #isUnused({ usage, staysAwake }: Resident): boolean {
    return !staysAwake && usage.idleMs >= this.#port.sleepAfterMs;
  }

  /** This node leads it, and nobody uses it here. */
  #mayOffer(resident: Resident): boolean {
    const replica = resident.open?.group.replica;
    if (replica?.isReady !== true || resident.isOffered || !this.#isUnused(resident)) return false;
    // Who lacks entries keeps it awake, and the others must not forget them before.
    const { progress, last } = replica.raft.status();
    return progress.every(({ match }) => match >= last);
  }

  /** Lets a group sleep if nobody uses it anywhere. */
  #offer(resident: Resident): void {
    const { replica } = must(resident.open, () => 'It is not awake').group;
    resident.isOffered = true;
    const { group } = resident.plan;
    // Others come first the next time, if this one cannot sleep.
    this.#residents.delete(group);
    this.#residents.set(group, resident);
    const end = (): void => {
      resident.isOffered = false;
    };
    this.#settle(resident, (at) => {
      if (at === null) {
        end();
        return;
      }
      const { members } = replica.raft.config;
      const others = members.map(({ id }) => id).filter((id) => id !== replica.raft.leader);
      this.#agreement.offer(others, { group, at }, (agreed) => {
        end();
        if (!agreed || !this.#canSleepAt(resident, at)) return;
        this.#agreement.tell(others, { group, at });
        this.#sleep(resident);
      });
    });
  }

  /** Another member that leads the group asks whether it may sleep. */
  #settleFor(group: GroupId, done: (at: Position | null) => void): void {
    const resident = this.#residents.get(group);
    if (resident?.stage === 'asleep') {
      done(resident.log === null ? null : endOf(resident.log));
    } else if (resident?.stage === 'awake' && this.#isUnused(resident)) {
      this.#settle(resident, done);
    } else done(null);
  }

  /** Writes the state down; `done` gets the end of the log, or null when it cannot sleep now. */
  #settle(resident: Resident, done: (at: Position | null) => void): void {
    const { open } = resident;
    const { clock } = this.#port;
    if (open === null) {
      done(null);
      return;
    }
    const look = (left: number): void => {
      const at = resident.open === open ? this.#restingPlace(resident) : null;
      if (at !== null || left === 0 || this.#closed) done(at);
      else clock.after(SETTLE_LOOK_MS, () => look(left - 1));
    };
    const { replica } = open.group;
    if (!resident.isUsed && !isBehind(resident)) {
      look(SETTLE_LOOKS);
      return;
    }
    this.#use(resident);
    open.machine.open(() => {
      replica.whenApplied(replica.raft.commit, () => {
        replica.compact(0, () => look(SETTLE_LOOKS));
      });
    });
  }

  #restingPlace({ open, isUsed }: Resident): Position | null {
    return open === null ? null : restingPlace(open.group.replica, isUsed);
  }

  #sleepAt({ group, at }: Sleeping): void {
    const resident = this.#residents.get(group);
    if (resident !== undefined && this.#canSleepAt(resident, at)) this.#sleep(resident);
  }

  #canSleepAt(resident: Resident, at: Position): boolean {
    if (resident.stage !== 'awake' || resident.open === null || this.#closed) return false;
    if (!this.#isUnused(resident)) return false;
    const now = this.#restingPlace(resident);
    return now?.index === at.index && now.term === at.term;
  }

  #sleep(resident: Resident): void {
    const { group, machine } = must(resident.open, () => 'It is not awake');
    resident.stage = 'leaving';
    resident.open = null;
    resident.log = resident.isRemoved ? null : logOf(group.replica);
    resident.durable = machine.durable;
    const { isUsed } = resident;
    if (isUsed) this.#port.onAsleep(group.id);
    resident.isUsed = false;
    resident.isReady = false;
    this.#port.close(group);
    const end = (): void => {
      resident.stage = 'asleep';
      if (resident.isRemoved) this.#forget(group.id);
      else if (resident.isWanted || resident.waiting.length > 0) this.#wake(resident);
    };
    if (!isUsed) end();
    else machine.open((opened) => this.#port.closeMachine(opened, end));
  }
}
