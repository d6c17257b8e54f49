import { QuorliteError } from '../src/base/errors.ts';
import type { Address, NodeId } from '../src/base/ids.ts';
import type { Role } from '../src/base/role.ts';
import type { Calls } from '../src/peer/calls.ts';
import type { Replica } from '../src/replica/replica.ts';
import type { ClientPort } from './client-port.ts';
import { MachineClock } from './clock.ts';
import type { Counter } from './counters.ts';
import { MachineDisk } from './disk.ts';
import type { Events } from './events.ts';
import type { SimulatedGroup } from './group.ts';
import { Life } from './life.ts';
import type { MachineKind, SimulatedMachine } from './machine-kind.ts';
import type { Mutation } from './mutations.ts';
import type { Network } from './network.ts';
import { Participant } from './participant.ts';
import type { Setup } from './plan.ts';
import { NodeProcess } from './process.ts';
import { type Chance, STREAM } from './random.ts';
import type { WatchedNode } from './watch.ts';

/** What all nodes of a run share. */
export interface Surroundings {
  readonly events: Events;
  readonly chance: Chance;
  readonly network: Network;
  readonly setup: Setup;
  readonly kind: MachineKind;
  /** The replication groups, starting with the main group. */
  readonly groups: readonly SimulatedGroup[];
  readonly mutation: Mutation | null;
  readonly count: (counter: Counter) => void;
  readonly trace: (node: number, sign: string, detail: string) => void;
}

/** The error with which a process exited. */
export interface Ending {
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
  /** The addresses to join, and the number of nodes needed to bootstrap the cluster. */
  readonly join: readonly Address[];
  readonly expect: number;
  /** The node was removed or has failed permanently, and is not restarted. */
  retired = false;
  /** The node's disk was wiped since it was last a member. */
  wiped = false;
  /** Called when the process has started, and when it exits with an error. */
  onUp: () => void = () => {};
  onEnding: (ending: Ending) => void = () => {};
  readonly #around: Surroundings;
  readonly #main: Participant;
  #life: Life | null = null;
  #process: NodeProcess | null = null;
  #isUp = false;
  #lives = 0;

  constructor(
    around: Surroundings,
    options: {
      readonly number: number;
      readonly join: readonly Address[];
      readonly expect: number;
    },
  ) {
    const { events, chance, setup, groups } = around;
    const { number } = options;
    this.#around = around;
    this.number = number;
    this.id = `n${number + 1}`;
    this.address = addressOf(number);
    const hasWitness = setup.witness === true && setup.groups === 2 && setup.nodes >= 3;
    // The witness is the node whose disk may be corrupted, because it stores no data.
    this.role = hasWitness && number === setup.nodes - 1 ? 'witness' : 'voter';
    this.join = options.join;
    this.expect = options.expect;
    this.clock = new MachineClock(chance.roll(STREAM.node, number, 1) / 4096);
    this.disk = new MachineDisk({
      events,
      timing: chance.stream(STREAM.diskTime, number),
      faultRandom: chance.stream(STREAM.diskCrash, number),
    });
    this.disk.condition.syncMs = setup.syncMs;
    this.participants = groups.map((group) => new Participant(this, group));
    for (const participant of this.participants) participant.group.add(participant);
    this.#main = this.participants[0] as Participant;
  }

  get life(): Life | null {
    return this.#life;
  }

  get calls(): Calls | null {
    return this.#process?.calls ?? null;
  }

  // Shortcuts to the node's state for the main group.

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

  /** Starts the process. Later calls `onUp` or `onEnding`, unless the process is killed first. */
  start(): void {
    const life = new Life(this.#around.events, this.number, this.number * 4096 + this.#lives++);
    this.#life = life;
    this.#isUp = false;
    for (const participant of this.participants) participant.begin(life);
    const events = {
      onUp: (): void => {
        this.#isUp = true;
        this.#around.trace(this.number, 'up', '');
        this.onUp();
      },
      onEnding: (error: Error): void => {
        this.#onEnding(life, error);
      },
    };
    try {
      const process = new NodeProcess(this, life, { around: this.#around, events });
      if (life.alive) this.#process = process;
    } catch (error) {
      if (!(error instanceof QuorliteError)) throw error;
      this.#onEnding(life, error);
    }
  }

  /**
   * Kills the process. If `how` is 'machine', also cuts the power, which may lose unsynced writes.
   */
  crash(how: 'process' | 'machine'): void {
    const { events, network } = this.#around;
    if (this.#life !== null) {
      this.#life.end();
      network.onLifeEnd(this.#life, how === 'machine');
      this.#life = null;
      this.#process = null;
    }
    for (const participant of this.participants) participant.end();
    if (how === 'process') this.disk.onProcessEnd(events.now);
    else {
      const { style, dirtyFiles } = this.disk.onPowerLoss(events.now);
      this.#around.trace(this.number, 'lo', `${style}, ${dirtyFiles} files`);
    }
  }

  /** Replaces the machine's disk with an empty one. */
  wipe(): void {
    this.wiped = true;
    this.disk.wipe();
    for (const participant of this.participants) participant.wipe();
  }

  #onEnding(life: Life, error: Error): void {
    if (!life.alive) return;
    if (!(error instanceof QuorliteError)) throw error;
    const { code, message } = error;
    const isStart = !this.#isUp;
    this.#around.trace(this.number, isStart ? 'no' : 'ko', `${code}: ${message}`);
    this.crash('process');
    this.onEnding({ code, message, isStart });
  }
}

/** The peer address of a node. */
export function addressOf(number: number): Address {
  return `n${number + 1}:4002`;
}
