import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { constants } from 'node:os';

import { messageOf, QuorliteError } from '../base/pure/errors.ts';
import { type Logger, silentLogger } from '../base/pure/logger.ts';
import { Scope } from '../base/system/scope.ts';
import { SYSTEM_CLOCK } from '../base/system/system.ts';
import { startAnchor } from './anchor.ts';
import { type Entrance, entering } from './entrance.ts';
import type { InstanceScope } from './members.ts';
import { Watchdog, type WatchdogCharge } from './watchdog.ts';

/** How long the command's other processes may take to end after the first has. */
const STRAGGLERS_MS = 2000;

/** How long killed processes may take to end. A call that waits for a volume can delay them. */
export const KILLED_MS = 5000;

/** A shell reports a process that a signal has ended with this plus the signal's number. */
const SIGNALLED = 128;

/** Where an instance runs: its mark, namespaces and volumes. */
export interface InstanceSite
  extends Entrance, Omit<InstanceScope, 'first'>, Omit<WatchdogCharge, 'scope' | 'logger'> {
  readonly mark: string;
}

/** A program with its arguments, and the signal that asks it to end. */
export interface Invocation {
  readonly words: readonly string[];
  /** Null stands for SIGTERM, or for SIGINT if that has stopped the node. */
  readonly stopSignal: NodeJS.Signals | null;
}

/** How to start a command. */
export interface CommandLine extends Invocation {
  readonly environment: NodeJS.ProcessEnv;
  readonly site: InstanceSite;
  /** Gets the names of ended processes that were not below the command. */
  readonly logger: Logger;
  /** Whether the command stays in this process's session and group. */
  readonly keepsTerminal?: boolean;
  /** Runs when the first process has ended, before the others are signalled. */
  readonly endJobs: () => Promise<void>;
}

/** Returns the site of an instance without volumes. */
export function plainSite(mark: string, scratch: string | null): InstanceSite {
  return {
    mark,
    scratch,
    namespaces: [],
    directory: null,
    namespace: null,
    volumes: [],
    holds: () => [],
  };
}

/** The running command of an instance. None of its processes outlives this process. */
export class Command {
  /**
   * Resolves with the exit code of the first process, when all others have ended too, or have
   * outlasted their kill. `watchdog` knows which.
   */
  readonly exited: Promise<number>;
  readonly watchdog: Watchdog;
  readonly scope: InstanceScope;
  /** Whether the command has not ended within the time that `stop` gave it. */
  isOverdue = false;
  readonly #child: ChildProcess;
  readonly #line: CommandLine;
  readonly #abandoned = Promise.withResolvers<void>();
  /** Stops when the command has exited. */
  readonly #timers = new Scope({ clock: SYSTEM_CLOCK, logger: silentLogger });
  #isStopping = false;

  /** @throws {QuorliteError} `configuration` if no process can be started */
  static async start(line: CommandLine): Promise<Command> {
    const anchor = await startAnchor(line.site.mark);
    const words = entering(line.site, line.words, { awaitsWatchdog: true, tag: null });
    const [program = '', ...rest] = [...(anchor?.entry ?? []), ...words];
    const child = spawn(program, rest, {
      detached: line.keepsTerminal !== true,
      stdio: ['inherit', 'inherit', 'inherit', 'pipe'],
      env: line.environment,
    });
    await once(child, 'spawn').catch((error: unknown) => {
      anchor?.kill();
      throw new QuorliteError(
        'configuration',
        `Cannot start ${line.words[0]}: ${messageOf(error)}`,
      );
    });
    return new Command(child, line);
  }

  constructor(child: ChildProcess, line: CommandLine) {
    const { mark, namespace, volumes } = line.site;
    this.#child = child;
    this.#line = line;
    this.scope = { mark, namespace, volumes, first: this.pid };
    this.watchdog = new Watchdog({ ...line.site, scope: this.scope, logger: line.logger });
    // The exit reports a process that has not read its line.
    const permission = (child.stdio[3] as Socket).on('error', () => {});
    void this.watchdog.moved.then(() => permission.end('\n'));
    this.exited = this.#wait();
  }

  /** The id of the first process. */
  get pid(): number {
    return this.#child.pid as number;
  }

  /** Resolves when the node need no longer keep the instance's mounts alive. */
  get killed(): Promise<void> {
    return Promise.race([this.watchdog.killed, this.#abandoned.promise]);
  }

  /** Sends a signal to the first process. */
  signal(name: NodeJS.Signals): void {
    this.#child.kill(name);
  }

  /** Asks the command to end, and kills it after `graceMs`. `node` is aborted if the node stops. */
  stop(node: AbortSignal, graceMs: number): void {
    const signal = this.#line.stopSignal ?? (node.reason === 'SIGINT' ? 'SIGINT' : 'SIGTERM');
    this.#isStopping = true;
    this.watchdog.order({ to: 'first', signal });
    this.#timers.after(graceMs, () => {
      this.isOverdue = true;
      this.kill();
    });
  }

  /**
   * Kills all processes. No call of theirs on a volume fails before that, whatever its mount does.
   */
  kill(): void {
    this.watchdog.kill();
    this.#timers.after(KILLED_MS, this.#abandoned.resolve);
  }

  async #wait(): Promise<number> {
    await once(this.#child, 'exit');
    await this.#line.endJobs();
    // A shell that the command has started with may have passed no signal on.
    this.watchdog.order({ to: 'all', signal: this.#line.stopSignal ?? 'SIGTERM' });
    if (!this.#isStopping) this.#timers.after(STRAGGLERS_MS, () => this.kill());
    await Promise.race([this.watchdog.ended, this.#abandoned.promise]);
    this.#timers.stop();
    return exitCodeOf(this.#child);
  }
}

/** Returns the exit code of a process that has ended, as a shell reports it. */
export function exitCodeOf({ exitCode, signalCode }: ChildProcess): number {
  return exitCode ?? SIGNALLED + constants.signals[signalCode as NodeJS.Signals];
}
