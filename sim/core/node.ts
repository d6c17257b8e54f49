import { QuorliteError } from '../../src/base/pure/errors.ts';
import type { Address, NodeId } from '../../src/base/pure/ids.ts';
import type { Role } from '../../src/base/pure/role.ts';
import type { Calls } from '../../src/replication/peer/calls.ts';
import type { Replica } from '../../src/replication/replica/replica.ts';
import { MachineClock } from '../common/clock.ts';
import { MachineDisk } from '../common/disk.ts';
import type { Events } from '../common/events.ts';
import { Lifetime } from '../common/lifetime.ts';
import type { Network } from '../common/network.ts';
import { type Randomness, STREAM } from '../common/random.ts';
import type { ClientPort } from './client-port.ts';
import type { Counter } from './counters.ts';
import type { SimulatedGroup } from './group.ts';
import type { MachineKind, SimulatedMachine } from './machine-kind.ts';
import type { Mutation } from './mutations.ts';
import { Participant } from './participant.ts';
import type { Setup } from './plan.ts';
import { NodeProcess } from './process.ts';
import type { WatchedNode } from './watch.ts';

/** The parts of the simulation that all nodes share. */
export interface Environment {
  readonly events: Events;
  readonly randomness: Randomness;
  readonly network: Network;
  readonly setup: Setup;
  readonly kind: MachineKind;
  /** The replication groups. The first is the main group, which manages cluster membership. */
  readonly groups: readonly SimulatedGroup[];
  readonly mutation: Mutation | null;
  readonly count: (counter: Counter) => void;
  readonly trace: (node: number, sign: string, detail: string) => void;
}

/** The error with which a process exited. */
export interface Exit {
  readonly code: string;
  readonly message: string;
  /** Whether the process failed during startup. */
  readonly isStart: boolean;
}

/** A machine of the cluster, with its disk and clock, and the process that runs on it now. */
export class SimulatedNode {
  readonly number: number;
  readonly id: NodeId;
  readonly address: Address;
  readonly disk: MachineDisk;
  readonly clock: MachineClock;
  /** The node's state for each group. */
  readonly participants: readonly Participant[];
  readonly role: Role;
  /** The peer addresses that the node contacts to join the cluster. */
  readonly join: readonly Address[];
  /**
   * The number of nodes needed to bootstrap the cluster; 0 if the node does not wait for others.
   */
  readonly expect: number;
  /** True if the node was removed or has failed permanently. It is then not restarted. */
  retired = false;
  /** True once the node's disk has been wiped. */
  wiped = false;
  /** Called when the process has started. */
  onUp: () => void = () => {};
  /** Called when the process exits with an error. */
  onExit: (exit: Exit) => void = () => {};
  readonly #environment: Environment;
  readonly #main: Participant;
  #lifetime: Lifetime | null = null;
  #process: NodeProcess | null = null;
  #isUp = false;
  #starts = 0;

  constructor(
    environment: Environment,
    options: {
      readonly number: number;
      readonly join: readonly Address[];
      readonly expect: number;
    },
  ) {
    const { events, randomness, setup, groups } = environment;
    const { number } = options;
    this.#environment = environment;
    this.number = number;
    this.id = `n${number + 1}`;
    this.address = addressOf(number);
    const hasWitness = setup.witness === true && setup.groups === 2 && setup.nodes >= 3;
    // A witness votes but has no copy of the database. The simulator corrupts only the disk of the
    // last initial node. Making that node the witness keeps all copies of the database intact.
    this.role = hasWitness && number === setup.nodes - 1 ? 'witness' : 'voter';
    this.join = options.join;
    this.expect = options.expect;
    this.clock = new MachineClock(randomness.roll(STREAM.node, number, 1) / 4096);
    this.disk = new MachineDisk({
      events,
      timing: randomness.stream(STREAM.diskTime, number),
      faultRandom: randomness.stream(STREAM.diskCrash, number),
    });
    this.disk.condition.syncMs = setup.syncMs;
    this.participants = groups.map((group) => new Participant(this, group));
    for (const participant of this.participants) participant.group.add(participant);
    this.#main = this.participants[0] as Participant;
  }

  get lifetime(): Lifetime | null {
    return this.#lifetime;
  }

  get calls(): Calls | null {
    return this.#process?.calls ?? null;
  }

  // Shortcuts to the node's state in the main Raft group, which manages cluster membership.

  get watched(): WatchedNode {
    return this.#main.watched;
  }

  get replica(): Replica | null {
    return this.#main.replica;
  }

  get client(): ClientPort | null {
    return this.#main.client;
  }

  get machine(): SimulatedMachine | null {
    return this.#main.machine;
  }

  /** The process's clock reading; null if no process is running. */
  now(): number | null {
    return this.#process?.clock.now() ?? null;
  }

  /** Marks the disk as corrupted, which exempts it from durability checks. */
  taint(): void {
    for (const { watched } of this.participants) watched.tainted = true;
  }

  /** Starts the process. Later calls `onUp` or `onExit`, unless the process is killed first. */
  start(): void {
    const lifetime = new Lifetime(
      this.#environment.events,
      this.number,
      this.number * 4096 + this.#starts++,
    );
    this.#lifetime = lifetime;
    this.#isUp = false;
    for (const participant of this.participants) participant.begin(lifetime);
    const events = {
      onUp: (): void => {
        this.#isUp = true;
        this.#environment.trace(this.number, 'up', '');
        this.onUp();
      },
      onExit: (error: Error): void => {
        this.#onExit(lifetime, error);
      },
    };
    try {
      const process = new NodeProcess(this, lifetime, { environment: this.#environment, events });
      if (lifetime.alive) this.#process = process;
    } catch (error) {
      if (!(error instanceof QuorliteError)) throw error;
      this.#onExit(lifetime, error);
    }
  }

  /**
   * Kills the process. If `how` is 'machine', also cuts the power, which may lose unsynced writes.
   */
  crash(how: 'process' | 'machine'): void {
    const { events, network } = this.#environment;
    if (this.#lifetime !== null) {
      this.#lifetime.end();
      network.onProcessEnd(this.#lifetime, how === 'machine');
      this.#lifetime = null;
      this.#process = null;
    }
    for (const participant of this.participants) participant.end();
    if (how === 'process') this.disk.onProcessEnd(events.now);
    else {
      const { style, dirtyFiles } = this.disk.onPowerLoss(events.now);
      this.#environment.trace(this.number, 'lo', `${style}, ${dirtyFiles} files`);
    }
  }

  /** Replaces the machine's disk with an empty one. */
  wipe(): void {
    this.wiped = true;
    this.disk.wipe();
    for (const participant of this.participants) participant.wipe();
  }

  #onExit(lifetime: Lifetime, error: Error): void {
    if (!lifetime.alive) return;
    if (!(error instanceof QuorliteError)) throw error;
    const { code, message } = error;
    const isStart = !this.#isUp;
    this.#environment.trace(this.number, isStart ? 'no' : 'ko', `${code}: ${message}`);
    this.crash('process');
    this.onExit({ code, message, isStart });
  }
}

/** The peer address of a node. */
export function addressOf(number: number): Address {
  return `n${number + 1}:4002`;
}
