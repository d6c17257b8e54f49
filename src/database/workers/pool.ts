/**
 * The worker threads of a node, which all its databases share.
 *
 * - Databases with waiting jobs take turns, and each has limits of its own (`#mayStart`).
 * - Jobs that last never take the last thread, and a database's long reads leave one of its
 *   `readWorkers` free. A read that finds no room when it turns out to be long is interrupted, and
 *   starts again when there is.
 * - Streams give way to databases that find no thread (`fair-share.ts`).
 * - An open transaction keeps its thread, so stopping a stuck job harms no other database.
 * - Beyond `readWorkers` threads, the pool grows only while no thread becomes free.
 */

import { assert } from '../../base/pure/assert.ts';
import type { Clock, Dating, Timer } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Settle } from '../../base/pure/settle.ts';
import { checkMemory, releaseSharedMemory } from '../../base/system/memory-watch.ts';
import { QUIET_RULES } from '../../sqlite/execute/rules.ts';
import { NoThreadError } from '../state/long-work.ts';
import { shareOf, streamToStop, StreamWatch } from './fair-share.ts';
import {
  isLasting,
  type Kind,
  kindOf,
  type PooledDatabase,
  type Queue,
  type Task,
  type Thread,
  type TimedJob,
  useOf,
  waitsForClient,
} from './pool-state.ts';
import type { Report, Result, StartThread, WorkerThread } from './protocol.ts';

/** How long a job may overrun its time limit, or ignore an interrupt, before its thread stops. */
const GRACE_MS = 1000;

/** A job that has run for this time is long. Must not exceed `GRACE_MS`. */
const LONG_MS = 1000;

/** When jobs have waited this long and no thread has become free, another one starts. */
const STALL_MS = 20;

/** A thread that is idle for this long is stopped, to free its 15 MiB of memory. */
const IDLE_MS = 60_000;
/** The same while memory is short. A start costs as much as hundreds of small jobs. */
const SHORT_IDLE_MS = 500;

/** Only a module of SQL functions can hang in a start. A starved node needs a minute for one. */
const START_MS = 300_000;

/** Maximum number of a database's jobs that wait for a thread. */
const WAITING_MAX = 1024;

/** A stream or a backup has its thread until its client has read all, which can take hours. */
export const STREAMS_MAX = 8;

/** The longest time that a stream or a backup waits for a thread. */
export const STREAM_WAIT_MS = 30_000;

/** After a job has waited this long, a stream of another database may have to give way. */
const RECLAIM_MS = 5000;

/** The number of files on which a node works at a time. */
export const FILES_MAX = 4;

/** The number of databases to which a thread keeps connections. */
const OPEN_MAX = 4;

/** With short memory, one thread is for a long job or a transaction, and one for the others. */
const THREADS_MAX = { none: Infinity, short: 2, exhausted: 1 };

/** Options of `WorkerPool`. */
export interface WorkerPoolOptions {
  readonly clock: Clock & Partial<Dating>;
  readonly startThread: StartThread;
  readonly threadsMax: number;
  /** Maximum number of threads that run the reads of one database. */
  readonly readWorkers: number;
  /** Whether the memory for another thread and its job is free. */
  readonly hasRoom: () => boolean;
}

/** Runs jobs on threads that start on demand. When its last queue is closed, it has no threads. */
export class WorkerPool {
  readonly #options: WorkerPoolOptions;
  readonly #queues = new Set<Queue>();
  /** The queues with waiting jobs, in the order of their turns. */
  readonly #turns = new Set<Queue>();
  #threads: Thread[] = [];
  /** The threads that have been told to stop, and may still read their databases. */
  readonly #stopping = new Map<Thread, Promise<void>>();
  #stall: Timer | null = null;
  readonly #streams = new StreamWatch();
  #reclaiming: Timer | null = null;
  #lastId = 0;

  constructor(options: WorkerPoolOptions) {
    this.#options = options;
  }

  /** The current number of threads. */
  get count(): number {
    return this.#threads.length + this.#stopping.size;
  }

  addQueue(database: PooledDatabase | null): Queue {
    const queue = { id: ++this.#lastId, database, waiting: new Set<Task>() };
    this.#queues.add(queue);
    return queue;
  }

  /**
   * Runs a job, which must stop by itself within its time. A write goes to the thread that the
   * previous one has kept. Returns a function that cancels the job.
   */
  run(queue: Queue, { job, timeoutMs, workMs }: TimedJob, settle: Settle<Result>): () => void {
    const waitsSince = this.#options.clock.now();
    const deadline = waitsSince + timeoutMs;
    const kind = kindOf(job);
    const task: Task = { job, workMs, queue, deadline, settle, kind, waitsSince, timer: null };
    const kept = job.kind === 'write' ? this.#writerOf(queue) : undefined;
    if (!this.#queues.has(queue)) settle.reject(stopping());
    else if (kept !== undefined) this.#give(kept, task);
    else if (queue.waiting.size < WAITING_MAX || job.kind === 'write') this.#wait(task);
    else {
      const text = `Cannot run SQL: ${WAITING_MAX} jobs are waiting for a thread. Try again later`;
      settle.reject(new QuorliteError('overloaded', text));
    }
    return () => this.#cancel(task);
  }

  /** Cancels the write of `queue`, and stops the thread that has its open transaction. */
  abandonWrite(queue: Queue): void {
    for (const task of queue.waiting) if (task.kind === 'write') this.#cancel(task);
    const thread = this.#writerOf(queue);
    if (thread !== undefined) this.#stop(thread, cancelled());
  }

  /** Fails the jobs of `queue`. Resolves when no thread can read its database any more. */
  async close(queue: Queue): Promise<void> {
    this.#queues.delete(queue);
    for (const task of queue.waiting) this.#fail(task, stopping());
    for (const thread of this.#threads) {
      if (thread.activity.queue === queue || this.#queues.size === 0)
        this.#stop(thread, stopping());
      else if (thread.open.has(queue)) closeOn(thread, queue);
    }
    for (const [{ activity, open }, stopped] of this.#stopping)
      if (activity.queue === queue || open.has(queue) || this.#queues.size === 0) await stopped;
    releaseSharedMemory();
  }

  #writerOf(queue: Queue): Thread | undefined {
    return this.#threads.find(
      ({ activity }) => activity.queue === queue && useOf(activity) === 'write',
    );
  }

  #wait(task: Task): void {
    const { clock } = this.#options;
    task.queue.waiting.add(task);
    this.#turns.add(task.queue);
    this.#dispatch();
    if (!task.queue.waiting.has(task)) return;
    this.#watchStreams();
    const leftMs = Math.max(0, task.deadline - clock.now());
    const waitMs = task.kind === 'stream' ? Math.min(leftMs, STREAM_WAIT_MS) : leftMs;
    task.timer = clock.after(waitMs, () => {
      const isStarting = this.#threads.some(({ activity }) => activity.kind === 'starting');
      const cause = isStarting ? '. One is still starting, so the processor may be overloaded' : '';
      const text = `Cannot run SQL: no thread was free in time${cause}`;
      this.#fail(task, new NoThreadError('timeout', text));
    });
  }

  #endWait(task: Task): void {
    const { queue } = task;
    task.timer?.cancel();
    queue.waiting.delete(task);
    if (queue.waiting.size === 0) this.#turns.delete(queue);
  }

  #fail(waiting: Task, error: QuorliteError): void {
    this.#endWait(waiting);
    waiting.settle.reject(error);
  }

  #cancel(task: Task): void {
    if (task.queue.waiting.has(task)) this.#fail(task, cancelled());
    const thread = this.#threads.find(
      ({ activity }) => activity.kind === 'running' && activity.task === task,
    );
    if (thread === undefined) return;
    if (task.kind !== 'read' && task.kind !== 'long read') this.#stop(thread, cancelled());
    else {
      this.#interrupt(thread, task.queue);
      task.settle.reject(cancelled());
    }
  }

  /** Gives waiting jobs to idle threads, and lets the pool grow if some are left. */
  #dispatch(): void {
    for (let task = this.#nextTask(); task !== null; task = this.#nextTask()) {
      const { queue } = task;
      // The oldest threads get the work, so that the others become idle for long enough to stop.
      const idle = this.#threads.filter(({ activity }) => activity.kind === 'idle');
      const thread = idle.find(({ open }) => open.has(queue)) ?? idle[0];
      if (thread === undefined) {
        this.#grow(false);
        return;
      }
      this.#endWait(task);
      if (this.#turns.delete(queue)) this.#turns.add(queue);
      this.#give(thread, task);
    }
  }

  /** Databases take turns. A lasting job lets that of a database with fewer threads go first. */
  #nextTask(): Task | null {
    const takesLasting = this.#takesLasting;
    let next: Task | null = null;
    let fewest = Infinity;
    for (const queue of this.#turns) {
      const task = this.#firstOf(queue, takesLasting);
      if (task === null) continue;
      const share = shareOf(queue, this.#threads);
      if (next === null && (share === 0 || mayTakeLast(task.kind))) return task;
      if (share >= fewest || mayTakeLast(task.kind)) continue;
      next = task;
      fewest = share;
    }
    return next;
  }

  /** Returns the oldest job of `queue` that is within the limits of its database. */
  #firstOf(queue: Queue, takesLasting: boolean): Task | null {
    const refused = new Set<Kind>();
    for (const task of queue.waiting) {
      const { kind } = task;
      if (refused.has(kind)) continue;
      if ((takesLasting || mayTakeLast(kind)) && this.#mayStart(queue, kind)) return task;
      refused.add(kind);
    }
    return null;
  }

  #mayStart(queue: Queue, kind: Kind): boolean {
    const { readWorkers, threadsMax } = this.#options;
    switch (kind) {
      case 'write':
        return true;
      case 'read':
        return this.#using(queue, 'read') + this.#using(queue, 'long read') < readWorkers;
      case 'long read':
        return this.#mayStart(queue, 'read') && this.#takesLongRead(queue);
      case 'stream':
        return this.#using(queue, kind) < Math.min(STREAMS_MAX, threadsMax >> 1);
      case 'file':
        return this.#using(queue, kind) < FILES_MAX;
    }
  }

  /** Calls `#reclaim` regularly, while jobs wait and streams run. */
  #watchStreams(): void {
    if (this.#reclaiming !== null || this.#turns.size === 0) return;
    if (!this.#threads.some(({ activity }) => useOf(activity) === 'stream')) return;
    this.#reclaiming = this.#options.clock.after(LONG_MS, () => {
      this.#reclaim();
      this.#reclaiming = null;
      this.#watchStreams();
    });
  }

  /** If the pool is full, stops up to one stream for each database that has waited long. */
  #reclaim(): void {
    const { clock, threadsMax } = this.#options;
    const now = clock.now();
    let streams = this.#streams.look(this.#threads, now);
    const isFull = this.#threads.length >= Math.min(threadsMax, THREADS_MAX[checkMemory()]);
    if (this.#takesLasting && !isFull) return;
    const queues = [...this.#turns];
    queues.sort((a, b) => shareOf(a, this.#threads) - shareOf(b, this.#threads));
    // The jobs are chosen first, because a stopped stream lets its own database start another.
    for (const task of queues.flatMap((queue) => this.#firstOf(queue, true) ?? [])) {
      if (!task.queue.waiting.has(task) || now - task.waitsSince < RECLAIM_MS) continue;
      const thread = streamToStop(task, streams, { threads: this.#threads, threadsMax });
      if (thread === null) continue;
      task.waitsSince = now;
      streams = streams.filter((stream) => stream.thread !== thread);
      const text = 'The download was stopped, because another database needed its thread';
      this.#stop(thread, new QuorliteError('overloaded', `${text}. Read it faster, or run fewer`));
    }
  }

  #takesLongRead(queue: Queue): boolean {
    const longMax = Math.max(1, this.#options.readWorkers - 1);
    return this.#using(queue, 'long read') < longMax;
  }

  get #takesLasting(): boolean {
    const lasting = this.#threads.filter(isLasting);
    return lasting.length < Math.max(1, this.#options.threadsMax - 1);
  }

  #using(queue: Queue, kind: Kind): number {
    return this.#threads.filter(
      ({ activity }) => activity.queue === queue && useOf(activity) === kind,
    ).length;
  }

  #grow(isStalled: boolean): void {
    const { clock, readWorkers, threadsMax } = this.#options;
    if (this.count >= threadsMax) return;
    if (this.#threads.some(({ activity }) => activity.kind === 'starting')) return;
    // A thread takes memory before its job does, so with little memory the jobs take turns.
    const isWanted = isStalled || this.#threads.length < readWorkers;
    const fits = this.#options.hasRoom() || this.#threads.every(waitsForClient);
    if (isWanted && fits && this.count < THREADS_MAX[checkMemory()]) this.#start();
    else
      this.#stall ??= clock.after(STALL_MS, () => {
        this.#stall = null;
        if (this.#nextTask() !== null) this.#grow(true);
      });
  }

  #start(): void {
    let worker: WorkerThread;
    try {
      worker = this.#options.startThread({
        onReport: (report) => this.#onReport(thread, report),
        onFailed: (error) => this.#stop(thread, error),
      });
    } catch (error) {
      this.#onNotStarted(QuorliteError.from(error, 'overloaded'));
      this.#options.clock.defer(() => this.#dispatch());
      return;
    }
    const activity = { kind: 'starting', queue: null } as const;
    const thread: Thread = { worker, open: new Map(), activity, timer: null };
    this.#threads.push(thread);
    this.#after(thread, START_MS, () => {
      this.#stop(thread, new QuorliteError('timeout', 'A worker thread did not start in time'));
    });
  }

  /** Fails the job that the thread was meant for. Otherwise the pool would try without end. */
  #onNotStarted({ code, message, cause }: QuorliteError): void {
    const task = this.#nextTask();
    if (task !== null) this.#fail(task, new NoThreadError(code, message, { cause }));
  }

  #give(thread: Thread, task: Task): void {
    const { queue, job, workMs, deadline } = task;
    assert(thread.activity.kind !== 'running', () => 'A database runs two writes at a time');
    const since = this.#options.clock.now();
    const timeoutMs = Math.max(0, Math.ceil(Math.min(workMs, deadline - since)));
    thread.activity = { kind: 'running', queue, task, since };
    this.#after(thread, LONG_MS, () => this.#onLong(thread, task, timeoutMs - LONG_MS));
    openOn(thread, queue);
    const { correctionMs = 0 } = this.#options.clock;
    const { allowsQuotedStrings, discarded } = queue.database?.rules ?? QUIET_RULES;
    const order = { database: queue.id, job, timeoutMs, correctionMs };
    thread.worker.post({ kind: 'run', ...order, allowsQuotedStrings, discarded });
  }

  #onLong(thread: Thread, task: Task, leftMs: number): void {
    const hasRoom = this.#takesLasting && this.#takesLongRead(task.queue);
    const mustMove = task.kind === 'read' && leftMs > 0 && !hasRoom;
    this.#watchStreams();
    if (task.kind === 'read') task.kind = 'long read';
    if (!mustMove) this.#bound(thread, leftMs);
    else {
      this.#interrupt(thread, task.queue);
      this.#wait(task);
    }
  }

  #interrupt(thread: Thread, queue: Queue): void {
    thread.activity = { kind: 'interrupted', queue };
    thread.worker.interrupt();
    this.#bound(thread, 0);
  }

  /** Stops the thread if its job is still running after `timeoutMs` plus `GRACE_MS`. */
  #bound(thread: Thread, timeoutMs: number): void {
    this.#after(thread, timeoutMs + GRACE_MS, () => {
      const text = 'The statement did not stop in time, and its worker thread was terminated';
      this.#stop(thread, new QuorliteError('timeout', text));
    });
  }

  #after(thread: Thread, delayMs: number, fire: () => void): void {
    thread.timer?.cancel();
    thread.timer = this.#options.clock.after(delayMs, fire);
  }

  #onReport(thread: Thread, report: Report): void {
    const { activity } = thread;
    if (!this.#threads.includes(thread)) return;
    if (report.kind === 'notice') {
      activity.queue?.database?.rules?.notice(report.notice);
      return;
    }
    if (activity.kind !== 'running' || report.kind === 'started') {
      this.#onFree(thread, activity.kind === 'starting');
      return;
    }
    const { task, queue, since } = activity;
    const now = this.#options.clock.now();
    if (report.kind === 'nearly done') {
      this.#bound(thread, task.deadline - now);
      return;
    }
    thread.activity = { kind: 'kept', queue };
    thread.timer?.cancel();
    // A thread keeps the memory of a long load, which the node needs to replicate the result.
    if (task.kind === 'file' && now >= since + LONG_MS) this.#stop(thread, stopping());
    else if (report.kind === 'error' || !keepsThread(report.result)) this.#onFree(thread, false);
    if (report.kind === 'result') task.settle.resolve(report.result);
    else task.settle.reject(new QuorliteError(report.code, report.message));
  }

  #onFree(thread: Thread, isNew: boolean): void {
    const idle = { kind: 'idle', queue: null } as const;
    thread.activity = idle;
    this.#stall?.cancel();
    this.#stall = null;
    this.#dispatch();
    if (thread.activity !== idle) return;
    const idleMs = isNew || checkMemory() === 'none' ? IDLE_MS : SHORT_IDLE_MS;
    if (!isNew && !this.#options.hasRoom()) this.#stop(thread, stopping());
    else this.#after(thread, idleMs, () => this.#stop(thread, stopping()));
  }

  /** Stops a thread, and fails its job with `error`. */
  #stop(thread: Thread, error: QuorliteError): void {
    const { activity, worker, open, timer } = thread;
    if (!this.#threads.includes(thread)) return;
    this.#threads = this.#threads.filter((other) => other !== thread);
    timer?.cancel();
    const stopped = worker.stop().then(() => {
      this.#stopping.delete(thread);
      for (const [{ database }, reader] of open) database?.versions.readers.remove(reader);
      this.#dispatch();
    });
    this.#stopping.set(thread, stopped);
    if (activity.kind === 'running') activity.task.settle.reject(error);
    else if (activity.kind === 'starting') this.#onNotStarted(error);
    this.#dispatch();
  }
}

/** Whether a job of this kind may take the last thread. */
function mayTakeLast(kind: Kind): boolean {
  return kind === 'write' || kind === 'read';
}

/** Whether the next write needs what this one has left in its connection. */
function keepsThread(result: Result): boolean {
  return 'rest' in result && (result.transaction === 'open' || result.rest !== null);
}

/** Makes sure that a thread without a job has the database of `queue` open. */
function openOn(thread: Thread, queue: Queue): void {
  const { open, worker } = thread;
  if (queue.database === null) return;
  const { versions, main, directory } = queue.database;
  const known = open.get(queue);
  const reader = known ?? versions.readers.addThread();
  open.delete(queue);
  open.set(queue, reader);
  if (known !== undefined) return;
  const [oldest] = open.keys();
  if (oldest !== undefined && open.size > OPEN_MAX) closeOn(thread, oldest);
  worker.post({ kind: 'open', database: queue.id, pages: versions.share, main, reader, directory });
}

/** Closes a database on which the thread has neither a job nor a transaction. */
function closeOn({ open, worker }: Thread, queue: Queue): void {
  const reader = open.get(queue);
  assert(reader !== undefined, () => `Database ${queue.id} is not open on the thread`);
  open.delete(queue);
  queue.database?.versions.readers.remove(reader);
  worker.post({ kind: 'close', database: queue.id });
}

function cancelled(): QuorliteError {
  return new QuorliteError('superseded', 'Job cancelled');
}

function stopping(): QuorliteError {
  return new QuorliteError('stopping', 'Cannot finish the request: the node is stopping');
}
