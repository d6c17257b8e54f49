/** A simulated machine. Its process is the node of production, made by `assembleNode`. */

import { messageOf, QuorliteError } from '../../src/base/pure/errors.ts';
import type { Address, NodeId } from '../../src/base/pure/ids.ts';
import { type Logger, silentLogger } from '../../src/base/pure/logger.ts';
import { PROBLEMS } from '../../src/base/pure/problems/table.ts';
import type { Role } from '../../src/base/pure/role.ts';
import { UNEXPECTED_FAILURE } from '../../src/base/system/scope.ts';
import { BROKEN_WRITER, LOST_OBJECTS } from '../../src/cluster/archive/archiver.ts';
import { WRONG_HEADER } from '../../src/cluster/databases/upkeep.ts';
import { type AssembledNode, assembleNode, type NodePorts } from '../../src/node/assemble.ts';
import { NODE_DEFAULTS } from '../../src/node/defaults.ts';
import { portOf } from '../../src/node/node-port.ts';
import type { NodeSettings } from '../../src/node/node-settings.ts';
import { DEFAULTS } from '../../src/sdk/api/options.ts';
import { Quorlite } from '../../src/sdk/api/quorlite.ts';
import type { LocalFolder } from '../../src/volume/tables/local-folder.ts';
import { hasBeats } from '../common/beats.ts';
import { MachineClock } from '../common/clock.ts';
import { MachineDisk } from '../common/disk.ts';
import type { Lifetime } from '../common/lifetime.ts';
import { STREAM } from '../common/random.ts';
import { filesOf, type SimulatedFiles } from './application-image.ts';
import type { Bucket } from './bucket.ts';
import { MemoryFolders } from './manage/memory-folders.ts';
import { portsOf, type Receiver } from './ports.ts';
import { RateLimit } from './rate-limit.ts';
import { localFolder, VOLUME } from './volume/folders.ts';
import { proxyOf } from './volume/proxy-settings.ts';
import type { World } from './world.ts';

/** The data directory of every node. */
export const DATA = '/data';

/** How long a service manager waits before it starts a process again that has exited. */
const RESTART_MS = 500;

/** More than any burst, and less than a retry without a pause gives. */
const WARNINGS_PER_SECOND = 300;

/** How a request ended. With `lost`, its process died meanwhile; with `down`, none ran. */
export type Outcome<T> =
  | { readonly kind: 'done'; readonly value: T }
  | { readonly kind: 'error'; readonly error: unknown }
  | { readonly kind: 'lost' | 'down' };

/** A process whose node has started. */
export interface Running {
  readonly node: AssembledNode;
  readonly db: Quorlite;
}

/** Options of `Machine`. */
export interface MachineOptions {
  /** Default: `n` and the number. */
  readonly id?: NodeId;
  readonly number: number;
  readonly role: Role;
  readonly join: readonly Address[];
  readonly bootstrapExpect: number;
  readonly receiver: Receiver;
  readonly bucket: Bucket;
  /** Given if the node fills a new cluster from the archive. */
  readonly restores?: Restoring | undefined;
}

/** The time to which a cluster is restored, or null for the last state. */
export interface Restoring {
  readonly at: string | null;
  readonly allowsEarlier?: boolean;
}

/** Returns the peer address of the machine with this number. */
export function addressOf(number: number): Address {
  return `n${number}:4002`;
}

/** One machine, with its disk, its clock, and at most one process. */
export class Machine {
  readonly id: NodeId;
  readonly number: number;
  readonly role: Role;
  readonly disk: MachineDisk;
  readonly clock: MachineClock;
  readonly applicationFiles: SimulatedFiles;
  readonly ownFolders: MemoryFolders = new MemoryFolders();
  /** Whether an operator has asked to remove the node. It may then exit as `not-member`. */
  isDismissed = false;
  /** Whether it is switched off for good, but still a member. */
  isLost = false;
  /** Whether a fault of the disk was injected. The node may then exit with a disk error. */
  hadDiskFault = false;
  /** Whether a file was damaged. */
  isCorrupt = false;
  /** Whether its next process gets `--restore-from`. */
  restores: Restoring | undefined;
  /** The peer address and the join options of its next process. */
  command: Pick<MachineOptions, 'join' | 'bootstrapExpect'> & { readonly address: Address };
  /** Whether its next process reaches neither the archive nor the receivers of sinks. */
  isOffline = false;
  /** If set, the process may exit for any reason, and is not started again. */
  onExit: ((error: unknown) => void) | null = null;
  /** The warnings and errors that its processes have logged. */
  readonly lines: string[] = [];
  running: Running | null = null;
  lifetime: Lifetime | null = null;
  readonly #world: World;
  readonly #options: MachineOptions;
  /** Tells a client that the process died during its request. */
  readonly #pending = new Set<() => void>();
  readonly #folder: LocalFolder;
  #isRetired = false;
  #stopped: Lifetime | null = null;

  constructor(world: World, options: MachineOptions) {
    const { events, randomness } = world;
    const { number, role } = options;
    [this.#world, this.#options] = [world, options];
    [this.id, this.number, this.role] = [options.id ?? `n${number}`, number, role];
    const { join, bootstrapExpect } = options;
    this.command = { address: addressOf(number), join, bootstrapExpect };
    this.restores = options.restores;
    this.clock = new MachineClock(1000 * number);
    // The first machine is never removed.
    this.applicationFiles = filesOf(number === 1);
    this.#folder = localFolder(number === 1 || (number === 3 && world.plan.seed % 3 === 0));
    const timing = randomness.stream(STREAM.diskTime, number);
    const faultRandom = randomness.stream(STREAM.diskCrash, number);
    this.disk = new MachineDisk({ events, timing, faultRandom });
  }

  /** Whether it is switched off for good. */
  get isRetired(): boolean {
    return this.#isRetired;
  }

  /** Whether its process was asked to end, and has not yet. */
  get isStopping(): boolean {
    return this.#stopped?.alive === true;
  }

  get zone(): string {
    return `z${this.number % (this.#world.plan.teams?.zones ?? 1)}`;
  }

  /** Starts a process, unless one runs or the machine is retired. */
  start(): void {
    if (this.lifetime !== null || this.#isRetired) return;
    const world = this.#world;
    const lifetime = world.newLifetime(this.number);
    this.lifetime = lifetime;
    world.note(this.id, 'starts');
    world.clocks.onStart(this);
    const ports = this.portsFor(lifetime);
    const onExit = (error: unknown): void => {
      if (lifetime.alive) world.events.at(lifetime.time, lifetime, () => this.#onExit(error));
    };
    assembleNode(this.#settings(), ports)
      .then((node) => {
        this.running = { node, db: new Quorlite(portOf(node, true), DEFAULTS) };
        return node.stopped.then((error) => error !== null && onExit(error));
      }, onExit)
      .catch(onExit);
  }

  /** Returns what a process on this machine uses to reach the world. */
  portsFor(lifetime: Lifetime): NodePorts {
    const { disk, clock, ownFolders } = this;
    const receiver = this.isOffline ? (): void => {} : this.#options.receiver;
    return portsOf(this.#world, { ...this.#options, receiver, lifetime, disk, clock, ownFolders });
  }

  /** Ends the process at once. With `power`, the machine also loses what was not synced. */
  crash(how: 'kill' | 'power'): void {
    const { lifetime } = this;
    const { network, now } = this.#world;
    if (lifetime !== null) {
      for (const phase of new Set(this.#world.phases)) this.#world.count(`crash in ${phase}`);
      for (const [phase, sinceMs] of this.#world.movePhases)
        if (now - sinceMs < 1) this.#world.count(`crash in ${phase}`);
      lifetime.end();
      network.onProcessEnd(lifetime, how === 'power');
      this.disk.onProcessEnd(now);
    }
    if (how === 'power') this.disk.onPowerLoss(now);
    [this.lifetime, this.running] = [null, null];
    for (const tell of this.#pending) tell();
    this.#pending.clear();
  }

  /** Ends the process as SIGTERM does. */
  async stop(): Promise<void> {
    const { lifetime } = this;
    this.#stopped = lifetime;
    const outcome = await this.ask(({ node }) => node.stop());
    if (outcome.kind === 'error' && !this.hadDiskFault)
      this.#world.violate('running', `${this.id} cannot stop: ${messageOf(outcome.error)}`);
    if (this.lifetime === lifetime) this.crash('kill');
  }

  /** Switches the machine off for good. */
  retire(): void {
    this.#isRetired = true;
    this.crash('power');
  }

  /**
   * Calls `request` inside the process, when that is not paused. The outcome leaves the process at
   * its own time, which a blocking call may have moved ahead of the world's.
   */
  ask<T>(request: (running: Running) => Promise<T>): Promise<Outcome<T>> {
    const { lifetime, running } = this;
    const { events } = this.#world;
    if (lifetime === null || running === null) return Promise.resolve({ kind: 'down' });
    return new Promise((resolve) => {
      const onDeath = (): void => resolve({ kind: 'lost' });
      const answer = (outcome: Outcome<T>): void =>
        void events.at(lifetime.time + 0.1, lifetime, () => {
          this.#pending.delete(onDeath);
          resolve(outcome);
        });
      this.#pending.add(onDeath);
      events.at(events.now + 0.1, lifetime, () => {
        Promise.resolve(running)
          .then(request)
          .then(
            (value) => answer({ kind: 'done', value }),
            (error: unknown) => answer({ kind: 'error', error }),
          );
      });
    });
  }

  #onExit(error: unknown): void {
    const world = this.#world;
    const code = error instanceof QuorliteError ? error.code : null;
    world.note(this.id, `exits: ${messageOf(error)}`);
    world.count(`exit ${code}`);
    if (this.onExit !== null) {
      this.crash('kill');
      this.onExit(error);
      return;
    }
    if (code === 'not-member' && this.isDismissed) {
      this.retire();
      return;
    }
    if (code === 'corrupt' && this.isCorrupt) {
      this.retire();
      world.onRuined();
      return;
    }
    const isDisk = code === 'disk' || code === 'disk-full';
    // The node has no second copy of an entry or a new page that has left the memory.
    const hasMetDamage = this.isCorrupt && messageOf(error).includes('its bytes have changed');
    if (!isDisk || !(this.hadDiskFault || hasMetDamage)) {
      const text = error instanceof Error ? error.stack : String(error);
      world.violate('running', `${this.id} exited: ${text}`);
    }
    this.crash('kill');
    world.clock.after(RESTART_MS, () => this.start());
  }

  #settings(): NodeSettings {
    const { role, bucket } = this.#options;
    const { address, join, bootstrapExpect } = this.command;
    const { sync, sleepAfterMs, teams, historyBytesMax, trailingBytes } = this.#world.plan;
    return {
      ...NODE_DEFAULTS,
      ...(this.isOffline ? {} : bucket.settings),
      ...(historyBytesMax !== undefined && { historyBytesMax }),
      keepFree: { kind: 'bytes', bytes: this.#world.plan.keepFreeBytes ?? 0 },
      restoreFrom: this.restores === undefined ? null : 'sim:',
      restoreEarlier: this.restores?.allowsEarlier === true,
      restoreAt: this.restores?.at ?? null,
      directory: DATA,
      id: this.id,
      peerAddress: address,
      peerAdvertise: null,
      role,
      ...(teams && { copies: 3, replaceAfterMs: teams.replaceAfterMs, zone: this.zone }),
      join,
      bootstrapExpect,
      sleepAfterMs,
      missedBytesMax: this.#world.plan.missedBytesMax ?? 0,
      ...(this.#world.plan.awaitsCommits !== true && { awaitsCommitMs: 0 }),
      // Otherwise the limit would depend on the memory of the machine that runs the simulator.
      awakeMax: this.#world.plan.seed % 3 === 1 ? 4 : Infinity,
      bookkeepingBytesMax: Infinity,
      beatGroupsMin: hasBeats(this.#world.plan.seed) ? 1 : Infinity,
      transactionLimits: { idleMs: 1000, totalMs: 10_000 },
      journal: {
        segmentBytes: this.#world.plan.segmentBytes ?? 65_536,
        sync,
        logMemory: {
          allBytes: this.#world.plan.memory?.logs ?? 2 ** 30,
          eachBytes: this.#world.plan.hasLargeCommits ? 8192 : Infinity,
        },
      },
      // A node that was away must often take a snapshot of the database that replicas follow.
      ...(this.#world.plan.replicas && { trailingBytes: 512 }),
      ...(trailingBytes !== undefined && { trailingBytes }),
      compactBytes: this.#world.plan.compactBytes ?? NODE_DEFAULTS.compactBytes,
      electionTimeoutMs: this.#world.plan.electionTimeoutMs ?? NODE_DEFAULTS.electionTimeoutMs,
      // Runs are short, so passes are faster than by default.
      scrubBytesPerSecond: 4_194_304,
      ...this.#world.plan.scrub,
      applicationFiles: this.applicationFiles,
      ...(this.#world.plan.volume && { volumeFolders: new Map([[VOLUME, this.#folder]]) }),
      ...(this.#world.plan.proxy && { proxy: proxyOf(this.#world, this.id) }),
      logger: this.#logger(),
      http: null,
      auth: null,
      tls: null,
      clusterSecret: 'secret',
      functions: null,
      leavesOnStop: this.#world.plan.leavesOnStop === true,
      autoBackup: null,
      autoRestore: null,
      cdcConfig: null,
      discovery: null,
      syncDelayMs: 0,
    };
  }

  #logger(): Logger {
    const warnings = new RateLimit(WARNINGS_PER_SECOND);
    const line: Logger['warn'] = (message, fields) => {
      const text = `${message} ${JSON.stringify(fields ?? {})}`;
      this.#world.note(this.id, text);
      this.lines.push(text);
      if (warnings.isExceededAt(this.#world.now))
        this.#world.violate('running', `${this.id} floods its log: ${text}`);
      if (/went back in time/.test(message) && !this.#world.wentBack.has(String(fields?.['node'])))
        this.#world.violate('identity', `${this.id}: ${text}`);
      const mayBeBehind =
        this.#world.wentBack.has(this.id) || this.#world.plan.clones !== undefined;
      if (message === PROBLEMS['archive-ahead'].title && !mayBeBehind)
        this.#world.violate('archive', `${this.id}: ${text}`);
      if (message.startsWith('The archive has a gap')) this.#options.bucket.gaps++;
      if (message === LOST_OBJECTS) this.#options.bucket.onLossReported(text);
      if (message === UNEXPECTED_FAILURE) this.#world.violate('running', `${this.id}: ${text}`);
      if (message === BROKEN_WRITER) this.#world.violate('archive', `${this.id}: ${text}`);
      if (message !== WRONG_HEADER) return;
      if (this.#world.hasLostEntries) this.#world.count('headers repaired after a recovery');
      else this.#world.violate('header', `${this.id}: ${text}`);
    };
    // The lines of a child stay out of the trace and its checks, except for this one.
    const error: Logger['error'] = (message, fields) => {
      if (message === UNEXPECTED_FAILURE) line(message, fields);
    };
    const child = (): Logger => ({ ...silentLogger, error, child });
    return { ...silentLogger, warn: line, error: line, child };
  }
}
