/**
 * One term of an attached volume on this machine. Its leases share one mount, and so one cache and
 * one table of locks. Further folders are binds, and any folder may be the last.
 *
 * However the term ends, its commands and containers are killed before a waiting call fails.
 */

import fs from 'node:fs';

import { hasCode, messageOf } from '../../base/pure/errors.ts';
import { abortable } from '../../base/system/abortable.ts';
import { isExternal } from '../../base/system/failures.ts';
import type { Scope } from '../../base/system/scope.ts';
import { Serial } from '../../base/system/serial.ts';
import { whenAborted, within } from '../../base/system/waiting.ts';
import { KILLED_MS } from '../../process/command.ts';
import { Keeper } from '../../process/keeper.ts';
import { extendMark } from '../../process/mark.ts';
import { type MountEntry, readMountTable } from '../../process/mount-table.ts';
import { unknownCallersFile } from '../../process/unknown-callers.ts';
import type { MountedVolume } from '../fuse/channel.ts';
import { mayBind, type MountSetup } from '../mount/mount-setup.ts';
import { DRAIN_MS, Mount } from '../mount/mount.ts';
import { failureOf, foldersOf, unmount } from '../mount/mounts.ts';
import type { Attachment } from '../service/terms/attachments.ts';
import { KEEPER_LOOK_SECONDS, type LeaseEntrance, LEASES_MAX, mountRefusal } from './protocol.ts';

/** Who uses a folder: a command of `volume mount`, containers of an engine, or any process. */
export type LeaseUser = 'command' | 'engine' | 'anyone';

/** What a lease is for. */
export interface LeaseTerms {
  readonly path: string;
  readonly user: LeaseUser;
  /** How long its users may take to end after their stop signal. */
  readonly stopMs: number;
  /** Runs when the lease no longer keeps its folder mounted. It must not reject. */
  readonly onClosed: () => Promise<void>;
}

/** The use of a volume at one folder. */
export interface Lease extends LeaseTerms {
  readonly entrance: LeaseEntrance;
  /** Aborted, with the reason, if the mount ends before `release` has saved its changes. */
  readonly ended: AbortSignal;
  /** Resolves after `onClosed`, whatever has ended the lease. */
  readonly closed: Promise<void>;
  /** The last lease also ends the volume's containers, and frees the volume. It never rejects. */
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

/** How the mount ends a lease. */
interface LeaseEnds {
  readonly ended: AbortController;
  readonly close: () => void;
}

/** How long the search for a term's processes may take, as when many volumes end together. */
export const SWEEP_MS = 30_000;

/** No proxy stands before an attached volume. */
const CALL_RULES = { holdsAnswers: false, isGated: false, logsCalls: false };

/** A mounted volume. It ends with its last lease, with its term, or with the node. */
export class SharedMount {
  /** Resolves when its folders are unmounted, and the volume is free. */
  readonly closed: Promise<void>;
  readonly #plan: SharedMountPlan;
  readonly #mount: Mount;
  readonly #keeper: Keeper;
  readonly #folders: Set<string>;
  readonly #leases = new Map<Lease, LeaseEnds>();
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
    this.#keeper = new Keeper({ scope, scratch: null, holds, lookSeconds: KEEPER_LOOK_SECONDS });
    this.closed = whenAborted(mount.failed).then(() => this.#close());
  }

  get leases(): readonly Lease[] {
    return [...this.#leases.keys()];
  }

  /** Adds a lease, or resolves with null if the mount has ended. */
  lend(terms: LeaseTerms): Promise<Lease | null> {
    return this.#turns.run(async () => {
      if (this.#leases.size === LEASES_MAX)
        throw mountRefusal(`it has ${LEASES_MAX} users already`);
      this.checkFolders(readMountTable('self'));
      if (!this.#hasEnded() && !this.#folders.has(terms.path)) await this.#bind(terms.path);
      return this.#hasEnded() ? null : this.#newLease(terms);
    });
  }

  /** Ends the term if someone has unmounted one of its folders. */
  checkFolders(table: readonly MountEntry[]): void {
    const removal = this.#removalIn(table);
    if (removal !== null) this.#plan.attachment.store.close(removal);
  }

  /** Gives the commands their time to end, then the containers, and frees the volume. */
  async stop(): Promise<void> {
    const commands = this.leases.filter(({ user }) => user === 'command');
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

  #newLease(terms: LeaseTerms): Lease {
    const { mark, setup, volume } = this.#plan;
    if (terms.user === 'anyone') this.#expectUnknownCallers(volume.scratch);
    const taken = this.leases.map(({ entrance }) => entrance.mark);
    const ended = new AbortController();
    const closed = Promise.withResolvers<void>();
    const lease: Lease = {
      ...terms,
      entrance: {
        mark: extendMark(mark, 'command', taken),
        namespaces: this.#mount.site.namespaces,
        isPrivate: setup.isPrivate,
      },
      ended: ended.signal,
      closed: closed.promise.then(terms.onClosed),
      release: () => this.#turns.run(() => this.#release(lease)).then(() => lease.closed),
    };
    this.#leases.set(lease, { ended, close: closed.resolve });
    return lease;
  }

  #expectUnknownCallers(scratch: string): void {
    try {
      fs.writeFileSync(unknownCallersFile(scratch), '');
    } catch (error) {
      this.#plan.attachment.store.close(error);
      throw error;
    }
  }

  async #release(lease: Lease): Promise<void> {
    const ends = this.#leases.get(lease);
    if (ends === undefined) return;
    const isLast = this.#leases.size === 1;
    if (isLast) await this.#endContainers();
    if (!(await this.#drain()))
      ends.ended.abort(new Error('its last changes have not reached a majority'));
    if (this.#hasEnded()) return;
    this.#leases.delete(lease);
    if (isLast) {
      this.#finish();
      void this.closed.then(ends.close);
      return;
    }
    if (!this.leases.some(({ path }) => path === lease.path)) await this.#unmount(lease.path);
    ends.close();
  }

  async #endContainers(): Promise<void> {
    this.#keeper.order({ to: 'all', signal: 'SIGTERM' });
    await this.#await(Math.max(0, ...this.leases.map(({ stopMs }) => stopMs)), this.#keeper.ended);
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
    this.#keeper.kill();
    // A process in a call that waits survives SIGKILL for as long as its mount does.
    this.#mount.abort();
    for (const { ended } of this.#leases.values()) ended.abort(reason);
    // Until then, the sweeper reads the scratch files and the machine's mounts.
    await within(scope.clock, SWEEP_MS, this.#keeper.killed);
    this.#mount.release();
    await this.#turns.idle;
    for (const folder of this.#folders) await this.#unmount(folder);
    await this.#mount.close().catch(scope.tolerate(isExternal));
    await within(scope.clock, DRAIN_MS, attachment.release());
    scope.logger.info?.('Unmounted a volume', { volume: volume.name });
    for (const { close } of this.#leases.values()) close();
  }

  async #unmount(folder: string): Promise<void> {
    this.#folders.delete(folder);
    await unmount(folder).catch((error: unknown) =>
      this.#plan.scope.logger.error?.(messageOf(error)),
    );
  }
}

/** The refusal of an ended term speaks of the application of `quorlite run`. */
function inWordsOfVolumes(cause: unknown): unknown {
  if (!hasCode(cause, 'forbidden')) return cause;
  return new Error('it was taken by force, for a restore, or while this node was silent', {
    cause,
  });
}
