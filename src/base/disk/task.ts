import type { Clock } from '../pure/clock.ts';
import { isError } from '../pure/realms.ts';
import type { Disk, DiskFile, SyncDone } from './disk.ts';
import type { Cancellation } from './hash-file.ts';

/** Starts an asynchronous operation and calls `resume` later, with an error or null. */
export type Wait = (resume: SyncDone) => void;

/**
 * An asynchronous task, written as a generator that yields the operations it waits for. A failed
 * operation throws at its `yield`. After cancellation, only the `finally` blocks run.
 */
export type Task<T> = Generator<Wait, T, undefined>;

/** The result of a task, or its error. */
export type Outcome<T> =
  | { readonly error: null; readonly result: T }
  | { readonly error: Error; readonly result: null };

/** Called once when a task finishes. */
export type Done<T> = (outcome: Outcome<T>) => void;

/** Starts `task` synchronously and calls `done` when it finishes, unless it was cancelled. */
export function runTask<T>(task: Task<T>, cancellation: Cancellation, done: Done<T>): void {
  const advance = (error: Error | null): void => {
    let step: IteratorResult<Wait, T>;
    try {
      if (cancellation.cancelled) {
        task.return(undefined as T);
        return;
      }
      step = error === null ? task.next() : task.throw(error);
    } catch (failure) {
      const error = isError(failure) ? failure : new Error(String(failure));
      done({ error, result: null });
      return;
    }
    if (step.done === true) done({ error: null, result: step.value });
    else step.value(advance);
  };
  advance(null);
}

/** Runs `task` to its end. */
export function finished<T>(task: Task<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    runTask(task, { cancelled: false }, ({ error, result }) =>
      error === null ? resolve(result) : reject(error),
    );
  });
}

/** Yields to the event loop, so that other work can run. */
export function pause(clock: Clock): Wait {
  return (resume) => clock.defer(() => resume(null));
}

/** Waits for a promise. */
export function settled(promise: Promise<unknown>): Wait {
  return (resume) => void promise.then(() => resume(null), resume);
}

/** Waits until what was written to `file` is durable. */
export function synced(file: DiskFile): Wait {
  return (resume) => file.syncSoon(resume);
}

/** Waits until the names in a directory are durable. */
export function directorySynced(disk: Disk, path: string): Wait {
  return (resume) => disk.syncDirectorySoon(path, resume);
}

/** Runs tasks one at a time, in the order of their arrival. */
export class TaskMutex {
  readonly #clock: Clock;
  readonly #waiting: SyncDone[] = [];
  #busy = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `task` once all earlier tasks have ended. */
  *pass<T>(task: () => Task<T>): Task<T> {
    // Between the end of a task and the start of the next, the mutex is free but not available.
    if (this.#busy || this.#waiting.length > 0) yield (resume) => this.#waiting.push(resume);
    this.#busy = true;
    try {
      return yield* task();
    } finally {
      this.#busy = false;
      if (this.#waiting.length > 0) this.#clock.defer(() => this.#resumeNext());
    }
  }

  /** Resumes waiting tasks until one runs. A cancelled one does not take its turn. */
  #resumeNext(): void {
    while (!this.#busy && this.#waiting.length > 0) this.#waiting.shift()?.(null);
  }
}
