import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { constants } from 'node:os';
import { setTimeout } from 'node:timers/promises';

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { inspectProcesses } from './watcher/process-thread.ts';

/**
 * Reads the id of a process group from this process. When the pipe closes without a second line,
 * this process has died, so the watchdog kills that group and removes the directory in $0.
 *
 * Meanwhile it looks every second whether this process is stopped, as by Ctrl-Z, and pauses the
 * group for that long. Otherwise the command would go on beside the copy that replaces it.
 */
const WATCHDOG = `
read -r group || exit
sent=CONT
while sleep 1 && kill -0 "$$"; do
  read -r state < "/proc/$PPID/stat" || state=$(ps -o state= -p "$PPID")
  case \${state##*") "} in T*) due=STOP ;; *) due=CONT ;; esac
  [ "$due" = "$sent" ] || kill "-$due" "-$group"
  sent=$due
done &
read -r _ || { kill -9 "-$group"; rm -rf "$0"; }
trap '' TERM
kill -TERM "-$$"
wait`;

/** How long the command's other processes may take to end after the first has. */
const STRAGGLERS_MS = 2000;
const LOOK_MS = 20;

/** A shell reports a process that a signal has ended with this plus the signal's number. */
const SIGNALLED = 128;

/** How to start a command. */
export interface CommandLine {
  readonly words: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** A directory that must not outlive this process, or '' for none. */
  readonly scratch: string;
}

/** A command that runs in a process group of its own, and never outlives this process. */
export class Command {
  /** Resolves with the exit code of the first process, when all of the group have ended. */
  readonly exited: Promise<number>;
  readonly #child: ChildProcess;
  /** When the group is killed, on the monotonic clock. */
  #killAt = Infinity;

  /** @throws {QuorliteError} `configuration` if there is no such program */
  static async start({ words, environment, scratch }: CommandLine): Promise<Command> {
    const [program = '', ...rest] = words;
    const watchdog = await started(
      spawn('/bin/sh', ['-c', WATCHDOG, scratch], {
        detached: true,
        stdio: ['pipe', 'ignore', 'ignore'],
        env: { PATH: '/usr/bin:/bin' },
      }),
    );
    const pipe = (watchdog.stdin as Socket).on('error', () => {});
    const child = spawn(program, rest, { detached: true, stdio: 'inherit', env: environment });
    if (child.pid === undefined) pipe.end();
    else pipe.write(`${child.pid}\n`);
    const command = new Command(await started(child));
    void command.exited.then(() => pipe.end('\n'));
    return command;
  }

  constructor(child: ChildProcess) {
    this.#child = child;
    this.exited = this.#wait();
  }

  /** The id of the first process. */
  get pid(): number {
    return this.#child.pid as number;
  }

  /** Sends a signal to the first process. */
  signal(name: NodeJS.Signals): void {
    this.#child.kill(name);
  }

  /**
   * Sends a signal to the first process, and kills the group after `graceMs`. SIGINT goes to the
   * whole group, as from a terminal: a shell neither passes it on nor ends before its child does.
   */
  stop(name: NodeJS.Signals, graceMs: number): void {
    if (name === 'SIGINT') this.#signalGroup(name);
    else this.signal(name);
    this.#killAt = Math.min(this.#killAt, performance.now() + graceMs);
    const timer = globalThis.setTimeout(() => this.#signalGroup('SIGKILL'), graceMs);
    void this.exited.then(() => clearTimeout(timer));
  }

  /** Like `stop`, with SIGINT if that is the reason of `signal`, and otherwise with SIGTERM. */
  stopLike(signal: AbortSignal, graceMs: number): void {
    this.stop(signal.reason === 'SIGINT' ? 'SIGINT' : 'SIGTERM', graceMs);
  }

  async #wait(): Promise<number> {
    await once(this.#child, 'exit');
    // A shell that the command has started with may have passed no signal on.
    const killAt = this.#killAt < Infinity ? this.#killAt : performance.now() + STRAGGLERS_MS;
    const group = this.#child.pid as number;
    let hasOthers = this.#signalGroup('SIGTERM');
    while (hasOthers && performance.now() < killAt) {
      if (await hasEnded(group, killAt - performance.now())) break;
      await setTimeout(LOOK_MS);
      hasOthers = this.#signalGroup(0);
    }
    if (hasOthers) this.#signalGroup('SIGKILL');
    return exitCodeOf(this.#child);
  }

  /** Returns whether the group still has a process. */
  #signalGroup(name: NodeJS.Signals | 0): boolean {
    try {
      return process.kill(-(this.#child.pid as number), name);
    } catch {
      return false;
    }
  }
}

/** Returns the exit code of a process that has ended, as a shell reports it. */
export function exitCodeOf({ exitCode, signalCode }: ChildProcess): number {
  return exitCode ?? SIGNALLED + constants.signals[signalCode as NodeJS.Signals];
}

/** Returns this process's environment with `variables`, whose NODE_OPTIONS come before its own. */
export function environmentWith(variables: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const options = [variables['NODE_OPTIONS'], process.env['NODE_OPTIONS']];
  return { ...process.env, ...variables, NODE_OPTIONS: options.join(' ').trim() };
}

/** Whether a group has only zombies. It is false if that is not known within `timeoutMs`. */
function hasEnded(group: number, timeoutMs: number): Promise<boolean> {
  const answer = inspectProcesses('hasOnlyZombies', group).catch(() => false);
  return Promise.race([answer, setTimeout(Math.max(1, timeoutMs), false, { ref: false })]);
}

async function started(child: ChildProcess): Promise<ChildProcess> {
  try {
    await once(child, 'spawn');
    return child;
  } catch (error) {
    throw new QuorliteError(
      'configuration',
      `Cannot start ${child.spawnfile}: ${messageOf(error)}`,
    );
  }
}
