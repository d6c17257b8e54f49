import { chmodSync, chownSync, rmSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

import type { Instances } from '../../application/launch/instances.ts';
import { InstanceJobs, JOB_GRACE_MS } from '../../application/launch/jobs/instance-jobs.ts';
import type { Profile } from '../../application/launch/profile/profile.ts';
import { profiledLine } from '../../application/launch/profile/profiled-line.ts';
import type { SqliteWatcher } from '../../application/launch/sqlite-watcher.ts';
import type { ApplicationFiles } from '../../application/supervisor/files.ts';
import type { ApplicationInstance } from '../../application/supervisor/supervisor.ts';
import { packageFile, programFile } from '../../base/system/package-files.ts';
import type { Tenure } from '../../cluster/control/tenure.ts';
import type { UnixAccount } from '../../process/account.ts';
import { type Invocation, plainSite } from '../../process/command.ts';
import { makeLinkDirectory } from '../../server/driver/link-directory.ts';
import { type Link, LINK_VARIABLE } from '../../server/driver/protocol.ts';
import { DriverServer } from '../../server/driver/server.ts';
import { databasesOf } from './databases.ts';
import { withRightsOf } from './file-rights.ts';

/** With which files a command is started. */
export interface Launch {
  readonly files: ApplicationFiles;
  /** Patterns of the absolute paths that stay ordinary files. */
  readonly excluded: readonly string[];
  readonly instances: Instances;
  readonly watcher: SqliteWatcher;
  /** Aborted when the node is to stop. If its reason is SIGINT, the instance gets that signal. */
  readonly signal: AbortSignal;
}

/** Starts instances of a Node application with the drivers in place of its own. */
export class Launcher {
  /** The jobs of the latest instance. */
  jobs: InstanceJobs | null = null;
  readonly #launch: Launch;

  constructor(launch: Launch) {
    this.#launch = launch;
  }

  /**
   * Each instance has a socket of its own, so a process that has escaped reaches no later tenure.
   */
  async start(
    tenure: Tenure,
    invocation: Invocation,
    profile: Profile | null,
  ): Promise<ApplicationInstance> {
    const { files, excluded, instances, watcher, signal } = this.#launch;
    await files.prepare();
    const scratch = makeLinkDirectory();
    const link = { socket: `${scratch}/node`, outdated: `${scratch}/outdated`, local: excluded };
    const variables = variablesOf(link);
    const site = plainSite(instances.nextMark(), scratch);
    // A driver's commit returns only when a majority has it.
    const jobs = new InstanceJobs(
      { kind: 'drivers', socket: link.socket, variables },
      { ...site, profile },
      async () => {},
    );
    let isMisled = false;
    const restart = async (): Promise<void> => {
      isMisled = true;
      command.kill();
      await jobs.end(0);
      await command.exited;
    };
    const account = profile?.account ?? null;
    const all = databasesOf(files, tenure, { onMisled: restart, account });
    const allowed = account === null ? all : withRightsOf(account, all);
    const server = await DriverServer.listen(link, allowed).catch((error: unknown) => {
      rmSync(scratch, { recursive: true, force: true });
      throw error;
    });
    if (account !== null) admit(account, link);
    const cleanUp = (): void => {
      // A call may wait for the cluster for long, and nobody is left to get its reply.
      void server.close();
      rmSync(scratch, { recursive: true, force: true });
    };
    const profiled = profiledLine(profile, invocation.words, { variables });
    const startedMs = Date.now();
    const endJobs = (): Promise<void> => jobs.end(JOB_GRACE_MS);
    const line = { ...invocation, ...profiled, site, endJobs };
    const command = await instances.start(line).catch((error: unknown) => {
      cleanUp();
      throw error;
    });
    this.jobs = jobs;
    const ends = [command.exited.finally(cleanUp), watcher.follow(command, startedMs)] as const;
    return {
      exited: Promise.all(ends).then(([code]) => (isMisled ? null : code)),
      stop: (graceMs) => command.stop(signal, graceMs),
    };
  }
}

/** The directory stays root's, because root removes it. */
function admit({ uid, gid }: UnixAccount, { socket, outdated }: Link): void {
  for (const file of [socket, outdated]) {
    chmodSync(file, 0o600);
    chownSync(file, uid, gid);
  }
  chmodSync(path.dirname(socket), 0o711);
}

function variablesOf(link: Link): NodeJS.ProcessEnv {
  const preload = JSON.stringify(fileURLToPath(packageFile('bin/preload.cjs')));
  const variables = {
    [LINK_VARIABLE]: JSON.stringify(link),
    QUORLITE_HOOK: fileURLToPath(programFile('run/hook')),
  };
  // Some tools pass only NODE_OPTIONS on. An export condition that no package has carries the rest.
  const carried = Buffer.from(JSON.stringify(variables)).toString('hex');
  const options = `--require ${preload} --conditions=quorlite-${carried}`;
  return { ...variables, NODE_OPTIONS: options };
}
