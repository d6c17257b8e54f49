import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import type { Socket } from 'node:net';
import { fileURLToPath } from 'node:url';

import { must } from '../../../base/pure/assert.ts';
import { programFile } from '../../../base/system/package-files.ts';
import type { VolumeStore } from '../../../cluster/volume/store.ts';
import { descriptorsOf, type MountPlan } from '../../../volume/fuse/channel.ts';
import { SYSTEM_ENVIRONMENT } from '../../../volume/fuse/device.ts';
import { GateCounter } from '../../../volume/fuse/gate-counter.ts';
import type { JobAccess } from '../jobs/protocol.ts';
import { enterNamespacesOf, isMounted, unmount, UNSHARE } from './mounts.ts';
import { MountRelay } from './relay.ts';

/** How often the node looks whether its volumes are still mounted. */
const LOOK_MS = 250;

/** The process that mounts the volumes of one term, as its node sees it. */
export class Mount {
  /** Aborted, with the reason, as soon as a volume cannot go on. */
  readonly failed: AbortSignal;
  readonly #failing = new AbortController();
  readonly #plan: MountPlan;
  readonly #child: ChildProcess;
  readonly #mounted: Promise<unknown>;
  readonly #exited: Promise<unknown>;
  readonly #stores: VolumeStore[] = [];
  /** Has each volume if the proxy holds answers, and is empty otherwise. */
  readonly #counters = new Map<MountRelay, GateCounter>();
  #closing: Promise<void> | null = null;

  /** Starts the process. Calls on its volumes wait until `serve`. */
  constructor(plan: MountPlan) {
    const own = [process.execPath, fileURLToPath(programFile('run/mount')), JSON.stringify(plan)];
    const [program = '', ...rest] = plan.isPrivate ? [...UNSHARE, ...own] : own;
    const { NODE_OPTIONS: _ofApplication, ...inherited } = process.env;
    this.failed = this.#failing.signal;
    this.#plan = plan;
    this.#child = spawn(program, rest, {
      cwd: '/',
      detached: true,
      env: { ...inherited, ...SYSTEM_ENVIRONMENT },
      stdio: ['pipe', 'pipe', 'inherit', ...plan.volumes.flatMap(() => ['pipe', 'pipe'] as const)],
    });
    // The exit reports a broken socket.
    for (const socket of this.#child.stdio) socket?.on('error', () => {});
    this.#mounted = new Promise((resolve) => this.#socket(1).once('data', resolve));
    this.#exited = once(this.#child, 'exit').then(
      () => this.#failing.abort(new Error('the process of its mount has ended')),
      (error: unknown) => this.#failing.abort(error),
    );
  }

  /** Connects each volume of the plan to its store, and resolves when all can be used. */
  async serve(stores: readonly VolumeStore[]): Promise<void> {
    this.#stores.push(...stores);
    for (const [index, volume] of this.#plan.volumes.entries()) {
      const store = storeNamed(stores, volume.name);
      const { requests, replies } = descriptorsOf(index);
      store.ended.addEventListener('abort', () => this.#failing.abort(store.ended.reason));
      const relay = new MountRelay({
        store,
        storeOf: (name) => storeNamed(stores, name),
        requests: this.#socket(requests),
        replies: this.#socket(replies),
      });
      if (this.#plan.holdsAnswers) this.#counters.set(relay, new GateCounter(volume));
      await relay.start();
    }
    await Promise.race([this.#mounted, this.#exited]);
    this.failed.throwIfAborted();
    if (!this.#plan.isPrivate) this.#watchMounts();
  }

  /**
   * Returns a command line that runs `words` where the volumes are visible. `env` looks for the
   * program, because `spawn` would block the node while that has to read it from a volume.
   */
  enter(words: readonly string[]): string[] {
    // The working directory must be entered anew if a mount covers it, or in another namespace.
    const isCovered = this.#plan.volumes.some(({ path }) => path === process.cwd());
    const directory = isCovered || this.#plan.isPrivate ? ['-C', process.cwd()] : [];
    const inside = ['/usr/bin/env', ...directory, '--', ...words];
    if (!this.#plan.isPrivate) return inside;
    return [...enterNamespacesOf(this.#child.pid as number), ...inside];
  }

  /** How a process that the node has not started reaches the volumes. */
  get access(): JobAccess {
    const { isPrivate, volumes } = this.#plan;
    if (!isPrivate) return { kind: 'machine', paths: volumes.map(({ path }) => path) };
    return { kind: 'private', pid: this.#child.pid as number, uid: process.getuid?.() as number };
  }

  /** Makes sure that a process group is killed before any of its calls fails. */
  guard(group: number, exited: Promise<unknown>): void {
    this.#socket(0).write(`${group}\n`);
    void exited.then(() => this.#socket(0).write('\n'));
  }

  /**
   * With `holdsAnswers`, resolves when a majority has the changes of all calls that have returned,
   * and rejects if they may be lost. Returns null if there is nothing to wait for.
   */
  durable(): Promise<unknown> | null {
    const waits = [...this.#counters]
      .map(([relay, counter]) => relay.reach(counter.read()))
      .filter((wait) => wait !== null);
    return waits.length === 0 ? null : Promise.all(waits);
  }

  /** Resolves when a majority has all changes so far, or a store has ended. */
  async drain(): Promise<void> {
    await Promise.allSettled(this.#stores.map((store) => store.settled()));
  }

  /**
   * Kills the guarded group, and fails all calls. The mounts stay, so nothing writes below them.
   */
  abort(): void {
    for (const store of this.#stores) store.close();
    this.#child.kill('SIGKILL');
  }

  /** Aborts, and removes the mounts and their scratch files. */
  close(): Promise<void> {
    this.abort();
    this.#closing ??= this.#exited.then(async () => {
      for (const socket of this.#child.stdio) socket?.destroy();
      for (const counter of this.#counters.values()) counter.close();
      for (const { path, scratch } of this.#plan.volumes) {
        await unmount(path);
        await fs.promises.rm(scratch, { recursive: true, force: true });
      }
    });
    return this.#closing;
  }

  /** After `umount -l`, the command would write to the bare folder, while the mount lives on. */
  #watchMounts(): void {
    const timer = setInterval(() => {
      const gone = this.#plan.volumes.find(({ path }) => !isMounted(path));
      if (gone !== undefined) this.#failing.abort(new Error(`${gone.path} was unmounted`));
    }, LOOK_MS);
    this.failed.addEventListener('abort', () => clearInterval(timer));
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
