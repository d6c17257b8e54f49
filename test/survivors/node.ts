/** One node of the trial, as a process in the trial's own network. */

import fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import { messageOf } from '../../src/base/pure/errors.ts';
import { Program } from '../cluster/program.ts';
import { stateOf, stepsIn } from './states.ts';

/** Where a node runs. Its data directory is `data` in `home`. */
export interface TrialNodePlace {
  /** The file of the command `quorlite`. */
  readonly cli: string;
  readonly home: string;
  readonly id: string;
}

const PATIENCE_MS = 90_000;
const POLL_MS = 50;
const LOG_CHARACTERS_MAX = 3000;

/** A busy machine must not cause elections. */
const STABLE_LEADERS = ['--election-timeout', '2s'];

/** These processes end before optimized code pays off. */
const LATER_OPTIMIZING = [
  '--invocation-count-for-turbofan=30000',
  '--wasm-tiering-budget=2000000000',
] as const;

/** No port is used twice, and all are below those that the kernel gives to clients. */
let lastPort = 10_000;

/** A node that can be started repeatedly. Disposing kills it. */
export class TrialNode implements AsyncDisposable {
  readonly place: TrialNodePlace;
  readonly http: string = `127.0.0.1:${++lastPort}`;
  readonly peer: string = `127.0.0.1:${++lastPort}`;
  readonly #programs: Program[] = [];
  #running: Program | null = null;

  constructor(place: TrialNodePlace) {
    this.place = place;
  }

  get data(): string {
    return join(this.place.home, 'data');
  }

  /** What all its processes have logged. */
  get log(): string {
    return this.#programs.map(({ stderr }) => stderr).join('');
  }

  /** `words` follow the subcommand and the node's addresses. */
  start(subcommand: 'serve' | 'run', words: readonly string[]): void {
    const { id } = this.place;
    const own = ['--id', id, '--data', this.data, '--http', this.http, '--peer', this.peer];
    const program = this.launch([subcommand, ...own, ...STABLE_LEADERS, ...words]);
    this.#programs.push(program);
    this.#running = program;
    void program.ended().then(() => {
      if (this.#running === program) this.#running = null;
    });
  }

  /** Runs any command of the CLI in the node's folder. */
  launch(words: readonly string[]): Program {
    const { cli, home } = this.place;
    const [script, ...rest] = [...LATER_OPTIMIZING, cli, ...words];
    return new Program(rest, '', { script, cwd: home });
  }

  async end(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.#running?.signal(signal);
    await this.#running?.ended();
  }

  /** Resolves when no thread runs, and none is within a write. */
  async freeze(): Promise<void> {
    const { pid } = this.#mustRun();
    process.kill(pid, 'SIGSTOP');
    while (!isFrozen(pid)) {
      await delay(1);
      this.#mustRun();
    }
  }

  thaw(): void {
    this.#mustRun().signal('SIGCONT');
  }

  /** Sends a GET, or a POST with `body`. Rejects unless the status is 200. */
  async ask(path: string, body?: object): Promise<Buffer> {
    const isFile = body instanceof Uint8Array;
    const response = await fetch(`http://${this.http}${path}`, {
      signal: AbortSignal.timeout(PATIENCE_MS),
      ...(body !== undefined && {
        method: 'POST',
        headers: { 'content-type': isFile ? 'application/octet-stream' : 'application/json' },
        body: isFile ? new Uint8Array(body) : JSON.stringify(body),
      }),
    });
    const answer = Buffer.from(await response.arrayBuffer());
    if (!response.ok) throw new Error(`${path} gives ${response.status}: ${answer.toString()}`);
    return answer;
  }

  async json<T>(path: string): Promise<T> {
    return JSON.parse((await this.ask(path)).toString()) as T;
  }

  /** Repeats a request until it succeeds. Rejects if the node exits, or takes too long. */
  async insist(path: string, body?: object): Promise<Buffer> {
    const deadline = performance.now() + PATIENCE_MS;
    for (;;) {
      this.#mustRun();
      try {
        return await this.ask(path, body);
      } catch (error) {
        if (performance.now() > deadline) throw this.failure(messageOf(error));
      }
      await delay(POLL_MS);
    }
  }

  /** Downloads a volume, and returns its state. Rejects if a file is missing or damaged. */
  async stateOf(volume: string): Promise<string> {
    using folder = fs.mkdtempDisposableSync(join(this.place.home, 'download-'));
    const { files } = await this.json<{ files: { path: string }[] }>(`/volumes/${volume}/files`);
    for (const { path } of files) {
      const bytes = await this.ask(`/volumes/${volume}/file?path=${path}`);
      fs.writeFileSync(join(folder.path, path), bytes);
    }
    return stateOf(stepsIn(folder.path));
  }

  /** Returns an error with the end of the node's log. */
  failure(text: string): Error {
    return new Error(`${this.place.id}: ${text}\n${this.log.slice(-LOG_CHARACTERS_MAX)}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.end('SIGKILL');
  }

  #mustRun(): Program {
    if (this.#running === null) throw this.failure('the node has exited');
    return this.#running;
  }
}

function isFrozen(pid: number): boolean {
  const isStopped = (thread: string): boolean =>
    fs.readFileSync(`/proc/${pid}/task/${thread}/stat`, 'latin1').includes(') T ');
  try {
    return fs.readdirSync(`/proc/${pid}/task`).every(isStopped);
  } catch (error) {
    // A thread has ended since the listing.
    if (['ENOENT', 'ESRCH'].includes(String((error as NodeJS.ErrnoException).code))) return false;
    throw error;
  }
}
