import fs from 'node:fs';

import { must } from '../../base/pure/assert.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { markHandled } from '../../base/system/failures.ts';
import { Scope } from '../../base/system/scope.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import type { Tenure } from '../../cluster/control/tenure.ts';
import type { Command, Invocation } from '../../process/command.ts';
import type { MountPlan } from '../../volume/fuse/channel.ts';
import type { FolderWatch } from '../../volume/mount/folder-watch.ts';
import type { MountSetup } from '../../volume/mount/mount-setup.ts';
import { DRAIN_MS, Mount } from '../../volume/mount/mount.ts';
import type { Volumes } from '../../volume/service/volumes.ts';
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
  readonly instances: Instances;
  readonly volumes: Volumes;
  readonly folders: FolderWatch;
  readonly watcher: SqliteWatcher;
  readonly logger: Logger;
  /** Aborted when the node is to stop. If its reason is SIGINT, the instance gets that signal. */
  readonly signal: AbortSignal;
}

/** `DRAIN_MS` under the gate, where the last changes include commits. */
const BACKLOG_MS = 30_000;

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
  #mount: Mount | null = null;
  /** The mount on which a command was started last. The end of that command closes it. */
  #used: Mount | null = null;

  constructor(launch: VolumeLaunch) {
    this.#launch = launch;
    this.#scope = new Scope({ clock: SYSTEM_CLOCK, logger: launch.logger });
  }

  /** Opens and mounts the volumes. */
  async begin(tenure: Tenure, signal: AbortSignal): Promise<void> {
    const { plan, volumes, folders, instances } = this.#launch;
    await this.#mount?.close();
    await folders.findStrays();
    const stores = await volumes.open({
      tenure,
      signal,
      onNotice: (folder, notice) => folders.notices.onNotice(folder.path, notice),
    });
    try {
      for (const { scratch } of plan.volumes)
        fs.mkdirSync(scratch, { recursive: true, mode: 0o700 });
      await folders.cover();
      signal.throwIfAborted();
    } catch (error) {
      for (const store of stores) store.close();
      throw error;
    }
    const mount = new Mount({ ...plan, mark: instances.nextMark() }, this.#scope);
    const abort = (): void => mount.abort();
    this.#mount = mount;
    signal.addEventListener('abort', abort);
    mount.failed.addEventListener('abort', () => {
      // The tenure has ended before its command began. The next `begin` reports a failure to close.
      if (this.#used !== mount) markHandled(mount.close());
    });
    try {
      await mount.serve(stores);
      if (!plan.isPrivate) mount.watchFolders();
    } finally {
      signal.removeEventListener('abort', abort);
    }
  }

  async start(invocation: Invocation, profile: Profile | null): Promise<ApplicationInstance> {
    const { instances, watcher, signal } = this.#launch;
    const mount = must(this.#mount, () => 'The volumes are not mounted');
    if (mount.failed.aborted) return { exited: Promise.resolve(null), stop: () => {} };
    this.#used = mount;
    const startedMs = Date.now();
    const { site } = mount;
    const jobs = new InstanceJobs(mount.access, { ...site, profile }, async () => mount.durable());
    const endJobs = (): Promise<void> => jobs.end(JOB_GRACE_MS);
    const command = await instances.start({
      ...invocation,
      ...profiledLine(profile, invocation.words, { folders: site.volumes.map(({ path }) => path) }),
      site,
      endJobs,
    });
    void command.killed.then(() => mount.release());
    this.jobs = jobs;
    const kill = (): void => {
      void jobs.end(0);
      command.kill();
      // A process in a call that waits survives SIGKILL for as long as its mount does.
      mount.abort();
    };
    if (mount.failed.aborted) kill();
    mount.failed.addEventListener('abort', kill);
    const ends = [this.#finish(command, mount), watcher.follow(command, startedMs)] as const;
    const exited = Promise.all(ends).then(([code]) => code);
    const stop = (graceMs: number): void => {
      command.stop(signal, graceMs);
      // The command is killed after `graceMs` in any case. Its backlog needs the mount for longer.
      this.#scope.after(graceMs + (this.#launch.plan.isGated ? BACKLOG_MS : 0), kill);
    };
    return { exited, stop, hold: () => mount.durable() };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.#mount?.close();
    } finally {
      this.#scope.stop();
    }
  }

  /** Resolves with the command's exit code, or with null if it must only start again. */
  async #finish(command: Command, mount: Mount): Promise<number | null> {
    const { folders, logger, plan } = this.#launch;
    const code = await command.exited;
    const failure: unknown = mount.failed.reason;
    const reason = command.isOverdue ? OVERDUE : failure;
    if (reason !== undefined)
      logger.warn?.('The application was killed', { reason: messageOf(reason) });
    const timer = this.#scope.after(plan.isGated ? BACKLOG_MS : DRAIN_MS, () => mount.abort());
    await mount.durable()?.catch((error: unknown) => {
      const text = 'The last changes may be lost. No answer that followed them has passed the gate';
      logger.warn?.(text, { reason: messageOf(error) });
    });
    await mount.drain();
    timer.cancel();
    await mount.close();
    folders.notices.onTenureEnded();
    const isDeposed = failure instanceof QuorliteError && failure.code === 'forbidden';
    return isDeposed || failure instanceof DatabaseReplaced ? null : code;
  }
}
