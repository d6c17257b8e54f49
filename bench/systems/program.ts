import { type ChildProcess, spawn } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';

/**
 * The number of stderr lines to keep. It is large enough to include an error message even if the
 * program prints its usage text afterwards.
 */
const LAST_LINES_MAX = 20;
/** How long a process may take to exit after SIGTERM before it is sent SIGKILL. */
const STOP_MS = 3000;

/** A third-party server process that can be restarted. */
export class Program {
  readonly #binary: string;
  readonly #args: readonly string[];
  #child: ChildProcess | null = null;
  #exited: Promise<void> = Promise.resolve();
  #ending = false;
  /** The last lines that the process wrote to standard error. */
  readonly lastLines: string[] = [];
  endedByItself = false;

  constructor(binary: string, args: readonly string[]) {
    this.#binary = binary;
    this.#args = args;
  }

  get running(): boolean {
    return this.#child !== null;
  }

  /** The process id, or 0 if the program is not running. */
  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  start(): void {
    if (this.#child !== null) return;
    // Use a separate process group, so that Ctrl-C reaches only the parent, which stops the child.
    const child = spawn(this.#binary, this.#args, {
      stdio: ['ignore', 'ignore', 'pipe'],
      detached: true,
    });
    this.#child = child;
    this.#ending = false;
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.lastLines.push(...text.trimEnd().split('\n'));
      this.lastLines.splice(0, this.lastLines.length - LAST_LINES_MAX);
    });
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#exited = promise;
    child.on('error', (error) => this.lastLines.push(error.message));
    child.once('close', () => {
      this.#child = null;
      if (!this.#ending) this.endedByItself = true;
      resolve();
    });
  }

  async end(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    this.#ending = true;
    const child = this.#child;
    if (child === null) return;
    child.kill(signal);
    await Promise.race([this.#exited, pause(STOP_MS, undefined, { ref: false })]);
    child.kill('SIGKILL');
    await this.#exited;
  }
}

/** Returns an error message if one of `programs` has exited unexpectedly, otherwise null. */
export function problemOf(name: string, programs: readonly Program[]): string | null {
  const ended = programs.find((program) => program.endedByItself);
  if (ended === undefined) return null;
  return `Cannot measure ${name}: a node exited unexpectedly.\n  ${ended.lastLines.join('\n  ')}`;
}
