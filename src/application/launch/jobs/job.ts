import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { isatty } from 'node:tty';

import { SYSTEM_CLOCK } from '../../../base/system/system.ts';
import { within } from '../../../base/system/waiting.ts';
import { type CommandLine, exitCodeOf } from '../../../process/command.ts';
import { processesOf } from '../../../process/processes.ts';

const PASSED_ON = ['SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const;

/** A terminal sends these to the command itself. */
const FROM_TERMINAL = ['SIGINT', 'SIGQUIT'] as const;

/** The command of `quorlite exec`. It shares this process's group, and so keeps the terminal. */
export class Job {
  /** Resolves with the exit code of the first process. */
  readonly exited: Promise<number>;
  readonly #child: ChildProcess;

  constructor({ words, environment }: Pick<CommandLine, 'words' | 'environment'>) {
    const [program = '', ...rest] = words;
    const hasTerminal = [0, 1, 2].some(isatty);
    for (const name of PASSED_ON) process.on(name, () => this.#child.kill(name));
    for (const name of FROM_TERMINAL) process.on(name, () => hasTerminal || this.#child.kill(name));
    this.#child = spawn(program, rest, { stdio: 'inherit', env: environment });
    this.exited = once(this.#child, 'exit').then(() => exitCodeOf(this.#child));
  }

  /** Sends SIGTERM to the command and its descendants, and kills them after `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    const known = processesOf(this.#child.pid as number);
    if (graceMs > 0) {
      signalAll(known, 'SIGTERM');
      await within(SYSTEM_CLOCK, graceMs, this.exited);
    }
    // A stopped process starts no other while its descendants are looked for.
    const all = new Set(known);
    for (const pid of all) {
      signalAll([pid], 'SIGSTOP');
      for (const descendant of processesOf(pid)) all.add(descendant);
    }
    signalAll(all, 'SIGKILL');
  }
}

function signalAll(pids: Iterable<number>, name: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, name);
    } catch {
      // It has ended, or has become another user's.
    }
  }
}
