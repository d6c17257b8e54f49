import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

import { packageFile, programFile } from '../../base/system/package-files.ts';
import type { ApplicationFiles } from '../../cluster/application/files.ts';
import type { Copy } from '../../cluster/application/supervisor.ts';
import type { Term } from '../../cluster/control/term.ts';
import { makeLinkDirectory } from '../../server/driver/link-directory.ts';
import { type Link, LINK_VARIABLE } from '../../server/driver/protocol.ts';
import { DriverServer } from '../../server/driver/server.ts';
import { Command, environmentWith } from './command.ts';
import { databasesOf } from './databases.ts';
import { CopyJobs, JOB_GRACE_MS } from './jobs/copy-jobs.ts';
import type { SqliteWatcher } from './watcher/sqlite-watcher.ts';

/** With which files a command is started. */
export interface Launch {
  readonly files: ApplicationFiles;
  /** Patterns of the absolute paths that stay ordinary files. */
  readonly excluded: readonly string[];
  readonly watcher: SqliteWatcher;
  /** Aborted when the node is to stop. If its reason is SIGINT, the copy gets that signal. */
  readonly signal: AbortSignal;
}

/** Starts copies of a Node application with the drivers in place of its own. */
export class Launcher {
  /** The jobs of the latest copy. */
  jobs: CopyJobs | null = null;
  readonly #launch: Launch;
  #running: Command | null = null;

  constructor(launch: Launch) {
    this.#launch = launch;
  }

  /** Passes a signal on to the copy, if one runs. */
  signal(name: NodeJS.Signals): void {
    this.#running?.signal(name);
  }

  /** Each copy has a socket of its own, so a process that has escaped reaches no later term. */
  async start(term: Term, words: readonly string[]): Promise<Copy> {
    const { files, excluded, watcher, signal } = this.#launch;
    await files.prepare();
    const scratch = makeLinkDirectory();
    const link = { socket: `${scratch}/node`, outdated: `${scratch}/outdated`, local: excluded };
    const variables = variablesOf(link);
    // A driver's commit returns only when a majority has it.
    const jobs = new CopyJobs({ kind: 'drivers', socket: link.socket, variables }, async () => {});
    let isMisled = false;
    const restart = async (): Promise<void> => {
      isMisled = true;
      command.stop('SIGKILL', 0);
      await jobs.end(0);
      await command.exited;
    };
    const server = await DriverServer.listen(link, databasesOf(files, term, restart));
    const cleanUp = (): void => {
      this.#running = null;
      // A call may wait for the cluster for long, and nobody is left to get its reply.
      void server.close();
      rmSync(scratch, { recursive: true, force: true });
    };
    const environment = environmentWith(variables);
    const startedMs = Date.now();
    const command = await Command.start({ words, environment, scratch }).catch((error: unknown) => {
      cleanUp();
      throw error;
    });
    this.#running = command;
    this.jobs = jobs;
    const exited = command.exited.then(async (code) => {
      await jobs.end(JOB_GRACE_MS);
      return code;
    });
    const ends = [exited.finally(cleanUp), watcher.follow(command, startedMs)] as const;
    return {
      exited: Promise.all(ends).then(([code]) => (isMisled ? null : code)),
      stop: (graceMs) => command.stopLike(signal, graceMs),
    };
  }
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
