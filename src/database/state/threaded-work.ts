import type { Clock } from '../../base/pure/clock.ts';
import type { Settle } from '../../base/pure/settle.ts';
import { memoryShare } from '../../base/system/memory.ts';
import { programFile } from '../../base/system/package-files.ts';
import type { SharedMainFile } from '../../sqlite/pages/main-file.ts';
import type { PageVersions, SharedPages } from '../../sqlite/pages/versions.ts';
import { loadModule } from '../../sqlite/wasm/module.ts';
import type { LongBackup, LongRead, LongWork, LongWrite, Written } from './long-work.ts';
import type { ThreadSlots } from './thread-slots.ts';
import { Threads } from './threads.ts';

/**
 * Maximum number of worker threads for reads. At most 64 threads in total can access a database.
 * This limit leaves room for the main thread, other kinds of workers, and workers that are exiting.
 */
const READ_WORKERS_MAX = 40;

/**
 * Maximum number of streamed results and backups at a time. Each occupies a worker thread until its
 * client has read all of it.
 */
const STREAMS_MAX = 8;

/**
 * How long a new stream waits for a free thread before it fails. Without this limit it could wait
 * hours for a running stream to end.
 */
const STREAM_WAIT_MS = 30_000;

/** Time limit of a backup: one day. A backup that takes longer has probably been abandoned. */
const BACKUP_MS = 86_400_000;

/** Maximum number of jobs waiting for a thread. */
const WAITING_MAX = 1024;

/** The startup data of a worker thread. */
export interface WorkerData {
  readonly module: WebAssembly.Module;
  readonly pages: SharedPages;
  readonly main: SharedMainFile;
  /** The number under which this thread is registered as a reader of the shared `pages`. */
  readonly reader: number;
  /** Directory for temporary files. */
  readonly directory: string;
  /** URL of the module with user-defined functions, or null if there is none. */
  readonly functions: string | null;
}

/** Runs the long reads and writes of one database on workers. Writes have a dedicated thread. */
export class ThreadedWork implements LongWork {
  readonly #readers: Threads<LongRead, Uint8Array, WorkerData>;
  readonly #streams: Threads<LongRead | LongBackup, Uint8Array, WorkerData>;
  readonly #writer: Threads<LongWrite, Written, WorkerData>;
  #endWrite: () => void = () => {};

  constructor(options: {
    readonly versions: PageVersions;
    readonly main: SharedMainFile;
    readonly directory: string;
    readonly functions: string | null;
    readonly clock: Clock;
    readonly readWorkers: number;
    readonly slots: ThreadSlots;
  }) {
    const { versions, main, directory, functions, clock, readWorkers, slots } = options;
    const common = {
      url: programFile('workers/sql'),
      clock,
      slots,
      reportsStart: true,
      keeps: () => false,
      waitingMax: WAITING_MAX,
      waitMsMax: Infinity,
      begin: (): WorkerData => ({
        module: loadModule(),
        pages: versions.share,
        main,
        reader: versions.readers.add(),
        directory,
        functions,
      }),
      areLong: false,
      end: ({ reader }: WorkerData): void => {
        versions.readers.remove(reader);
      },
    };
    const countMax = Math.min(readWorkers, READ_WORKERS_MAX);
    this.#readers = new Threads({ ...common, countMax, finishesCancelled: true });
    // Every pool reserves one thread for short jobs. Streams cannot use that thread, so this pool
    // needs one thread more than STREAMS_MAX.
    const streamsMax = Math.min(STREAMS_MAX, Math.floor(memoryShare('threads') / 2));
    const streams = { countMax: streamsMax + 1, waitMsMax: STREAM_WAIT_MS, areLong: true };
    this.#streams = new Threads({ ...common, ...streams, finishesCancelled: false });
    const keeps = ({ transaction, rest }: Written): boolean =>
      transaction === 'open' || rest !== null;
    this.#writer = new Threads({ ...common, countMax: 1, finishesCancelled: false, keeps });
  }

  read(job: LongRead, timeoutMs: number, settle: Settle<Uint8Array>): () => void {
    const { work, from, statementMs } = job;
    const workMs = statementMs * (work.statements.length - (from?.place.text ?? 0));
    const threads = job.channel === null ? this.#readers : this.#streams;
    return threads.run(job, { timeoutMs, workMs }, settle);
  }

  write(job: LongWrite, timeoutMs: number, settle: Settle<Written>): () => void {
    // Cancel the previous write, because only one may run at a time. A write can be left running
    // when this node loses leadership.
    this.#endWrite();
    // A write request blocks all other writes while it runs. Therefore all of its statements
    // together get only the time that is allowed for one statement.
    this.#endWrite = this.#writer.run(job, { timeoutMs, workMs: job.statementMs }, settle);
    return this.#endWrite;
  }

  backup(job: LongBackup, settle: Settle<Uint8Array>): () => void {
    return this.#streams.run(job, { timeoutMs: BACKUP_MS, workMs: BACKUP_MS }, settle);
  }

  async close(): Promise<void> {
    await Promise.all([this.#readers.close(), this.#streams.close(), this.#writer.close()]);
  }
}
