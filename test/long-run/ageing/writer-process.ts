import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';

import type { WriterCalls } from './writer-calls.ts';

/** A message to the process. */
export interface WriterRequest {
  readonly id: number;
  readonly name: keyof WriterCalls;
  readonly args: readonly unknown[];
}

/** A message from the process. */
export type WriterReply =
  | { readonly id: number; readonly value: unknown }
  | { readonly id: number; readonly error: string };

/** A call on a lost volume hangs until its process is killed. */
const CALL_MS_MAX = 90_000;

/** One process for all applications of a machine. A call starts it if it does not run. */
export class WriterProcess {
  readonly #enter: readonly string[];
  readonly #waiting = new Map<number, (reply: WriterReply) => void>();
  #child: ChildProcess | null = null;
  /** Each answer restarts these, so that the wait behind other calls does not count. */
  readonly #timers = new Set<NodeJS.Timeout>();
  #lastId = 0;

  /** `enter` are the words that run a command in the machine's network. */
  constructor(enter: readonly string[]) {
    this.#enter = enter;
  }

  /** Rejects if the call fails or hangs, or if the process ends. */
  async call<Name extends keyof WriterCalls>(
    name: Name,
    ...args: Parameters<WriterCalls[Name]>
  ): Promise<Awaited<ReturnType<WriterCalls[Name]>>> {
    this.#child ??= this.#start();
    const child = this.#child;
    const id = ++this.#lastId;
    const timer = setTimeout(() => this.#end(child, 'hangs'), CALL_MS_MAX);
    this.#timers.add(timer);
    child.send({ id, name, args } satisfies WriterRequest);
    const reply = await new Promise<WriterReply>((resolve) => void this.#waiting.set(id, resolve));
    clearTimeout(timer);
    this.#timers.delete(timer);
    for (const other of this.#timers) other.refresh();
    this.#waiting.delete(id);
    if ('error' in reply) throw new Error(`${name}: ${reply.error}`);
    return reply.value as Awaited<ReturnType<WriterCalls[Name]>>;
  }

  [Symbol.dispose](): void {
    if (this.#child !== null) this.#end(this.#child, 'was stopped');
  }

  #start(): ChildProcess {
    const program = [
      process.execPath,
      '--no-warnings',
      join(import.meta.dirname, 'writer-main.ts'),
    ];
    const child = spawn('env', [...this.#enter, ...program], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      serialization: 'advanced',
    });
    child.on('message', (reply: WriterReply) => this.#waiting.get(reply.id)?.(reply));
    child.on('error', (error) => this.#end(child, `has failed: ${error.message}`));
    child.on('exit', (code, signal) => this.#end(child, `has ended with ${code ?? signal}`));
    return child;
  }

  #end(child: ChildProcess, cause: string): void {
    if (this.#child !== child) return;
    this.#child = null;
    child.kill('SIGKILL');
    for (const [id, resolve] of this.#waiting) resolve({ id, error: `the writer ${cause}` });
  }
}
