import { addAbortListener } from 'node:events';
import fs from 'node:fs';
import { hostname } from 'node:os';

import { must } from '../../base/pure/assert.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { OwnFile } from '../../base/pure/own-file.ts';
import { abortable } from '../../base/system/abortable.ts';
import type { Scope } from '../../base/system/scope.ts';
import { SerialByKey } from '../../base/system/serial.ts';
import { within } from '../../base/system/waiting.ts';
import { extendMark } from '../../process/mark.ts';
import {
  COVER_SOURCE,
  isSourceOf,
  isVolumeMount,
  markOf,
  volumeNameOf,
} from '../../process/mount-sources.ts';
import { type MountEntry, readMountTable } from '../../process/mount-table.ts';
import { Watchdog } from '../../process/watchdog.ts';
import { deleteFolder, uncoverFolder } from '../mount/folder-guard.ts';
import { reportUnexcluded } from '../mount/folder-watch.ts';
import { findCommandMountSetup, mayBind, type MountSetup } from '../mount/mount-setup.ts';
import { isCovered, unmount } from '../mount/mounts.ts';
import { VolumeNotices } from '../mount/notices.ts';
import { claimOwnFolder } from '../mount/own-folder.ts';
import { watchForUnmounts } from '../mount/tenure-mount.ts';
import { ownFoldersOf } from '../mount/volume-options.ts';
import type { UnprotectedFiles } from '../service/unprotected.ts';
import type { Volumes } from '../service/volumes.ts';
import { readVolumeRow } from '../tables/metadata-schema.ts';
import { MountFolders } from './folders.ts';
import { mountRefusal } from './protocol.ts';
import {
  type CallRules,
  type MountUse,
  type MountUseOptions,
  type MountUser,
  SharedMount,
  SWEEP_MS,
} from './shared-mount.ts';

/** What attaching needs from the node's part in the cluster. */
export interface VolumeSource {
  readonly unprotected: UnprotectedFiles;
  /** Resolves once the node is a member and knows the current catalog. */
  share(): Promise<{ readonly volumes: Volumes }>;
}

/** The node that mounts. */
export interface MountHost {
  readonly application: VolumeSource;
  readonly directory: string;
  readonly ownFiles: readonly OwnFile[];
  readonly calls: CallRules;
  /** How the marks of its mounts begin. */
  readonly prefix: string;
  /** Stops when the node is to stop. */
  readonly scope: Scope;
}

/** A request for a volume. */
export interface MountUseRequest {
  /** An absolute path. For an engine, the folder exists only while it is in use. */
  readonly directory: string;
  readonly user: MountUser;
  /** A process that must see the mount. */
  readonly caller: number;
  readonly wait: boolean;
  readonly force: boolean;
  /** Withdraws the request. It means nothing to a use that has been returned. */
  readonly signal: AbortSignal;
  /** Counts only for the request that makes the mount. */
  readonly cutOffMs?: number;
  readonly stopMs?: number;
  readonly onWait?: (reason: string) => void;
}

/** A request whose folder is ready. */
interface PreparedRequest extends MountUseRequest {
  readonly volume: string;
  readonly setup: MountSetup;
  readonly useOptions: MountUseOptions;
}

/** How long containers may take to end after SIGTERM, as with `docker stop`. */
const STOP_MS = 10_000;

/** How long a request without `wait` waits for a node that has just started. */
const JOIN_MS = 15_000;

/** How often the node looks whether its folders are still mounted. A cover lies beneath each. */
const UNMOUNT_CHECK_MS = 2000;

/** The attached volumes that this node has mounted, or waits for. */
export class LocalMounts {
  readonly #host: MountHost;
  readonly #folders: MountFolders;
  readonly #mounts = new Map<string, SharedMount>();
  /** The latest mark of each volume. */
  readonly #marks = new Map<string, string>();
  /** The requests for one volume take turns. */
  readonly #turns = new SerialByKey<string>();
  /** The requests that may keep their turn for long, with their volumes. An abort ends the turn. */
  readonly #waiting = new Map<AbortController, string>();
  /** Each request, until it has failed or its use has closed. */
  readonly #unfinished = new Set<Promise<unknown>>();
  #setup: Promise<MountSetup> | null = null;

  /** Kills the users of the mounts that the node's last run has left, and removes those mounts. */
  static async open(host: MountHost): Promise<LocalMounts> {
    const dead = readMountTable('self').filter((mount) => isSourceOf(mount, host.prefix));
    const mounts = new LocalMounts(host);
    const tenures = Map.groupBy(dead, markOf);
    await Promise.all(tenures.entries().map(([mark, entries]) => mounts.#killUsers(mark, entries)));
    // The operator's own binds have no cover, and would become bare folders.
    for (const { point: path } of dead)
      if (isCovered(path) || process.geteuid?.() !== 0) await unmount(path).catch(mounts.#warn);
    return mounts;
  }

  constructor(host: MountHost) {
    const { scope } = host;
    this.#host = host;
    this.#folders = new MountFolders({ data: fs.realpathSync(host.directory), own: host.ownFiles });
    watchForUnmounts(scope, {
      pauseMs: UNMOUNT_CHECK_MS,
      mounts: () => [...this.#mounts.values()].map(({ mount }) => mount),
    });
    scope.onStop(() => {
      for (const mount of this.#mounts.values()) scope.spawn(mount.stop());
    });
  }

  /**
   * Mounts a volume, or shares the mount that this node has.
   *
   * @throws {QuorliteError} `configuration` if the folder or the machine is unfit, or any error of
   *   attaching
   */
  acquire(volume: string, request: MountUseRequest): Promise<MountUse> {
    const signal = AbortSignal.any([request.signal, this.#host.scope.signal]);
    const acquired = this.#acquire(volume, { ...request, signal });
    const finished = Promise.allSettled([acquired.then(({ closed }) => closed)]);
    this.#unfinished.add(finished);
    void finished.then(() => this.#unfinished.delete(finished));
    return acquired;
  }

  /** Ends the mount that a folder has without a command, if any, and uncovers the folder. */
  async unmount(directory: string): Promise<void> {
    const folder = this.#folders.resolve(directory);
    for (const { path, user, release } of [...this.#mounts.values()].flatMap(
      ({ mountUses }) => mountUses,
    ))
      if (path === folder && user === 'anyone') await release();
    if (await this.#folders.ifUnclaimed(folder, uncoverFolder)) return;
    throw new QuorliteError(
      'locked',
      `Cannot unmount ${folder}: a command or container uses it, or waits for it. Stop that first`,
    );
  }

  /** Deletes a folder that an earlier run of the node has made for an engine. */
  async discard(directory: string): Promise<void> {
    await this.#folders.ifUnclaimed(this.#folders.resolve(directory), deleteFolder);
  }

  /** Whether a command of `quorlite volume mount` has the volume. */
  hasCommand(volume: string): boolean {
    return this.#mounts.get(volume)?.mountUses.some(({ user }) => user === 'command') === true;
  }

  /** Resolves when all requests and uses so far have ended. */
  async idle(): Promise<void> {
    await Promise.all(this.#unfinished);
  }

  /** The sweep lasts as long as a call hangs, so it must match no mark of a later mount. */
  async #killUsers(mark: string, dead: readonly MountEntry[]): Promise<void> {
    const { directory, scope } = this.#host;
    const volumes = dead.map((mount) => ({
      path: mount.point,
      ...ownFoldersOf(directory, volumeNameOf(mount)),
    }));
    for (const mount of dead) this.#marks.set(volumeNameOf(mount), mark);
    const watchdog = Watchdog.killLeftovers(mark, volumes);
    await within(scope.clock, SWEEP_MS, watchdog.killed);
  }

  async #acquire(volume: string, request: MountUseRequest): Promise<MountUse> {
    const { user, caller, signal, stopMs = STOP_MS } = request;
    const setup = await this.#findSetup();
    checkUser(setup, request);
    const path = this.#folders.resolve(request.directory);
    const kind = user === 'engine' ? 'temporary' : 'attached';
    const use = {
      volume,
      kind,
      mayCover: mayBind(setup),
      logger: this.#host.scope.logger,
    } as const;
    await this.#folders.claim({ path, given: request.directory }, use);
    const onClosed = (): Promise<void> => this.#folders.drop(path).catch(this.#warn);
    let mountUse: MountUse | null = null;
    try {
      // A standby learns of this now, and not when it must take over.
      checkVisible(path, caller, ({ source }) => source === COVER_SOURCE);
      mountUse = await this.#lendInTurn({
        ...request,
        volume,
        setup,
        useOptions: { path, user, stopMs, onClosed },
      });
      checkVisible(path, caller, isVolumeMount);
      signal.throwIfAborted();
      mountUse.ended.throwIfAborted();
      return mountUse;
    } catch (error) {
      await (mountUse === null ? onClosed() : mountUse.release());
      throw error;
    }
  }

  #findSetup(): Promise<MountSetup> {
    this.#setup ??= findCommandMountSetup(null).catch((error: unknown) => {
      this.#setup = null;
      throw error;
    });
    return this.#setup;
  }

  /** Waiting requests go to the end of the line whenever another request comes or is withdrawn. */
  async #lendInTurn(request: PreparedRequest): Promise<MountUse> {
    const { volume, wait } = request;
    const interrupt = (): void => {
      for (const [turn, awaited] of this.#waiting) if (awaited === volume) turn.abort();
    };
    interrupt();
    using _withdrawal = addAbortListener(request.signal, interrupt);
    for (;;) {
      request.signal.throwIfAborted();
      const turn = new AbortController();
      const signal = wait ? turn.signal : request.signal;
      if (wait) this.#waiting.set(turn, volume);
      try {
        return await this.#turns.run(volume, () => this.#lend({ ...request, signal }));
      } catch (error) {
        if (!turn.signal.aborted) throw error;
      } finally {
        this.#waiting.delete(turn);
      }
    }
  }

  async #lend(request: PreparedRequest): Promise<MountUse> {
    for (;;) {
      request.signal.throwIfAborted();
      const mount = this.#mounts.get(request.volume) ?? (await this.#mount(request));
      const mountUse = await mount.lend(request.useOptions);
      if (mountUse !== null) return mountUse;
      await mount.closed;
    }
  }

  async #mount(request: PreparedRequest): Promise<SharedMount> {
    const { application, directory, calls, prefix, scope } = this.#host;
    const {
      volume: name,
      setup,
      useOptions: { path },
    } = request;
    const volumes = await this.#volumes(request);
    const notices = new VolumeNotices(application.unprotected, scope);
    const attachment = await volumes.attachments.attach(name, {
      ...request,
      hostNames: { machine: hostname(), given: null },
      onNotice: (notice) => notices.onNotice(path, notice),
    });
    try {
      const { excluded } = attachment;
      const volume = { name, path, excluded, ...ownFoldersOf(directory, name) };
      const row = await readVolumeRow((sql) => attachment.store.metadata.select(sql));
      const id = must(row?.id, () => `The attached volume ${name} has no id`);
      await claimOwnFolder(volume, id, scope.logger);
      reportUnexcluded(volume, application.unprotected);
      const mark = extendMark(prefix, 'mount', [...this.#marks.values()]);
      this.#marks.set(name, mark);
      const mount = await SharedMount.open({ attachment, volume, setup, calls, mark, scope });
      scope.logger.info?.('Mounted a volume', { volume: name, path, term: attachment.tenure });
      this.#mounts.set(name, mount);
      void mount.closed.then(() => {
        this.#mounts.delete(name);
        notices.onTenureEnded();
      });
      return mount;
    } catch (error) {
      await attachment.release();
      notices.onTenureEnded();
      throw error;
    }
  }

  async #volumes({ wait, signal, onWait }: MountUseRequest): Promise<Volumes> {
    const { application, scope } = this.#host;
    const shared = abortable(() => application.share(), signal);
    if ((await within(scope.clock, JOIN_MS, shared)) === undefined) {
      const reason = 'the node has not reached a majority of its cluster since its start';
      if (!wait) throw new QuorliteError('not-ready', `Cannot mount the volume: ${reason}`);
      onWait?.(reason);
    }
    return (await shared).volumes;
  }

  readonly #warn = (error: unknown): void => {
    this.#host.scope.logger.warn?.('Cannot clean up the folder of a volume', {
      reason: messageOf(error),
    });
  };
}

/** Only a command of the node's own user can enter the namespace of a private mount. */
function checkUser({ isPrivate }: MountSetup, { user, caller }: MountUseRequest): void {
  if (
    !isPrivate ||
    (user === 'command' && fs.statSync(`/proc/${caller}`).uid === process.getuid?.())
  )
    return;
  throw mountRefusal(
    'this node mounts only for a command that its own user gives after --. Start the node as root',
  );
}

/** Checks that the caller sees those of the node's mounts at `folder` that are `wanted`. */
function checkVisible(
  folder: string,
  caller: number,
  wanted: (mount: MountEntry) => boolean,
): void {
  const devicesOf = (pid: number | 'self'): Set<string> => {
    const mounts = readMountTable(pid).filter((mount) => mount.point === folder && wanted(mount));
    return new Set(mounts.map(({ device }) => device));
  };
  if (devicesOf('self').isSubsetOf(devicesOf(caller))) return;
  throw mountRefusal(
    `the node's mounts at ${folder} do not reach the caller, which has another mount namespace. ` +
      "Remove PrivateTmp, ProtectSystem and the like from the node's unit",
  );
}
