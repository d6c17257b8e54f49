/**
 * The volumes of one tenure, mounted on this machine. `quorlite run` and attaching are adapters on
 * this class. However a tenure ends, the same steps follow, so that no process that uses a volume
 * sees a waiting call fail:
 *
 * 1. The processes get their kill. After an `umount`, a drain follows, unless all is strict.
 * 2. The mount stops answering. Its calls go on waiting.
 * 3. Once the kill has reached all processes, the calls fail.
 * 4. The folders are unmounted.
 */

import { addAbortListener } from 'node:events';
import fs from 'node:fs';

import { messageOf } from '../../base/pure/errors.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { abortable } from '../../base/system/abortable.ts';
import { markHandled } from '../../base/system/failures.ts';
import { Scope, type ScopePorts } from '../../base/system/scope.ts';
import { Serial } from '../../base/system/serial.ts';
import { whenAborted, within } from '../../base/system/waiting.ts';
import { type MountEntry, readMountTable } from '../../process/mount-table.ts';
import { returnsEarly, waitRuleOf } from '../fuse/channel.ts';
import type { VolumeStore } from '../store/store.ts';
import type { LocalFiles } from './local/local-files.ts';
import { Mount, type MountOptions } from './mount.ts';
import { bind, foldersOf, unmount } from './mounts.ts';

/** What a tenure mounts. */
export interface TenureMountOptions {
  readonly plan: MountOptions;
  /** One for each volume. The end of any store ends the mount, and the mount closes them all. */
  readonly stores: readonly VolumeStore[];
  readonly localFiles: Pick<LocalFiles, 'prepare' | 'watch' | 'onDrained'>;
  /** Ends the mounting. It means nothing once `open` has resolved. */
  readonly signal: AbortSignal;
  readonly ports: ScopePorts;
}

/** The processes that use a mount: an instance, or the commands and containers of a volume. */
export interface MountUsers {
  /** Kills them. Resolves when their waiting calls may fail, and never rejects. */
  readonly kill: () => Promise<unknown>;
  /** What the unmounting waits for after the kill, or null. */
  readonly exited: Promise<unknown> | null;
}

/** The calls that need FUSE and the right to mount. Unit tests replace them. */
export interface MountSystem {
  readonly spawn: (plan: MountOptions, ports: ScopePorts) => Pick<Mount, keyof Mount>;
  readonly readTable: () => readonly MountEntry[];
  readonly bind: typeof bind;
  readonly unmount: typeof unmount;
}

type SpawnedMount = ReturnType<MountSystem['spawn']>;

/** How long the last changes of a command that has ended may take. Nobody was promised them. */
export const DRAIN_MS = 5000;

/** `DRAIN_MS` with `fsync` or the gate, where the last changes include commits. */
export const LONG_DRAIN_MS = 30_000;

const TOO_LATE = 'they have not reached a majority in time';

const LINUX: MountSystem = {
  spawn: (plan, ports) => new Mount(plan, ports),
  readTable: () => readMountTable('self'),
  bind,
  unmount,
};

/** A mounted tenure. For a planned end, stop its users, `drainLast`, and then `end`. */
export class TenureMount {
  /** Aborted, with the reason, as soon as a volume cannot go on. */
  readonly ended: AbortSignal;
  /** Resolves when all steps of the end are done. Rejects if a volume cannot be unmounted. */
  readonly closed: Promise<void>;
  readonly #options: TenureMountOptions;
  readonly #system: MountSystem;
  readonly #mount: SpawnedMount;
  readonly #scope: Scope;
  readonly #folders: Set<string>;
  readonly #folderChanges = new Serial();
  #hasReportedLoss = false;
  /** Whether the last drain has succeeded. The calls after it are those of a strict volume. */
  #isDrained = false;
  /** Whether the stores stay open after `ended`, for the drain that follows an `umount`. */
  #drainsAtEnd = false;
  #users: Promise<MountUsers> | null = null;

  /** Mounts each volume at its path. After a rejection, the caller must close the stores. */
  static async open(
    options: TenureMountOptions,
    system: MountSystem = LINUX,
  ): Promise<TenureMount> {
    const { plan, stores, signal, ports } = options;
    for (const { scratch } of plan.volumes)
      await fs.promises.rm(scratch, { recursive: true, force: true });
    await options.localFiles.prepare(options, signal);
    signal.throwIfAborted();
    const mount = system.spawn(plan, ports);
    using _withdrawal = addAbortListener(signal, () => mount.abort());
    await mount.serve(stores);
    return new TenureMount(options, mount, system);
  }

  constructor(options: TenureMountOptions, mount: SpawnedMount, system: MountSystem) {
    this.#options = options;
    this.#system = system;
    this.#mount = mount;
    this.#scope = new Scope(options.ports);
    this.#folders = new Set(options.plan.volumes.map(({ path }) => path));
    this.ended = this.#scope.signal;
    this.closed = whenAborted(this.ended).then(() => this.#takeDown());
    markHandled(this.closed);
    options.localFiles.watch(options, this.ended);
    addAbortListener(mount.failed, () => this.end(mount.failed.reason));
    addAbortListener(mount.disconnected, () => {
      // The table names the folder, which may not be the volume's first.
      this.checkFolders();
      this.#onUnmounted(mount.disconnected.reason);
    });
  }

  /** Where the users run, so that they see the volumes. */
  get site(): Mount['site'] {
    return this.#mount.site;
  }

  /** How a process that the node has not started reaches the volumes. */
  get access(): Mount['access'] {
    return this.#mount.access;
  }

  /** The folders that show a volume now. */
  get folders(): ReadonlySet<string> {
    return this.#folders;
  }

  /** Names the processes that the end must kill, as soon as they begin to start. */
  setUsers(users: MountUsers | Promise<MountUsers>): void {
    this.ended.throwIfAborted();
    this.#users = Promise.resolve(users);
    markHandled(this.#users);
  }

  /** Shows the volume at `source` at a further folder too. Resolves with why it cannot, or null. */
  addFolder(folder: string, source: string): Promise<string | null> {
    return this.#folderChanges.run(async () => {
      if (this.ended.aborted) return null;
      const failure = await this.#system.bind(source, folder, this.ended);
      // A bind that the end has interrupted may exist nevertheless.
      if (failure !== null && !this.#scope.isStopped) return failure;
      this.#folders.add(folder);
      return null;
    });
  }

  /** Unmounts a folder, while another keeps its volume mounted. A failure is only logged. */
  removeFolder(folder: string): Promise<void> {
    return this.#folderChanges.run(async () => {
      this.#folders.delete(folder);
      await this.#system
        .unmount(folder)
        .catch((error: unknown) => this.#scope.logger.error?.(messageOf(error)));
    });
  }

  /** Ends the mount after `umount -l`, which shows its users the bare folder. */
  checkFolders(table?: readonly MountEntry[]): void {
    const { isPrivate, mark } = this.#options.plan;
    if (isPrivate || this.ended.aborted) return;
    const mounted = new Set(foldersOf(mark, table ?? this.#system.readTable()));
    const [gone] = this.#folders.difference(mounted);
    if (gone !== undefined) this.#onUnmounted(new Error(`${gone} was unmounted`));
  }

  /** What an answer in the proxy waits for, and each drain. See `Mount.durable`. */
  durable(): Promise<unknown> | null {
    return this.#mount.durable();
  }

  /** What the end of a job waits for: `durable`, and the mappings even without a proxy. */
  async flush(): Promise<void> {
    await this.durable();
    await Promise.all(this.#options.stores.map((store) => store.flushMappings()));
  }

  /** Waits until a majority has all changes so far, or the mount ends. False means a timeout. */
  drain(): Promise<boolean> {
    return this.waitFor(this.#save(), returnsEarly(this.#options.plan) ? LONG_DRAIN_MS : DRAIN_MS);
  }

  /** Like `drain`, before the end. A process that still runs then waits as on a strict volume. */
  async drainLast(): Promise<boolean> {
    for (const store of this.#options.stores) store.waits.becomeStrict();
    const wasLive = !this.#scope.isStopped;
    const isInTime = await this.drain();
    this.#isDrained ||= isInTime && !this.ended.aborted;
    if (!isInTime) this.#reportLoss(TOO_LATE);
    else if (!this.ended.aborted) this.#options.localFiles.onDrained(this.#options);
    else if (wasLive && !this.#drainsAtEnd) this.#reportLoss(this.ended.reason);
    return isInTime;
  }

  /** Resolves with false if `ms` have passed before `work` or the mount has ended. */
  async waitFor(work: Promise<unknown>, ms: number): Promise<boolean> {
    const settled = Promise.allSettled([abortable(() => work, this.ended)]);
    return (await within(this.#scope.clock, ms, settled)) !== undefined;
  }

  /** Begins the steps of the end, without a drain. Only the first reason counts. */
  end(reason: unknown = new Error('the volume is closed')): void {
    this.#scope.stop(reason);
    if (!this.#drainsAtEnd) this.#closeStores();
  }

  /** Calls `end`, and returns `closed`. */
  close(): Promise<void> {
    this.end();
    return this.closed;
  }

  /** The kill does not wait for the drain, because the users see the bare folder already. */
  #onUnmounted(reason: unknown): void {
    if (this.ended.aborted) return;
    this.#drainsAtEnd = returnsEarly(this.#options.plan);
    this.end(reason);
  }

  async #drainAtEnd(): Promise<void> {
    for (const store of this.#options.stores) store.waits.becomeStrict();
    const { failed } = this.#mount;
    const saved = Promise.allSettled([abortable(() => this.#save(), failed)]);
    const outcome = await within(this.#scope.clock, LONG_DRAIN_MS, saved);
    if (outcome === undefined || failed.aborted) this.#reportLoss(failed.reason ?? TOO_LATE);
    else this.#isDrained = true;
    this.#closeStores();
  }

  #closeStores(): void {
    for (const store of this.#options.stores) store.close(this.ended.reason);
  }

  #reportLoss(reason: unknown): void {
    if (this.#hasReportedLoss) return;
    this.#hasReportedLoss = true;
    const text = 'The last changes may be lost. No call or answer that awaited them has returned';
    const volumes = this.#options.plan.volumes.map(({ name }) => name).join();
    this.#scope.logger.warn?.(text, { volumes, reason: messageOf(reason) });
  }

  /** With `fsync`, the calls that have returned include commits, which a client may rely on. */
  #storeLosses(): void {
    const { plan } = this.#options;
    const unsaved = this.#mount.unsavedVolumes;
    const fields = { reason: messageOf(this.ended.reason) };
    const problems = problemsOf(this.#scope.logger);
    for (const volume of plan.volumes) {
      if (waitRuleOf(plan, volume) !== 'fsync' || !unsaved.includes(volume.name)) continue;
      const message = `The volume ${volume.name} may have lost its last unsynced changes`;
      problems.raise({ kind: 'unsynced-changes-lost', subject: volume.name, message, fields });
    }
  }

  async #save(): Promise<void> {
    await this.durable()?.catch((error: unknown) => {
      // The drain at the end has saved all that had returned. The users were being killed since.
      const isSaved = this.#drainsAtEnd && this.#isDrained;
      if (!isSaved) this.#reportLoss(error);
    });
    await Promise.allSettled([this.#mount.receiveCtimes()]);
    await Promise.allSettled(this.#options.stores.map((store) => store.settled()));
  }

  async #takeDown(): Promise<void> {
    const [start] = await Promise.allSettled([this.#users]);
    const users = start.status === 'fulfilled' ? start.value : null;
    const killed = users?.kill();
    if (this.#drainsAtEnd) await this.#drainAtEnd();
    // A process in a call that waits survives SIGKILL for as long as its mount does.
    this.#mount.abort();
    if (!this.#isDrained) this.#storeLosses();
    // Until then, the sweeper also reads the scratch files and the machine's mounts.
    await killed;
    this.#mount.release();
    await Promise.allSettled([users?.exited, this.#folderChanges.idle]);
    const first = new Set(this.#options.plan.volumes.map(({ path }) => path));
    for (const folder of this.#folders.difference(first)) await this.removeFolder(folder);
    await this.#mount.close();
  }
}

/** Checks the folders of all `mounts` regularly, with one reading of the machine's table. */
export function watchForUnmounts(
  scope: Scope,
  { pauseMs, mounts }: { readonly pauseMs: number; readonly mounts: () => readonly TenureMount[] },
  system: MountSystem = LINUX,
): void {
  scope.every(pauseMs, () => {
    const live = mounts().filter(({ ended }) => !ended.aborted);
    if (live.length === 0) return;
    const table = system.readTable();
    for (const mount of live) mount.checkFolders(table);
  });
}
