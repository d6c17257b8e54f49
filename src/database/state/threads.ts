import { type ResourceLimits, Worker } from 'node:worker_threads';

import type { Clock, Timer } from '../../base/pure/clock.ts';
import { type ErrorCode, messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Settle } from '../../base/pure/settle.ts';
import type { ThreadSlots } from './thread-slots.ts';

/** How long a job may overrun its time limit before its thread is terminated. */
const GRACE_MS = 1000;

/** A job that has run for this time is treated as long-running. Must not exceed `GRACE_MS`. */
const LONG_MS = 1000;

/** A thread that is idle for this long is stopped, to free its 15 MiB of memory. */
const IDLE_MS = 60_000;

/** A job as sent to a thread, with its remaining time. */
export interface Asked<Message> {
  readonly message: Message;
  readonly timeoutMs: number;
}

/** A thread's response to a job: a result, an error, or a progress report. */
export type Answered<Result> =
  | { readonly result: Result }
  /** A new thread has loaded its code, and begins its first job. */
  | 'started'
  /**
   * The job has finished its main work, so its `workMs` limit no longer applies. It may use the
   * time until its deadline to prepare the result.
   */
  | 'nearly done'
  | { readonly code: ErrorCode; readonly error: string };

/** Options of `Threads`. */
export interface ThreadsOptions<Result, WorkerData> {
  /** The thread limit shared by all databases. */
  readonly slots: ThreadSlots;
  /**
   * Returns whether the thread that produced `result` still holds state, such as an open
   * transaction. If it holds none, it may be stopped when another pool needs a thread.
   */
  readonly keeps: (result: Result) => boolean;
  /** The module that each thread runs. It must reply to each job with an `Answered` message. */
  readonly url: URL;
  /** Returns the `workerData` for each new thread. */
  readonly begin: () => WorkerData;
  /** Called when the thread has ended, for any reason. */
  readonly end: (data: WorkerData) => void;
  readonly countMax: number;
  /** Maximum number of jobs waiting for a thread; more are rejected. */
  readonly waitingMax: number;
  /** Maximum time a job waits for a thread, even if its deadline is later. */
  readonly waitMsMax: number;
  readonly clock: Clock;
  /**
   * What happens when a running job is cancelled. If false, its thread is stopped at once. If true,
   * the job continues until it finishes or has run for `LONG_MS`, because waiting for a short job
   * is cheaper than starting a new thread.
   */
  readonly finishesCancelled: boolean;
  /**
   * If true, jobs never use the thread that the pool reserves for short jobs. If false, a job may
   * start on that thread. If it runs there for too long, it is aborted and later restarted.
   */
  readonly areLong: boolean;
  /** If true, a new thread sends the message `started`, and its first job is timed from then. */
  readonly reportsStart: boolean;
  readonly resourceLimits?: ResourceLimits;
}

/** Ignores the outcome of a cancelled job. */
const CANCELLED: Settle<never> = { resolve: () => {}, reject: () => {} };

/** How long a job may take. */
export interface JobTime {
  /** Total time limit, including the wait for a thread. */
  readonly timeoutMs: number;
  /** Limit on the time that the job runs on a thread. */
  readonly workMs: number;
}

interface Job<Message, Result> {
  readonly message: Message;
  readonly workMs: number;
  /** The time by which the result is needed. */
  readonly deadline: number;
  settle: Settle<Result>;
  isLong: boolean;
}

interface Thread<Message, Result, WorkerData> {
  readonly worker: Worker;
  readonly data: WorkerData;
  job: Job<Message, Result> | null;
  /**
   * While a job runs, this timer enforces its time limits. While the thread is idle, the timer
   * stops the thread after `IDLE_MS`.
   */
  timer: Timer | null;
}

/**
 * A thread pool for work that would block the event loop. Threads start on demand and run one job
 * at a time. If a job does not finish in time, its thread is terminated and replaced.
 *
 * In a pool of several threads, one is reserved for short jobs. A job that runs on that thread for
 * more than `LONG_MS` is aborted. It starts again from the beginning when one of the other threads
 * is free. Jobs must therefore be safe to repeat.
 */
export class Threads<Message, Result, WorkerData> {
  readonly #options: ThreadsOptions<Result, WorkerData>;
  readonly #threads = new Set<Thread<Message, Result, WorkerData>>();
  /** Jobs waiting for a thread, oldest first, with their timeout timers. */
  readonly #waiting = new Map<Job<Message, Result>, Timer>();
  /** Called when a thread slot becomes free. */
  readonly #tryAgain = (): void => {
    this.#next();
  };
  #closed = false;

  constructor(options: ThreadsOptions<Result, WorkerData>) {
    this.#options = options;
  }

  /** The current number of threads in the pool. */
  get count(): number {
    return this.#threads.size;
  }

  /**
   * Runs `message` on a thread. A job must stop by itself within its time limit; otherwise its
   * thread is terminated a second later. Returns a function that cancels the job.
   */
  run(message: Message, { timeoutMs, workMs }: JobTime, settle: Settle<Result>): () => void {
    const { clock, waitingMax, areLong } = this.#options;
    if (this.#closed) {
      settle.reject(new QuorliteError('stopping', 'Cannot run SQL: the node is stopping'));
    } else if (this.#waiting.size >= waitingMax) {
      const text = `Cannot run SQL: ${waitingMax} jobs are waiting for a thread. Try again later`;
      settle.reject(new QuorliteError('overloaded', text));
    } else {
      const deadline = clock.now() + timeoutMs;
      const job = { message, workMs, deadline, settle, isLong: areLong };
      this.#wait(job);
      this.#next();
      return () => {
        this.#giveUp(job);
      };
    }
    return () => {};
  }

  /** Stops all threads. Running and waiting jobs fail with an error. */
  async close(): Promise<void> {
    this.#closed = true;
    for (const [job, timer] of this.#waiting) {
      timer.cancel();
      job.settle.reject(stopping());
    }
    this.#waiting.clear();
    await Promise.all([...this.#threads].map((thread) => this.#end(thread, stopping())));
  }

  #wait(job: Job<Message, Result>): void {
    const { clock, waitMsMax } = this.#options;
    const waitMs = Math.min(waitMsMax, Math.max(0, job.deadline - clock.now()));
    const timer = clock.after(waitMs, () => {
      this.#waiting.delete(job);
      job.settle.reject(new QuorliteError('timeout', 'Cannot run SQL: no thread was free in time'));
    });
    this.#waiting.set(job, timer);
  }

  #giveUp(job: Job<Message, Result>): void {
    const thread = [...this.#threads].find((thread) => thread.job === job);
    const timer = this.#waiting.get(job);
    // The job has already finished.
    if (thread === undefined && timer === undefined) return;
    const error = new QuorliteError('superseded', 'Job cancelled');
    if (thread !== undefined && (job.isLong || !this.#options.finishesCancelled)) {
      void this.#end(thread, error);
      return;
    }
    const { settle } = job;
    timer?.cancel();
    this.#waiting.delete(job);
    job.settle = CANCELLED;
    settle.reject(error);
  }

  /** Whether the pool has capacity for another long job. */
  get #takesLong(): boolean {
    const long = [...this.#threads].filter(({ job }) => job?.isLong === true);
    return long.length < Math.max(1, this.#options.countMax - 1);
  }

  /** Assigns the oldest waiting job to a free thread, starting a new thread if allowed. */
  #next(): void {
    let thread = [...this.#threads].find(({ job }) => job === null);
    if (thread === undefined && this.#threads.size >= this.#options.countMax) return;
    const takesLong = this.#takesLong;
    const waiting = [...this.#waiting].find(([{ isLong }]) => takesLong || !isLong);
    if (waiting === undefined) return;
    const { slots } = this.#options;
    if (thread === undefined && !slots.take(this.#tryAgain)) return;
    const [job, timer] = waiting;
    timer.cancel();
    this.#waiting.delete(job);
    const isNew = thread === undefined;
    try {
      thread ??= this.#start();
    } catch (error) {
      // The operating system could not create a thread.
      slots.free();
      job.settle.reject(QuorliteError.from(error, 'overloaded'));
      return;
    }
    this.#give(thread, job);
    // Starting a thread can be slow on a busy machine, and must not count as the job's running
    // time. Until the thread reports that it has started, enforce only the job's overall deadline.
    if (isNew && this.#options.reportsStart)
      this.#bound(thread, job.deadline - this.#options.clock.now());
  }

  #give(thread: Thread<Message, Result, WorkerData>, job: Job<Message, Result>): void {
    this.#options.slots.markBusy(thread);
    thread.job = job;
    const timeoutMs = this.#time(thread, job);
    thread.worker.postMessage({ message: job.message, timeoutMs } satisfies Asked<Message>);
  }

  /** Starts the job's timer, and returns its time limit. */
  #time(thread: Thread<Message, Result, WorkerData>, job: Job<Message, Result>): number {
    const { clock } = this.#options;
    const timeoutMs = Math.max(0, Math.ceil(Math.min(job.workMs, job.deadline - clock.now())));
    thread.timer?.cancel();
    thread.timer = clock.after(LONG_MS, () => {
      this.#onLong(thread, job, timeoutMs - LONG_MS);
    });
    return timeoutMs;
  }

  /** Called when `job` has run for `LONG_MS`; `timeoutMs` is its remaining time. */
  #onLong(
    thread: Thread<Message, Result, WorkerData>,
    job: Job<Message, Result>,
    timeoutMs: number,
  ): void {
    if (job.settle === CANCELLED) {
      void this.#end(thread, stopping());
      return;
    }
    const goesOn = job.isLong || this.#takesLong;
    job.isLong = true;
    if (goesOn) {
      this.#bound(thread, timeoutMs);
      return;
    }
    thread.job = null;
    this.#wait(job);
    void this.#end(thread, stopping());
  }

  /** Terminates the thread if its job is still running after `timeoutMs` plus `GRACE_MS`. */
  #bound(thread: Thread<Message, Result, WorkerData>, timeoutMs: number): void {
    thread.timer?.cancel();
    thread.timer = this.#options.clock.after(timeoutMs + GRACE_MS, () => {
      const text = 'The statement did not stop in time, and its worker thread was terminated';
      void this.#end(thread, new QuorliteError('timeout', text));
    });
  }

  #start(): Thread<Message, Result, WorkerData> {
    const { url, begin, end, resourceLimits } = this.#options;
    const data = begin();
    let worker: Worker;
    try {
      worker = new Worker(url, { workerData: data, resourceLimits });
    } catch (error) {
      end(data);
      throw error;
    }
    const thread: Thread<Message, Result, WorkerData> = { worker, data, job: null, timer: null };
    worker.on('message', (answered: Answered<Result>) => {
      this.#onAnswer(thread, answered);
    });
    worker.on('error', (cause) => {
      const text = `A worker thread failed: ${messageOf(cause)}`;
      void this.#end(thread, new QuorliteError('disk', text, { cause }));
    });
    worker.on('exit', () => {
      void this.#end(thread, new QuorliteError('disk', 'A worker thread exited without a result'));
    });
    this.#threads.add(thread);
    return thread;
  }

  #onAnswer(thread: Thread<Message, Result, WorkerData>, answered: Answered<Result>): void {
    const { job } = thread;
    // The job was cancelled, and this thread is being stopped.
    if (job === null) return;
    const { clock } = this.#options;
    if (answered === 'started') {
      this.#time(thread, job);
      return;
    }
    if (answered === 'nearly done') {
      this.#bound(thread, job.deadline - clock.now());
      return;
    }
    thread.job = null;
    thread.timer?.cancel();
    const end = (): void => void this.#end(thread, stopping());
    thread.timer = clock.after(IDLE_MS, end);
    const { slots, keeps } = this.#options;
    this.#next();
    if (thread.job === null && !('result' in answered && keeps(answered.result)))
      slots.markIdle(thread, end);
    if ('result' in answered) job.settle.resolve(answered.result);
    else job.settle.reject(new QuorliteError(answered.code, answered.error));
  }

  /** Stops a thread and fails its job with `error`. A replacement can start at once. */
  async #end(thread: Thread<Message, Result, WorkerData>, error: QuorliteError): Promise<void> {
    // The thread was already stopped.
    if (!this.#threads.delete(thread)) return;
    const { job, worker, data, timer } = thread;
    thread.job = null;
    timer?.cancel();
    this.#options.slots.markBusy(thread);
    this.#next();
    job?.settle.reject(error);
    await worker.terminate();
    this.#options.slots.free();
    this.#options.end(data);
  }
}

function stopping(): QuorliteError {
  return new QuorliteError('stopping', 'Cannot finish the request: the node is stopping');
}
