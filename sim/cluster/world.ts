/** Simulated time for code that awaits, and the record of a run. */

import { setImmediate as nextTurn } from 'node:timers/promises';

import type { Endpoint } from '../../src/application/proxy/endpoint.ts';
import type { ProxyRequest } from '../../src/application/proxy/stream-codec.ts';
import { sleep } from '../../src/base/system/waiting.ts';
import { MachineClock, SimulatedClock } from '../common/clock.ts';
import { Events } from '../common/events.ts';
import { Lifetime } from '../common/lifetime.ts';
import { NetworkConditions } from '../common/network-conditions.ts';
import { Network } from '../common/network.ts';
import { type Draw, fold, hashText, Randomness, STREAM } from '../common/random.ts';
import type { FileCall } from '../volume/folder.ts';
import { Clocks } from './clocks.ts';
import type { Plan } from './plan.ts';
import { RateLimit } from './rate-limit.ts';

/** The promises that a run checks. sim/cluster/README.md describes them. */
export type Invariant =
  | 'absence'
  | 'alarms'
  | 'answers'
  | 'application'
  | 'catalog'
  | 'archive'
  | 'available'
  | 'backup'
  | 'blobs'
  | 'calm'
  | 'clock'
  | 'connection'
  | 'copies'
  | 'disks'
  | 'equal'
  | 'expiry'
  | 'files'
  | 'header'
  | 'holders'
  | 'identity'
  | 'keys'
  | 'limits'
  | 'ledger'
  | 'migrations'
  | 'moments'
  | 'names'
  | 'past'
  | 'placement'
  | 'pods'
  | 'recorded'
  | 'recovery'
  | 'replica'
  | 'reports'
  | 'restored'
  | 'room'
  | 'running'
  | 'scrub'
  | 'sessions'
  | 'sink'
  | 'sleep'
  | 'stream'
  | 'survival'
  | 'witness'
  | 'memory'
  | 'bulk'
  | 'undo'
  | 'users'
  | 'proxy'
  | 'gate'
  | 'volume';

/** A broken promise. */
export interface Violation {
  readonly invariant: Invariant;
  readonly atMs: number;
  readonly message: string;
}

/** Only a loop without a pause makes so many events. Its run would not end in any useful time. */
const EVENTS_PER_SECOND = 1_000_000;

const UNWATCHED = { onSent: () => {}, onDelivered: () => {}, onLink: () => {} };

/** What the nodes and the clients of one run share. */
export class World {
  readonly plan: Plan;
  readonly events: Events = new Events();
  readonly randomness: Randomness;
  readonly network: Network;
  /** Connects a machine's proxy to its application. Returns null if nothing listens. */
  connectToTarget: (machine: string, request: ProxyRequest) => Endpoint | null = () => null;
  /** The clock of the clients, which no fault touches. */
  readonly clock: SimulatedClock;
  readonly clocks: Clocks = new Clocks(this);
  readonly violations: Violation[] = [];
  readonly counts: Record<string, number> = {};
  /** A hash of all notes. Two runs of one plan must end with the same. */
  hash = 0;
  /** Whether the clients work and faults may begin. */
  isWorking = true;
  /** Whether any disk has been full, and how many file calls have got `ENOSPC`. */
  readonly space = { wasShort: false, refusals: 0 };
  /** Ends the run after the present event, wherever its story is. */
  isAbandoned = false;
  /** Whether a node was chosen to survive that misses entries, so that its logs may disagree. */
  hasLostEntries = false;
  /** The nodes whose disks were set back to a snapshot. */
  readonly wentBack: Set<string> = new Set();
  /** The mean duration of a read on a worker thread. */
  sqlMs = 1;
  /** The nodes that receive no entries of the catalog. */
  readonly deaf: Set<string> = new Set();
  /** The nodes that receive no entries of any other database. */
  readonly starved: Set<string> = new Set();
  /** The URLs of the sinks whose receivers refuse everything. */
  readonly refusing: Set<string> = new Set();
  /** The objects of automatic backups, by name. */
  readonly backups: Map<string, Uint8Array> = new Map();
  /** How many faults are in force, and when the last one ended. */
  readonly faults: { count: number; endedMs: number } = { count: 0, endedMs: 0 };
  /** The nodes that are slow to read the catalog. */
  readonly slow: Set<string> = new Set();
  /** The kind and phase of each operation on a database that is under way. */
  phases: readonly string[] = [];
  /** The index of the catalog that has these phases. A restored cluster counts anew. */
  phasesIndex = 0;
  /** The phases of moves that were entered a moment ago, each with that time. */
  readonly movePhases: Map<string, number> = new Map();
  /** Called for each broken promise. */
  onViolation: (violation: Violation) => void = () => {};
  /** Called when an operation on a database starts or ends. */
  onOperation: () => void = () => {};
  /** Called when an operation or a move enters a phase, with the node that it happens on. */
  onPhase: (phase: string, at?: string) => void = () => {};
  /** Called when a copy of the application has the write lock, with the number of its machine. */
  onLocked: (machine: number) => void = () => {};
  /** Called before a call on a volume on which its program will rely. */
  onPromise: (kind: FileCall['kind'], machine: number) => void = () => {};
  /** Called when a node with a damaged file cannot start, and asks to be removed. */
  onRuined: () => void = () => {};
  readonly #print: ((line: string) => void) | null;
  #serial = 0;

  constructor(plan: Plan, print: ((line: string) => void) | null) {
    const { events } = this;
    this.plan = plan;
    this.#print = print;
    this.randomness = new Randomness(plan.seed);
    const [randomness, conditions] = [this.randomness, new NetworkConditions()];
    this.network = new Network({ events, randomness, conditions, observer: UNWATCHED });
    const lifetime = this.newLifetime(0);
    this.clock = new SimulatedClock({ events, lifetime, machine: new MachineClock(0) });
  }

  get now(): number {
    return this.events.now;
  }

  /** Returns a world without machines or faults that goes on from an earlier time of this one. */
  branch(atMs: number, changes: Partial<Plan> = {}): World {
    const world = new World({ ...this.plan, ...changes, roles: [] }, this.#print);
    world.events.now = atMs;
    world.isWorking = false;
    world.hasLostEntries = this.hasLostEntries;
    // The serial selects the random numbers of a process, and so its tokens.
    world.#serial = this.#serial;
    return world;
  }

  newLifetime(node: number): Lifetime {
    return new Lifetime(this.events, node, this.#serial++);
  }

  /** Returns the random numbers of a client. They depend only on the seed and on its name. */
  drawFor(name: string): Draw {
    return this.randomness.stream(STREAM.client, hashText(name));
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.clock, ms);
  }

  /** Calls `look` until it returns null, for at most `ms`. Returns its last complaint, or null. */
  async eventually(
    ms: number,
    look: () => Promise<string | null> | string | null,
  ): Promise<string | null> {
    for (const deadline = this.now + ms; ; await this.sleep(250)) {
      const complaint = await look();
      if (complaint === null || this.now >= deadline) return complaint;
    }
  }

  note(who: string, text: string): void {
    this.hash = fold(this.hash, hashText(`${this.now} ${who} ${text}`));
    this.#print?.(`${(this.now / 1000).toFixed(3).padStart(8)} ${who.padEnd(10)} ${text}`);
  }

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  /** Records a violation, unless `message` is null. The run goes on, to find the others too. */
  violate(invariant: Invariant, message: string | null): void {
    if (message === null) return;
    this.note('VIOLATION', `${invariant}: ${message}`);
    const violation = { invariant, atMs: this.now, message };
    this.violations.push(violation);
    this.onViolation(violation);
  }

  /** Runs events until `story` ends. After each event, all promises continue as far as they can. */
  async run(story: Promise<void>): Promise<void> {
    const end = { isReached: false };
    const ended = story.finally(() => (end.isReached = true));
    ended.catch(() => {});
    const steps = new RateLimit(EVENTS_PER_SECOND);
    for (await nextTurn(); !end.isReached; await nextTurn()) {
      if (this.isAbandoned) return;
      if (!this.events.step()) throw new Error('The run waits, but no event is left');
      if (steps.isExceededAt(this.now)) throw new Error('Something repeats without a pause');
    }
    await ended;
  }
}
