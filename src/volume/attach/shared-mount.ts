/**
 * One tenure of an attached volume on this machine. Its uses share one mount, and so one cache and
 * one table of locks. Further folders are binds, and any folder may be the last.
 *
 * However the tenure ends, its commands and containers are killed before a waiting call fails.
 */

import fs from 'node:fs';

import { hasCode, messageOf } from '../../base/pure/errors.ts';
import { abortable } from '../../base/system/abortable.ts';
import { isExternal } from '../../base/system/failures.ts';
import type { Scope } from '../../base/system/scope.ts';
import { Serial } from '../../base/system/serial.ts';
import { whenAborted, within } from '../../base/system/waiting.ts';
import { KILLED_MS } from '../../process/command.ts';
import { extendMark } from '../../process/mark.ts';
import { type MountEntry, readMountTable } from '../../process/mount-table.ts';
import { unknownCallersFile } from '../../process/unknown-callers.ts';
import { Watchdog } from '../../process/watchdog.ts';
import type { MountedVolume } from '../fuse/channel.ts';
import { mayBind, type MountSetup } from '../mount/mount-setup.ts';
import { DRAIN_MS, Mount } from '../mount/mount.ts';
import { failureOf, foldersOf, unmount } from '../mount/mounts.ts';
import type { Attachment } from '../service/tenures/attachments.ts';
import {
  MOUNT_USES_MAX,
  mountRefusal,
  type MountUseEntrance,
  WATCHDOG_LOOK_SECONDS,
} from './protocol.ts';

/** Who uses a folder: a command of `volume mount`, containers of an engine, or any process. */
export type MountUser = 'command' | 'engine' | 'anyone';

/** What a use is for. */
export interface MountUseOptions {
  readonly path: string;
  readonly user: MountUser;
  /** How long its users may take to end after their stop signal. */
  readonly stopMs: number;
  /** Runs when the use no longer keeps its folder mounted. It must not reject. */
  readonly onClosed: () => Promise<void>;
}

/** The use of a volume at one folder. */
export interface MountUse extends MountUseOptions {
  readonly entrance: MountUseEntrance;
  /** Aborted, with the reason, if the mount ends before `release` has saved its changes. */
  readonly ended: AbortSignal;
  /** Resolves after `onClosed`, whatever has ended the use. */
  readonly closed: Promise<void>;
  /** The last use also ends the volume's containers, and frees the volume. It never rejects. */
  readonly release: () => Promise<void>;
}

/** What a `SharedMount` is made of. */
export interface SharedMountPlan {
  readonly attachment: Attachment;
  readonly volume: MountedVolume;
  readonly setup: MountSetup;
  readonly mark: string;
  /** Stops when the node is to stop. */
  readonly scope: Scope;
}

/** How the mount ends a use. */
interface MountUseEnds {
  readonly ended: AbortController;
  readonly close: () => void;
}

/** How long the search for a tenure's processes may take, as when many volumes end together. */
export const SWEEP_MS = 30_000;

/** No proxy stands before an attached volume. */
const CALL_RULES = { holdsAnswers: false, isGated: false, logsCalls: false };

/** A mounted volume. It ends with its last use, with its tenure, or with the node. */
export class SharedMount {
  /** Resolves when its folders are unmounted, and the volume is free. */
  readonly closed: Promise<void>;
  readonly #plan: SharedMountPlan;
  readonly #mount: Mount;
  readonly #watchdog: Watchdog;
  readonly #folders: Set<string>;
  readonly #mountUses = new Map<MountUse, MountUseEnds>();
  readonly #turns = new Serial();
  /** Whether the mount has ended on purpose. */
  #isFinished = false;

  /** Mounts the volume at its path. The caller must `lend` that folder at once. */
  static async open(plan: SharedMountPlan): Promise<SharedMount> {
    const { attachment, volume, setup, mark, scope } = plan;
    await fs.promises.rm(volume.scratch, { recursive: true, force: true });
    await fs.promises.mkdir(volume.scratch, { recursive: true, mode: 0o700 });
    attachment.over.throwIfAborted();
    const mount = new Mount({ ...setup, ...CALL_RULES, volumes: [volume], mark }, scope);
    await mount.serve([attachment.store]);
    return new SharedMount(plan, mount);
  }

  constructor(plan: SharedMountPlan, mount: Mount) {
    const { mark, namespace, volumes, holds } = mount.site;
    const scope = { mark, namespace, volumes, first: null };
    this.#plan = plan;
    this.#mount = mount;
    this.#folders = new Set([plan.volume.path]);
    this.#watchdog = new Watchdog({
      scope,
      scratch: null,
      holds,
      lookSeconds: WATCHDOG_LOOK_SECONDS,
    });
    this.closed = whenAborted(mount.failed).then(() => this.#close());
  }

  get mountUses(): readonly MountUse[] {
    return [...this.#mountUses.keys()];
  }

  /** Adds a use, or resolves with null if the mount has ended. */
  lend(useOptions: MountUseOptions): Promise<MountUse | null> {
    return this.#turns.run(async () => {
      if (this.#mountUses.size === MOUNT_USES_MAX)
        throw mountRefusal(`it has ${MOUNT_USES_MAX} users already`);
      this.checkFolders(readMountTable('self'));
      if (!this.#hasEnded() && !this.#folders.has(useOptions.path))
        await this.#bind(useOptions.path);
      return this.#hasEnded() ? null : this.#newUse(useOptions);
    });
  }

  /** Ends the tenure if someone has unmounted one of its folders. */
  checkFolders(table: readonly MountEntry[]): void {
    const removal = this.#removalIn(table);
    if (removal !== null) this.#plan.attachment.store.close(removal);
  }

  /** Gives the commands their time to end, then the containers, and frees the volume. */
  async stop(): Promise<void> {
    const commands = this.mountUses.filter(({ user }) => user === 'command');
    await Promise.all(
      commands.map(({ stopMs, closed }) => this.#await(stopMs + KILLED_MS, closed)),
    );
    await this.#turns.run(async () => {
      await this.#endContainers();
      await this.#drain();
      this.#finish();
    });
  }

  #hasEnded(): boolean {
    return this.#mount.failed.aborted;
  }

  #removalIn(table: readonly MountEntry[]): Error | null {
    if (this.#plan.setup.isPrivate) return null;
    const [gone] = this.#folders.difference(new Set(foldersOf(this.#plan.mark, table)));
    return gone === undefined ? null : new Error(`${gone} was unmounted`);
  }

  async #bind(folder: string): Promise<void> {
    const [source = ''] = this.#folders;
    if (!mayBind(this.#plan.setup))
      throw mountRefusal(`a node without root has one folder for each volume. Use ${source}`);
    const failure = await failureOf(
      ['mount', '-n', '-o', 'bind', source, folder],
      this.#mount.failed,
    );
    if (failure !== null && !this.#hasEnded()) throw mountRefusal(failure);
    this.#folders.add(folder);
  }

  #newUse(useOptions: MountUseOptions): MountUse {
    const { mark, setup, volume } = this.#plan;
    if (useOptions.user === 'anyone') this.#expectUnknownCallers(volume.scratch);
    const taken = this.mountUses.map(({ entrance }) => entrance.mark);
    const ended = new AbortController();
    const closed = Promise.withResolvers<void>();
    const mountUse: MountUse = {
      ...useOptions,
      entrance: {
        mark: extendMark(mark, 'command', taken),
        namespaces: this.#mount.site.namespaces,
        isPrivate: setup.isPrivate,
      },
      ended: ended.signal,
      closed: closed.promise.then(useOptions.onClosed),
      release: () => this.#turns.run(() => this.#release(mountUse)).then(() => mountUse.closed),
    };
    this.#mountUses.set(mountUse, { ended, close: closed.resolve });
    return mountUse;
  }

  #expectUnknownCallers(scratch: string): void {
    try {
      fs.writeFileSync(unknownCallersFile(scratch), '');
    } catch (error) {
      this.#plan.attachment.store.close(error);
      throw error;
    }
  }

  async #release(mountUse: MountUse): Promise<void> {
    const ends = this.#mountUses.get(mountUse);
    if (ends === undefined) return;
    const isLast = this.#mountUses.size === 1;
    if (isLast) await this.#endContainers();
    if (!(await this.#drain()))
      ends.ended.abort(new Error('its last changes have not reached a majority'));
    if (this.#hasEnded()) return;
    this.#mountUses.delete(mountUse);
    if (isLast) {
      this.#finish();
      void this.closed.then(ends.close);
      return;
    }
    if (!this.mountUses.some(({ path }) => path === mountUse.path))
      await this.#unmount(mountUse.path);
    ends.close();
  }

  async #endContainers(): Promise<void> {
    this.#watchdog.order({ to: 'all', signal: 'SIGTERM' });
    await this.#await(
      Math.max(0, ...this.mountUses.map(({ stopMs }) => stopMs)),
      this.#watchdog.ended,
    );
  }

  /** Resolves with whether a majority has all changes so far. */
  #drain(): Promise<boolean> {
    return this.#await(DRAIN_MS, this.#mount.drain());
  }

  /** Resolves with false if `ms` have passed before `work` or the mount has ended. */
  async #await(ms: number, work: Promise<void>): Promise<boolean> {
    const settled = Promise.allSettled([abortable(() => work, this.#mount.failed)]);
    return (await within(this.#plan.scope.clock, ms, settled)) !== undefined;
  }

  #finish(): void {
    this.#isFinished = true;
    this.#plan.attachment.store.close(this.#plan.scope.signal.reason);
  }

  async #close(): Promise<void> {
    const { attachment, scope, volume } = this.#plan;
    // The mount's process ends by itself when its last folder is unmounted.
    const reason: unknown =
      this.#removalIn(readMountTable('self')) ?? inWordsOfVolumes(this.#mount.failed.reason);
    const fields = { volume: volume.name, reason: messageOf(reason) };
    if (!this.#isFinished)
      scope.logger.warn?.(
        'A volume has lost its mount. Killing its commands and containers',
        fields,
      );
    this.#watchdog.kill();
    // A process in a call that waits survives SIGKILL for as long as its mount does.
    this.#mount.abort();
    for (const { ended } of this.#mountUses.values()) ended.abort(reason);
    // Until then, the sweeper reads the scratch files and the machine's mounts.
    await within(scope.clock, SWEEP_MS, this.#watchdog.killed);
    this.#mount.release();
    await this.#turns.idle;
    for (const folder of this.#folders) await this.#unmount(folder);
    await this.#mount.close().catch(scope.tolerate(isExternal));
    await within(scope.clock, DRAIN_MS, attachment.release());
    scope.logger.info?.('Unmounted a volume', { volume: volume.name });
    for (const { close } of this.#mountUses.values()) close();
  }

  async #unmount(folder: string): Promise<void> {
    this.#folders.delete(folder);
    await unmount(folder).catch((error: unknown) =>
      this.#plan.scope.logger.error?.(messageOf(error)),
    );
  }
}

/** The refusal of an ended tenure speaks of the application of `quorlite run`. */
function inWordsOfVolumes(cause: unknown): unknown {
  if (!hasCode(cause, 'forbidden')) return cause;
  return new Error('it was taken by force, for a restore, or while this node was silent', {
    cause,
  });
}
