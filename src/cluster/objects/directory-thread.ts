import { must } from '../../base/pure/assert.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { abortable } from '../../base/system/abortable.ts';
import { watchAtExit } from '../../base/system/blocked-threads.ts';
import { Alarm } from '../../base/system/scope.ts';
import { type StartedWorker, startWorker } from '../../base/system/threads.ts';
import type { DirectoryAnswer, DirectoryCalls, DirectoryData } from './directory-worker.ts';
import type { OnProgress } from './object-store.ts';

/** The thread answers after at most a few megabytes, so one that takes this long has hung. */
const ANSWER_MS = 30_000;

/** Options of `DirectoryThread`. */
export interface DirectoryOptions {
  readonly clock: Clock;
  /** Ends all calls, and the thread. */
  readonly signal: AbortSignal;
}

/** Runs the calls for one directory in order, on a thread that it starts when it is needed. */
export class DirectoryThread {
  /** Called after each piece of a long read. */
  readonly progressListeners: Set<OnProgress> = new Set();
  readonly #directory: string;
  readonly #options: DirectoryOptions;
  /** The calls without an answer, oldest first. */
  readonly #waiting: PromiseWithResolvers<unknown>[] = [];
  #thread: StartedWorker | null = null;
  readonly #overdue: Alarm;
  /** Set while the thread hangs. No call is queued then. */
  #hang: Error | null = null;

  constructor(directory: string, options: DirectoryOptions) {
    this.#directory = directory;
    this.#options = options;
    this.#overdue = new Alarm(options.clock, () => this.#onOverdue());
  }

  call<K extends keyof DirectoryCalls>(
    call: K,
    ...values: Parameters<DirectoryCalls[K]>
  ): Promise<ReturnType<DirectoryCalls[K]>> {
    const send = (): Promise<unknown> => {
      if (this.#hang !== null) return Promise.reject(this.#hang);
      const answer = Promise.withResolvers<unknown>();
      this.#thread ??= this.#start();
      this.#thread.port.postMessage([call, values]);
      if (this.#waiting.push(answer) === 1) this.#watch();
      return answer.promise;
    };
    return abortable(send, this.#options.signal) as Promise<ReturnType<DirectoryCalls[K]>>;
  }

  #start(): StartedWorker {
    const { signal } = this.#options;
    const isBusy = new Int32Array(new SharedArrayBuffer(4));
    const data: DirectoryData = { root: this.#directory, isBusy };
    const onMessage = (message: DirectoryAnswer | 'progress'): void =>
      message === 'progress' ? this.#onProgress() : this.#onAnswer(message);
    const { worker, port } = startWorker('workers/directory', { data, onMessage });
    const stop = (): void => {
      this.#watch();
      port.postMessage(null);
    };
    let failure = new Error('the thread of the directory has ended');
    signal.addEventListener('abort', stop);
    const unwatch = watchAtExit(isBusy);
    worker.on('error', (error: Error) => (failure = error));
    worker.on('exit', () => {
      signal.removeEventListener('abort', stop);
      unwatch();
      this.#thread = null;
      for (const { reject } of this.#waiting.splice(0)) reject(failure);
      this.#watch();
    });
    return { worker, port };
  }

  #onProgress(): void {
    this.#watch();
    for (const listener of this.progressListeners) listener();
  }

  #onAnswer(answer: DirectoryAnswer): void {
    const { resolve, reject } = must(this.#waiting.shift(), () => 'An answer without a call');
    if ('failure' in answer) reject(new Error(answer.failure));
    else resolve(answer.result);
    this.#watch();
  }

  /** Starts the time limit of the oldest call. An idle thread does not keep the process alive. */
  #watch(): void {
    this.#overdue.cancel();
    this.#hang = null;
    if (this.#waiting.length === 0 || this.#options.signal.aborted)
      return this.#thread?.worker.unref();
    this.#thread?.worker.ref();
    this.#overdue.set(ANSWER_MS);
  }

  #onOverdue(): void {
    this.#hang = new Error(`the directory has not answered for ${ANSWER_MS / 1000} s`);
    for (const { reject } of this.#waiting) reject(this.#hang);
  }
}
