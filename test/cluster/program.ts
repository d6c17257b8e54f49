import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';

import { programFile } from '../../src/base/system/package-files.ts';

/** The entry point of the quorlite CLI. */
export const MAIN: string = fileURLToPath(programFile('cli/main'));

/** The exit code and output of a finished process. */
export interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** The quorlite CLI as a child process. Disposing kills it if it is still running. */
export class Program implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #ended = Promise.withResolvers<Ended>();
  readonly #watchers = new Set<() => void>();
  stdout = '';
  stderr = '';

  /** `script` runs in place of the CLI. */
  constructor(
    args: readonly string[],
    stdin = '',
    { script = MAIN, ...options }: { script?: string; cwd?: string; env?: NodeJS.ProcessEnv } = {},
  ) {
    this.#child = spawn(process.execPath, [script, ...args], { ...options, stdio: 'pipe' });
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.stdout += text;
      for (const look of this.#watchers) look();
    });
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => (this.stderr += text));
    this.#child.once('close', (code) => {
      this.#ended.resolve({ code, stdout: this.stdout, stderr: this.stderr });
      for (const look of this.#watchers) look();
    });
    this.#child.stdin?.end(stdin);
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Whether the process has neither exited nor been killed. */
  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Resolves when standard output matches `pattern`. Rejects if the process exits first. */
  async prints(pattern: RegExp): Promise<RegExpExecArray> {
    const { promise, resolve, reject } = Promise.withResolvers<RegExpExecArray>();
    const look = (): void => {
      const match = pattern.exec(this.stdout);
      if (match !== null) resolve(match);
      else if (!this.isRunning) {
        reject(new Error(`Exited before printing ${pattern}: ${this.stdout}${this.stderr}`));
      }
    };
    this.#watchers.add(look);
    look();
    return promise.finally(() => this.#watchers.delete(look));
  }

  async ended(): Promise<Ended> {
    return this.#ended.promise;
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#ended.promise;
  }
}

/** Runs the quorlite CLI and waits for it to exit. */
export async function runProgram(args: readonly string[], stdin = ''): Promise<Ended> {
  await using program = new Program(args, stdin);
  return await program.ended();
}

/** Whether the process exists. */
export function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
