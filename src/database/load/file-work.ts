import type { Disk } from '../../base/disk/disk.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Settle } from '../../base/pure/settle.ts';
import { programFile } from '../../base/system/package-files.ts';
import type { ScriptOutcome } from '../../sqlite/request/script-part.ts';
import { loadModule } from '../../sqlite/wasm/module.ts';
import type { ThreadSlots } from '../state/thread-slots.ts';
import { Threads } from '../state/threads.ts';
import type { FileJob } from './file-job.ts';

/** The number of files on which a node works at a time, and the number that can wait. */
const RUNNING_MAX = 4;
const WAITING_MAX = 1024;

const JOB_MS = 86_400_000;
const LONG_MS = 1000;

/** Runs the `FileJob`s of a node: on worker threads, or on the main thread in the simulator. */
export interface FileWork {
  /** Starts a job. Returns a function that cancels it, which makes it fail with an error. */
  run(job: FileJob, settle: Settle<ScriptOutcome>): () => void;
  close(): Promise<void>;
}

/** What a `FileWork` needs. */
export interface FileWorkParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly slots: ThreadSlots;
  /** The directory for temporary files. */
  readonly directory: string;
  /** URL of the module with user-defined functions, or null if there is none. */
  readonly functions: string | null;
}

/** The startup data of a worker thread. */
export interface FileWorkerData extends Pick<FileWorkParts, 'directory' | 'functions'> {
  readonly module: WebAssembly.Module;
}

/** Returns a `FileWork` that uses worker threads. */
export function threadedFileWork(parts: FileWorkParts): FileWork {
  let threads = poolOf(parts);
  let [running, isClosed] = [0, false];
  return {
    run: (job, settle) => {
      const beganMs = parts.clock.now();
      const end = (): void => {
        // A thread keeps the memory of a long job, which the node needs to replicate the result.
        if (--running > 0 || isClosed || parts.clock.now() < beganMs + LONG_MS) return;
        void threads.close();
        threads = poolOf(parts);
      };
      const { promise, resolve, reject } = Promise.withResolvers<ScriptOutcome>();
      promise.finally(end).then(
        (outcome) => settle.resolve(outcome),
        (error: unknown) => settle.reject(QuorliteError.from(error, 'disk')),
      );
      running++;
      return threads.run(job, { timeoutMs: JOB_MS, workMs: JOB_MS }, { resolve, reject });
    },
    close: () => {
      isClosed = true;
      return threads.close();
    },
  };
}

function poolOf({
  clock,
  slots,
  directory,
  functions,
}: FileWorkParts): Threads<FileJob, ScriptOutcome, FileWorkerData> {
  return new Threads({
    url: programFile('workers/load'),
    clock,
    slots,
    // A pool keeps one thread for short jobs.
    countMax: RUNNING_MAX + 1,
    areLong: true,
    waitingMax: WAITING_MAX,
    waitMsMax: Infinity,
    finishesCancelled: false,
    reportsStart: false,
    resourceLimits: { maxYoungGenerationSizeMb: 6 },
    keeps: () => false,
    begin: () => ({ module: loadModule(), directory, functions }),
    end: () => {},
  });
}
