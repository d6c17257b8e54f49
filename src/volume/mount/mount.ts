import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import type { Socket } from 'node:net';
import { fileURLToPath } from 'node:url';

import { must } from '../../base/pure/assert.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { countMount, scratchBytesFor } from '../../base/system/mount-memory.ts';
import { programFile } from '../../base/system/package-files.ts';
import { runtimeDescriptor, runtimePath } from '../../base/system/runtime.ts';
import { Scope, type ScopePorts } from '../../base/system/scope.ts';
import { stderr } from '../../base/system/stdio.ts';
import { SYSTEM_ENVIRONMENT } from '../../base/system/system-programs.ts';
import type { InstanceSite } from '../../process/command.ts';
import type { JobAccess } from '../../process/entrance.ts';
import { markServedMounts } from '../../process/folders.ts';
import { AwaitedCountFile } from '../fuse/awaited-counts.ts';
import {
  countsMessages,
  descriptorsOf,
  type MountedVolume,
  type MountTask,
  stateFolderOf,
  waitRuleOf,
} from '../fuse/channel.ts';
import { fusermounting } from '../fuse/fusermount.ts';
import { readLentPages } from '../fuse/lent-pages.ts';
import { WaitModeFile } from '../fuse/wait-mode-file.ts';
import type { VolumeStore } from '../store/store.ts';
import { enterNamespacesOf, makeNamespaces, type MountSetup } from './mount-setup.ts';
import { foldersOf, unmount } from './mounts.ts';
import { MountRelay } from './relay.ts';
import { makeStateFiles } from './state-files.ts';

/** Each thread and each arena of malloc keeps memory, and a mount needs no certificates. */
const LEAN_RUNTIME = {
  NODE_OPTIONS: '--v8-pool-size=1 --disable-warning=ExperimentalWarning',
  MALLOC_ARENA_MAX: '1',
  NODE_EXTRA_CA_CERTS: undefined,
};

/** What a mount's process is started with. */
export type MountOptions = Omit<MountTask, 'scratchBytes' | 'memoryFolder'> & MountSetup;

/** The process that mounts the volumes of one tenure, as its `TenureMount` sees it. */
export class Mount {
  /** Aborted, with the reason, as soon as a volume cannot go on. */
  readonly failed: AbortSignal;
  /** Aborted, with the reason, when the kernel has let go of a volume. A drain still works. */
  readonly disconnected: AbortSignal;
  readonly #disconnection = new AbortController();
  readonly #scope: Scope;
  readonly #plan: MountTask & MountSetup;
  readonly #child: ChildProcess;
  readonly #mounted: Promise<unknown>;
  readonly #exited: Promise<unknown>;
  readonly #stores: VolumeStore[] = [];
  /** Has each volume if the plan `countsMessages`, and is empty otherwise. */
  readonly #counters = new Map<MountRelay, AwaitedCountFile>();
  readonly #ctimeCounters = new Map<VolumeStore, AwaitedCountFile>();
  readonly #modeFiles: WaitModeFile[] = [];
  /** The descriptor of the UTS namespace. While that is open, no other gets its name. */
  #namespace: number | null = null;
  #closing: Promise<void> | null = null;

  /** Starts the process. Calls on its volumes wait until `serve`. */
  constructor(given: MountOptions, ports: ScopePorts) {
    const memoryFolder = makeStateFiles(given.volumes);
    const plan = { ...given, scratchBytes: scratchBytesFor(given.volumes.length), memoryFolder };
    const sockets = plan.volumes.flatMap(() => ['pipe', 'pipe'] as const);
    const stdio = ['ignore', 'pipe', 'pipe', ...sockets] as const;
    const runtime = runtimePath(stdio.length);
    const own = [runtime, fileURLToPath(programFile('run/mount')), JSON.stringify(plan)];
    const before = plan.usesFusermount
      ? fusermounting(plan.volumes, plan.mark)
      : makeNamespaces(plan);
    const [program = '', ...rest] = [...before, ...own];
    this.#scope = new Scope(ports);
    this.failed = this.#scope.signal;
    this.disconnected = this.#disconnection.signal;
    this.#plan = plan;
    // This is never undone: a bind mount can outlast `close`, and its calls may still wait.
    markServedMounts(plan.mark);
    this.#child = spawn(program, rest, {
      cwd: '/',
      detached: true,
      env: { ...process.env, ...SYSTEM_ENVIRONMENT, ...LEAN_RUNTIME },
      stdio: [...stdio, runtimeDescriptor()],
    });
    countMount(this.#child, plan.scratchBytes * plan.volumes.length);
    // The exit reports a broken socket.
    for (const socket of this.#child.stdio) socket?.on('error', () => {});
    this.#mounted = new Promise((resolve) => this.#socket(1).once('data', resolve));
    this.#exited = this.#awaitExit().then((reason) =>
      this.#scope.stop(new QuorliteError('configuration', reason)),
    );
  }

  /** Connects each volume to its store, and resolves when all can be used. A failure closes all. */
  async serve(stores: readonly VolumeStore[]): Promise<void> {
    try {
      await this.#connect(stores);
    } catch (error) {
      // A mount that fails closes its stores, whose errors would hide the cause.
      const cause: unknown = this.failed.reason ?? error;
      await this.close();
      throw cause;
    }
  }

  /** Where the instance runs, so that it sees the volumes. */
  get site(): InstanceSite {
    const { isPrivate, mark, volumes, memoryFolder } = this.#plan;
    const owner = this.#child.pid as number;
    const isCovered = volumes.some(({ path }) => path === process.cwd());
    const reserved = this.#namespace === null ? [] : [this.#namespace];
    const [name] = reserved.map((descriptor) => fs.readlinkSync(`/proc/self/fd/${descriptor}`));
    return {
      mark,
      volumes: volumes.map((one) => ({ path: one.path, scratch: stateFolderOf(this.#plan, one) })),
      scratch: memoryFolder,
      namespaces: enterNamespacesOf(owner, this.#plan),
      namespace: name === undefined ? null : { name, owner },
      directory: isCovered || isPrivate ? process.cwd() : null,
      holds: () => (this.#socket(1).destroyed ? [] : [this.#socket(1), ...reserved]),
    };
  }

  /** How a process that the node has not started reaches the volumes. */
  get access(): JobAccess {
    const { isPrivate, volumes } = this.#plan;
    if (!isPrivate) return { kind: 'machine', paths: volumes.map(({ path }) => path) };
    return { kind: 'private', pid: this.#child.pid as number, uid: process.getuid?.() as number };
  }

  /** Lets calls fail after `abort`, as soon as the instance's watchdog does so too. */
  release(): void {
    this.#socket(1).destroy();
  }

  /**
   * With `countsMessages`, resolves when a majority has the changes of all calls that have returned
   * and all stores into mappings. Rejects if they may be lost. Returns null if nothing is pending.
   */
  durable(): Promise<unknown> | null {
    const waits = [...this.#counters]
      .map(([relay, counter]) => relay.reach(counter.read()))
      .filter((wait) => wait !== null);
    return waits.length === 0 ? null : Promise.all(waits);
  }

  /** With `countsMessages`, the volumes on which a call has returned that no majority has yet. */
  get unsavedVolumes(): string[] {
    return [...this.#counters]
      .filter(([{ store }, counter]) => !store.durableCount.has(counter.read()))
      .map(([{ store }]) => store.name);
  }

  /** Resolves when the stores have taken the ctimes of all calls that have returned. */
  async receiveCtimes(): Promise<void> {
    for (const [store, counter] of this.#ctimeCounters)
      await store.durableCount.whenTaken(counter.read());
  }

  /** Answers no further call. The mounts stay, and their calls wait until `release`. */
  abort(): void {
    for (const store of this.#stores) store.close();
    this.#child.kill('SIGKILL');
  }

  /** Aborts, and removes the mounts and their scratch files. */
  close(): Promise<void> {
    this.abort();
    this.#closing ??= this.#exited.then(async () => {
      for (const socket of this.#child.stdio) socket?.destroy();
      if (this.#namespace !== null) fs.closeSync(this.#namespace);
      for (const counter of this.#counters.values()) counter.close();
      for (const counter of this.#ctimeCounters.values()) counter.close();
      for (const file of this.#modeFiles) file.close();
      const { memoryFolder } = this.#plan;
      if (memoryFolder !== null)
        await fs.promises.rm(memoryFolder, { recursive: true, force: true });
      for (const { path, scratch } of this.#plan.volumes) {
        // Another attached volume may have taken the folder over.
        if (foldersOf(this.#plan.mark).includes(path)) await unmount(path);
        await fs.promises.rm(scratch, { recursive: true, force: true });
      }
    });
    return this.#closing;
  }

  async #connect(stores: readonly VolumeStore[]): Promise<void> {
    this.#stores.push(...stores);
    // A process in the UTS namespace would count as a part of the application.
    const namespaces = enterNamespacesOf(this.#child.pid as number, {
      ...this.#plan,
      hasOwnUts: false,
    });
    for (const [index, volume] of this.#plan.volumes.entries()) {
      const store = storeNamed(stores, volume.name);
      const { requests, replies } = descriptorsOf(index);
      store.ended.addEventListener('abort', () => this.#scope.stop(store.ended.reason));
      store.useScratch((places) => readLentPages(volume.scratch, places));
      const relay = new MountRelay({
        store,
        storeOf: (name) => storeNamed(stores, name),
        requests: this.#socket(requests),
        replies: this.#socket(replies),
        site: { namespaces, folders: () => [volume.path, ...foldersOf(this.#plan.mark)] },
        onDisconnected: () => this.#disconnection.abort(new Error(`${volume.path} was unmounted`)),
        ports: this.#scope,
      });
      const stateFolder = stateFolderOf(this.#plan, volume);
      if (countsMessages(this.#plan))
        this.#counters.set(relay, new AwaitedCountFile(stateFolder, 'gate'));
      this.#ctimeCounters.set(store, new AwaitedCountFile(stateFolder, 'ctimes'));
      this.#startWaits(volume, store, relay);
      await relay.start();
    }
    await Promise.race([this.#mounted, this.#exited]);
    this.failed.throwIfAborted();
    if (this.#plan.hasOwnUts) this.#namespace = fs.openSync(`/proc/${this.#child.pid}/ns/uts`, 'r');
  }

  #startWaits(volume: MountedVolume, store: VolumeStore, relay: MountRelay): void {
    const rule = waitRuleOf(this.#plan, volume);
    if (rule === 'fsync') {
      const counter = must(this.#counters.get(relay), () => `${volume.name} has no counter`);
      const file = new WaitModeFile(stateFolderOf(this.#plan, volume));
      const { flushMappings } = store;
      this.#modeFiles.push(file);
      store.waits.onMode = (mode) => file.write(mode);
      store.flushMappings = async () => {
        await relay.reach(counter.read());
        await flushMappings();
      };
    }
    store.waits.start(rule);
  }

  /** Resolves with the reason, for which it takes the first line that the process has printed. */
  async #awaitExit(): Promise<string> {
    let complaint = '';
    const errors = this.#socket(2).setEncoding('utf8');
    errors.on('data', (text: string) => {
      complaint ||= `: ${text.split('\n', 1)[0]}`;
      stderr.write(text);
    });
    try {
      await Promise.all([once(this.#child, 'exit'), once(errors, 'close')]);
      return `the process of its mount has ended${complaint}`;
    } catch (error) {
      return `the process of its mount has not started: ${messageOf(error)}`;
    }
  }

  #socket(descriptor: number): Socket {
    return must(this.#child.stdio[descriptor], () => `No socket ${descriptor}`) as Socket;
  }
}

function storeNamed(stores: readonly VolumeStore[], volume: string): VolumeStore {
  return must(
    stores.find(({ name }) => name === volume),
    () => `The volume ${volume} has no store`,
  );
}
