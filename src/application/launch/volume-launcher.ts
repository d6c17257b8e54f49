import { join } from 'node:path';

import { hostNameWarning } from '../../base/pure/application-report.ts';
import { must } from '../../base/pure/assert.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { Scope } from '../../base/system/scope.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import type { Tenure } from '../../cluster/control/tenure.ts';
import type { Command, Invocation } from '../../process/command.ts';
import type { SettingValues } from '../../sqlite/request/volume-settings.ts';
import { type MountedVolume, type MountPlan, returnsEarly } from '../../volume/fuse/channel.ts';
import type { FolderWatch } from '../../volume/mount/folder-watch.ts';
import { LocalFiles } from '../../volume/mount/local/local-files.ts';
import type { MountSetup } from '../../volume/mount/mount-setup.ts';
import { reportNotice } from '../../volume/mount/report-notice.ts';
import {
  LONG_DRAIN_MS,
  type MountUsers,
  TenureMount,
  watchForUnmounts,
} from '../../volume/mount/tenure-mount.ts';
import type { Volumes } from '../../volume/service/volumes.ts';
import type { VolumeStore } from '../../volume/store/store.ts';
import { DatabaseReplaced } from '../../volume/tables/group.ts';
import type { ApplicationInstance } from '../supervisor/supervisor.ts';
import type { Instances } from './instances.ts';
import { InstanceJobs, JOB_GRACE_MS } from './jobs/instance-jobs.ts';
import type { Profile } from './profile/profile.ts';
import { profiledLine } from './profile/profiled-line.ts';
import type { SqliteWatcher } from './sqlite-watcher.ts';

/** On which volumes a command is started. */
export interface VolumeLaunch {
  readonly plan: MountPlan & MountSetup;
  /** The option `--durability`. Without it, each volume has the durability that it stores. */
  readonly durability: SettingValues['durability'] | null;
  readonly instances: Instances;
  readonly volumes: Volumes;
  readonly folders: FolderWatch;
  readonly watcher: SqliteWatcher;
  readonly logger: Logger;
  /** Aborted when the node is to stop. If its reason is SIGINT, the instance gets that signal. */
  readonly signal: AbortSignal;
}

/** How often the node checks that the volumes are still mounted. */
const UNMOUNT_CHECK_MS = 250;

const OVERDUE =
  'it has outlasted --stop-timeout, or the second that it gets in a failover. See --stop-signal';

/**
 * Starts instances of any application on its volumes. For each tenure, `begin` comes before
 * `start`.
 */
export class VolumeLauncher implements AsyncDisposable {
  /** The jobs of the latest instance. */
  jobs: InstanceJobs | null = null;
  readonly #launch: VolumeLaunch;
  readonly #scope: Scope;
  readonly #localFiles: LocalFiles;
  #mount: TenureMount | null = null;
  #stores: readonly VolumeStore[] = [];

  constructor(launch: VolumeLaunch) {
    this.#launch = launch;
    this.#scope = new Scope({ clock: SYSTEM_CLOCK, logger: launch.logger });
    this.#localFiles = new LocalFiles({ scope: this.#scope });
    const mounts = (): TenureMount[] => (this.#mount === null ? [] : [this.#mount]);
    if (!launch.plan.isPrivate)
      watchForUnmounts(this.#scope, { pauseMs: UNMOUNT_CHECK_MS, mounts });
  }

  /** Names the first file of this tenure that has the machine's host name. */
  get warnings(): readonly string[] {
    for (const { name, path } of this.#launch.plan.volumes) {
      const store = this.#stores.find((one) => one.name === name && !one.ended.aborted);
      const file = store?.activity.pathWithHostName ?? null;
      if (file !== null) return [hostNameWarning(join(path, file))];
    }
    return [];
  }

  /** Opens and mounts the volumes. */
  async begin(tenure: Tenure, signal: AbortSignal): Promise<void> {
    const { volumes, folders, instances, logger } = this.#launch;
    await this.#mount?.close();
    await folders.findStrays();
    const stores = await volumes.open({
      tenure,
      signal,
      onNotice: ({ path }, notice, store) => reportNotice(notice, { store, folder: path, logger }),
    });
    this.#stores = stores;
    try {
      const plan = { ...this.#plan, mark: instances.nextMark() };
      const options = { plan, stores, localFiles: this.#localFiles, signal, ports: this.#scope };
      this.#mount = await folders.mounting(() => TenureMount.open(options));
    } catch (error) {
      for (const store of stores) store.close();
      throw error;
    }
  }

  async start(invocation: Invocation, profile: Profile | null): Promise<ApplicationInstance> {
    const { instances, watcher, signal } = this.#launch;
    const plan = this.#plan;
    const mount = must(this.#mount, () => 'The volumes are not mounted');
    if (mount.ended.aborted) return { exited: Promise.resolve(null), stop: () => {} };
    const startedMs = Date.now();
    const { site } = mount;
    const jobs = new InstanceJobs(mount.access, { ...site, profile }, () => mount.flush());
    const endJobs = (): Promise<void> => jobs.end(JOB_GRACE_MS);
    const starting = instances.start({
      ...invocation,
      ...profiledLine(profile, invocation.words, { folders: site.volumes.map(({ path }) => path) }),
      site,
      endJobs,
    });
    mount.setUsers(starting.then((command) => usersOf(command, jobs)));
    const command = await starting;
    this.jobs = jobs;
    const ends = [this.#finish(command, mount), watcher.follow(command, startedMs)] as const;
    const exited = Promise.all(ends).then(([code]) => code);
    const stop = (graceMs: number): void => {
      command.stop(signal, graceMs);
      // The command is killed after `graceMs` in any case. Its backlog needs the mount for longer.
      this.#scope.after(graceMs + (returnsEarly(plan) ? LONG_DRAIN_MS : 0), () => mount.end());
    };
    return { exited, stop, hold: () => (plan.holdsAnswers ? mount.durable() : null) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.#mount?.close();
    } finally {
      this.#scope.stop();
    }
  }

  /** The plan of the latest tenure. */
  get #plan(): VolumeLaunch['plan'] {
    const { plan, durability: option } = this.#launch;
    const volumes = plan.volumes.map((volume): MountedVolume => {
      const found = this.#stores.find(({ name }) => name === volume.name);
      const store = must(found, () => `The volume ${volume.name} is not open`);
      const durability = option ?? store.runDurability;
      return { ...volume, settings: { ...volume.settings, durability } };
    });
    return { ...plan, volumes };
  }

  /** Resolves with the command's exit code, or with null if it must only start again. */
  async #finish(command: Command, mount: TenureMount): Promise<number | null> {
    const { logger } = this.#launch;
    const code = await command.exited;
    const failure: unknown = mount.ended.reason;
    const reason = command.isOverdue ? OVERDUE : failure;
    if (reason !== undefined)
      logger.warn?.('The application was killed', { reason: messageOf(reason) });
    await mount.drainLast();
    await mount.close();
    const isDeposed = failure instanceof QuorliteError && failure.code === 'forbidden';
    return isDeposed || failure instanceof DatabaseReplaced ? null : code;
  }
}

function usersOf(command: Command, jobs: InstanceJobs): MountUsers {
  const kill = (): Promise<void> => {
    void jobs.end(0);
    command.kill();
    return command.killed;
  };
  return { kill, exited: command.exited };
}
