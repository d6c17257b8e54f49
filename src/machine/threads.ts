import { Worker } from 'node:worker_threads';

import type { Clock, Timer } from '../base/clock.ts';
import { type ErrorCode, messageOf, QuorliteError } from '../base/errors.ts';
import type { Settle } from '../base/settle.ts';
import type { ThreadPlaces } from './thread-places.ts';

/** How much longer than allowed a job may take before its thread is ended by force. */
const GRACE_MS = 1000;

/** A job that has run for so long is long. It must be no more than `GRACE_MS`. */
const LONG_MS = 1000;

/** A thread with nothing to do for so long ends: it costs 15 MiB. */
const IDLE_MS = 60_000;

/** A job as a thread gets it, with what is left of its time. */
export interface Asked<Message> {
  readonly message: Message;
  readonly timeoutMs: number;
}

/** What a thread answers to a job: its result, or the error that it ended with. */
export type Answered<Result> =
  | { readonly result: Result }
  /** A new thread has loaded its code, and begins its first job. */
  | 'started'
  /** The limited part is over. What is left may take until the job's deadline. */
  | 'nearly done'
  | { readonly code: ErrorCode; readonly error: string };

/** How threads are made. */
export interface ThreadsOptions<Result, WorkerData> {
  /** Of all databases. */
  readonly places: ThreadPlaces;
  /** Whether a thread keeps something after this result, and must not end for another one. */
  readonly keeps: (result: Result) => boolean;
  /** The module that a thread runs. It answers each `Asked`, in order, with an `Answered`. */
  readonly url: URL;
  /** Called for each thread that starts: what it finds as `workerData`. */
  readonly begin: () => WorkerData;
  /** Called when the thread has ended, however that came. */
  readonly end: (data: WorkerData) => void;
  readonly countMax: number;
  /** Jobs that may wait for a thread; more are refused. */
  readonly waitingMax: number;
  /** How long a job may wait for a thread, when its own time is longer. */
  readonly waitMsMax: number;
  readonly clock: Clock;
  /**
   * A job that was given up may end by itself while it is not long: to end a thread and start
   * another costs more. Otherwise the thread is ended at once.
   */
  readonly letsEnd: boolean;
  /** All jobs are long from the start, and none begins again. */
  readonly areLong: boolean;
  /** A new thread answers `started`; its first job is timed from then on. */
  readonly tellsStart: boolean;
}

/** Nobody waits for the job any more. */
const GIVEN_UP: Settle<never> = { resolve: () => {}, reject: () => {} };

/** How long a job may take. */
export interface JobTime {
  /** Until the result is there, waiting for a thread included. */
  readonly timeoutMs: number;
  /** For the thread alone. */
  readonly workMs: number;
}

interface Job<Message, Result> {
  readonly message: Message;
  readonly workMs: number;
  /** Until when the result is wanted. */
  readonly deadline: number;
  settle: Settle<Result>;
  isLong: boolean;
}

interface Thread<Message, Result, WorkerData> {
  readonly worker: Worker;
  readonly data: WorkerData;
  job: Job<Message, Result> | null;
  /** Acts when the job turns out long or takes too long, or ends the thread without one. */
  timer: Timer | null;
}

/**
 * Threads for work that would hold up the event loop. They start when they are first needed, do one
 * job at a time, and are ended and replaced when a job does not end in time.
 *
 * Where there are several, long jobs never have all of them: one too many begins again, maybe on
 * another thread, when a long one has ended. So a job must be one that can be done twice.
 */
export class Threads<Message, Result, WorkerData> {
  readonly #options: ThreadsOptions<Result, WorkerData>;
  readonly #threads = new Set<Thread<Message, Result, WorkerData>>();
  /** Jobs without a thread, oldest first, and what gives them up. */
  readonly #waiting = new Map<Job<Message, Result>, Timer>();
  /** What tries again when there is room for a thread. */
  readonly #tryAgain = (): void => {
    this.#next();
  };
  #closed = false;

  constructor(options: ThreadsOptions<Result, WorkerData>) {
    this.#options = options;
  }

  /** How many threads there are now. */
  get count(): number {
    return this.#threads.size;
  }

  /**
   * Has a thread do `message`. A job must end by itself in its time; the thread of one that does
   * not is ended by force a second later. Gives what ends the job, wherever it is by then.
   */
  run(message: Message, { timeoutMs, workMs }: JobTime, settle: Settle<Result>): () => void {
    const { clock, waitingMax, areLong } = this.#options;
    if (this.#closed) {
      settle.reject(new QuorliteError('stopping', 'Cannot begin: the node is stopping'));
    } else if (this.#waiting.size >= waitingMax) {
      const text = `Cannot begin: ${waitingMax} others wait for a thread. Try again later`;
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

  /** Ends every thread; jobs under way are answered with an error. */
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
      job.settle.reject(new QuorliteError('timeout', 'Cannot begin: no thread was free in time'));
    });
    this.#waiting.set(job, timer);
  }

  #giveUp(job: Job<Message, Result>): void {
    const thread = [...this.#threads].find((thread) => thread.job === job);
    const timer = this.#waiting.get(job);
    // It is over.
    if (thread === undefined && timer === undefined) return;
    const error = new QuorliteError('superseded', 'It was given up');
    if (thread !== undefined && (job.isLong || !this.#options.letsEnd)) {
      void this.#end(thread, error);
      return;
    }
    const { settle } = job;
    timer?.cancel();
    this.#waiting.delete(job);
    job.settle = GIVEN_UP;
    settle.reject(error);
  }

  /** Whether there may be one more long job. */
  get #takesLong(): boolean {
    const long = [...this.#threads].filter(({ job }) => job?.isLong === true);
    return long.length < Math.max(1, this.#options.countMax - 1);
  }

  /** Gives the job that has waited longest to a free thread, if there is one or can be. */
  #next(): void {
    let thread = [...this.#threads].find(({ job }) => job === null);
    if (thread === undefined && this.#threads.size >= this.#options.countMax) return;
    const takesLong = this.#takesLong;
    const waiting = [...this.#waiting].find(([{ isLong }]) => takesLong || !isLong);
    if (waiting === undefined) return;
    const { places } = this.#options;
    if (thread === undefined && !places.take(this.#tryAgain)) return;
    const [job, timer] = waiting;
    timer.cancel();
    this.#waiting.delete(job);
    const isNew = thread === undefined;
    try {
      thread ??= this.#start();
    } catch (error) {
      // The system has no thread left.
      places.free();
      job.settle.reject(QuorliteError.from(error, 'overloaded'));
      return;
    }
    this.#give(thread, job);
    // On a busy machine the start alone can take longer than a short job may.
    if (isNew && this.#options.tellsStart)
      this.#bound(thread, job.deadline - this.#options.clock.now());
  }

  #give(thread: Thread<Message, Result, WorkerData>, job: Job<Message, Result>): void {
    this.#options.places.works(thread);
    thread.job = job;
    const timeoutMs = this.#time(thread, job);
    thread.worker.postMessage({ message: job.message, timeoutMs } satisfies Asked<Message>);
  }

  /** Times a job from now on; gives how long it may take. */
  #time(thread: Thread<Message, Result, WorkerData>, job: Job<Message, Result>): number {
    const { clock } = this.#options;
    const timeoutMs = Math.max(0, Math.ceil(Math.min(job.workMs, job.deadline - clock.now())));
    thread.timer?.cancel();
    thread.timer = clock.after(LONG_MS, () => {
      this.#onLong(thread, job, timeoutMs - LONG_MS);
    });
    return timeoutMs;
  }

  /** `job` has run for a while, and may go on for `timeoutMs`. */
  #onLong(
    thread: Thread<Message, Result, WorkerData>,
    job: Job<Message, Result>,
    timeoutMs: number,
  ): void {
    if (job.settle === GIVEN_UP) {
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

  /** Ends the thread by force if its job goes on for much longer than this. */
  #bound(thread: Thread<Message, Result, WorkerData>, timeoutMs: number): void {
    thread.timer?.cancel();
    thread.timer = this.#options.clock.after(timeoutMs + GRACE_MS, () => {
      const text = 'The statement did not stop in time, and its thread was ended';
      void this.#end(thread, new QuorliteError('timeout', text));
    });
  }

  #start(): Thread<Message, Result, WorkerData> {
    const { url, begin, end } = this.#options;
    const data = begin();
    let worker: Worker;
    try {
      worker = new Worker(url, { workerData: data });
    } catch (error) {
      end(data);
      throw error;
    }
    const thread: Thread<Message, Result, WorkerData> = { worker, data, job: null, timer: null };
    worker.on('message', (answered: Answered<Result>) => {
      this.#onAnswer(thread, answered);
    });
    worker.on('error', (cause) => {
      const text = `A thread failed: ${messageOf(cause)}`;
      void this.#end(thread, new QuorliteError('disk', text, { cause }));
    });
    worker.on('exit', () => {
      void this.#end(thread, new QuorliteError('disk', 'A thread ended without an answer'));
    });
    this.#threads.add(thread);
    return thread;
  }

  #onAnswer(thread: Thread<Message, Result, WorkerData>, answered: Answered<Result>): void {
    const { job } = thread;
    // It was given up: the answer comes from a thread that is being ended.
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
    const { places, keeps } = this.#options;
    if (!('result' in answered && keeps(answered.result))) places.rests(thread, end);
    this.#next();
    if ('result' in answered) job.settle.resolve(answered.result);
    else job.settle.reject(new QuorliteError(answered.code, answered.error));
  }

  /** Ends a thread, and its job with `error`. Another thread can take its place at once. */
  async #end(thread: Thread<Message, Result, WorkerData>, error: QuorliteError): Promise<void> {
    // When it was ended already, that has been dealt with.
    if (!this.#threads.delete(thread)) return;
    const { job, worker, data, timer } = thread;
    thread.job = null;
    timer?.cancel();
    this.#options.places.works(thread);
    this.#next();
    job?.settle.reject(error);
    await worker.terminate();
    this.#options.places.free();
    this.#options.end(data);
  }
}

function stopping(): QuorliteError {
  return new QuorliteError('stopping', 'Cannot finish: the node is stopping');
}
