import type { Clock } from '../base/clock.ts';
import type { Settle } from '../base/settle.ts';
import { sourceOrBuilt } from '../base/source-or-built.ts';
import { loadModule } from '../engine/module.ts';
import type { SharedMainFile } from '../pages/main-file.ts';
import type { PageVersions, SharedPages } from '../pages/versions.ts';
import type { LongBackup, LongRead, LongWork, LongWrite, Written } from './long-work.ts';
import type { ThreadPlaces } from './thread-places.ts';
import { Threads } from './threads.ts';

/** Page versions have room for 64 readers. Threads that are being ended count, and this one. */
const READ_WORKERS_MAX = 40;

/** Results and backups that go in pieces: each keeps a thread until its reader has all of it. */
const STREAMS_MAX = 8;

/** Others may take hours, and nobody wants to wait for that. */
const STREAM_WAIT_MS = 30_000;

/** A day: what takes so long has lost its state, or its client. */
const BACKUP_MS = 86_400_000;

/** Reads that may wait for a thread. */
const WAITING_MAX = 1024;

/** What a thread is started with. */
export interface WorkerData {
  readonly module: WebAssembly.Module;
  readonly pages: SharedPages;
  readonly main: SharedMainFile;
  /** Its number among the readers of `pages`. */
  readonly reader: number;
  /** For temporary files. */
  readonly directory: string;
  /** URL of the module with functions of the user's own; null: there is none. */
  readonly functions: string | null;
}

const WORKER = new URL(sourceOrBuilt('./worker.ts', import.meta.url), import.meta.url);

/** Long reads and writes of one database on threads. Writes have one of their own. */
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
    readonly places: ThreadPlaces;
  }) {
    const { versions, main, directory, functions, clock, readWorkers, places } = options;
    const common = {
      url: WORKER,
      clock,
      places,
      tellsStart: true,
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
    this.#readers = new Threads({ ...common, countMax, letsEnd: true });
    // Long jobs never have all threads.
    const streams = { countMax: STREAMS_MAX + 1, waitMsMax: STREAM_WAIT_MS, areLong: true };
    this.#streams = new Threads({ ...common, ...streams, letsEnd: false });
    const keeps = ({ transaction }: Written): boolean => transaction === 'open';
    this.#writer = new Threads({ ...common, countMax: 1, letsEnd: false, keeps });
  }

  read(job: LongRead, timeoutMs: number, settle: Settle<Uint8Array>): () => void {
    const { work, from, statementMs } = job;
    const workMs = statementMs * (work.statements.length - (from?.place.text ?? 0));
    const threads = job.channel === null ? this.#readers : this.#streams;
    return threads.run(job, { timeoutMs, workMs }, settle);
  }

  write(job: LongWrite, timeoutMs: number, settle: Settle<Written>): () => void {
    // There is one at a time: the last one is from when this node was the leader before.
    this.#endWrite();
    // All statements together have the time of one: other writes wait for them.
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
