import type { Disk } from '../../src/base/disk/disk.ts';
import { must } from '../../src/base/pure/assert.ts';
import type { Clock } from '../../src/base/pure/clock.ts';
import { QuorliteError } from '../../src/base/pure/errors.ts';
import type { Settle } from '../../src/base/pure/settle.ts';
import { failureOf } from '../../src/database/state/failure.ts';
import type { LongRunner } from '../../src/database/state/long-runner.ts';
import type { LongRead, LongWork, LongWrite, Written } from '../../src/database/state/long-work.ts';
import { RunnerThread } from '../../src/database/state/runner-thread.ts';
import { Orders } from '../../src/database/workers/orders.ts';
import type { Report, ThreadEvents, WorkerThread } from '../../src/database/workers/protocol.ts';
import type { MainFile } from '../../src/sqlite/pages/main-file.ts';
import type { PageVersions } from '../../src/sqlite/pages/versions.ts';
import { loadModule } from '../../src/sqlite/wasm/module.ts';

/** Runs a job after the time that it would take on a thread. */
export type Later = (run: () => void) => void;

/** What a simulated thread uses. */
export interface ThreadParts {
  readonly later: Later;
  readonly clock: Clock;
  readonly disk: Disk;
  readonly random: (into: Uint8Array) => void;
}

/** Returns a thread for the real pool. It runs each job synchronously after a delay. */
export function simulatedThread(parts: ThreadParts, events: ThreadEvents): WorkerThread {
  const { later, clock, disk, random } = parts;
  let isStopped = false;
  const pieces: Uint8Array[] = [];
  const orders = new Orders<MainFile>({
    thread: new RunnerThread({ module: loadModule(), entryBytes: 4096, random, clock }),
    disk,
    openMain: (main) => ({
      get pageCount() {
        return main.pageCount;
      },
      read: (...where) => main.cached.read(...where),
      close: () => {},
    }),
    // A whole backup is the result of its job, because this thread cannot wait for a reader.
    send: (piece) => void pieces.push(Uint8Array.from(piece)),
    report: (report: Report) => {
      const sent = pieces.splice(0);
      const isBackup = report.kind === 'result' && sent.length > 0;
      events.onReport(isBackup ? { kind: 'result', result: Buffer.concat(sent) } : report);
    },
  });
  later(() => events.onReport({ kind: 'started' }));
  return {
    post: (order) => {
      if (order.kind !== 'run') orders.take(order);
      else later(() => void (isStopped || orders.take(order)));
    },
    interrupt: () => {},
    stop: () => {
      isStopped = true;
      return Promise.resolve();
    },
  };
}

/** Simulates the threads of one database by running each job synchronously after a delay. */
export class SimulatedWorkers implements LongWork {
  versions: PageVersions | null = null;
  /** Called just before a read takes its view of the committed state. */
  onRead: () => void = () => {};
  readonly #later: Later;
  readonly #make: (versions: PageVersions) => LongRunner;
  /** The writer has a thread of its own, where an open transaction keeps its view. */
  readonly #runners: { writer?: LongRunner; reader?: LongRunner } = {};
  /** For each job that has not run yet, the function that fails it. */
  readonly #waiting = new Set<(error: QuorliteError) => void>();

  constructor(later: Later, make: (versions: PageVersions) => LongRunner) {
    this.#later = later;
    this.#make = make;
  }

  read(job: LongRead, timeoutMs: number, settle: Settle<Uint8Array>): () => void {
    this.#run(settle, (runner) => {
      this.onRead();
      return runner.read(job, timeoutMs);
    });
    return () => {};
  }

  write(job: LongWrite, timeoutMs: number, settle: Settle<Written>): () => void {
    this.#run(settle, (runner) => runner.write(job, timeoutMs), 'writer');
    return () => {};
  }

  backup(): never {
    throw new Error('Only whole nodes take backups');
  }

  abandonWrite(): void {}

  close(): Promise<void> {
    const text = 'Cannot finish the request: the node is stopping';
    for (const fail of this.#waiting) fail(new QuorliteError('stopping', text));
    this.#waiting.clear();
    return Promise.resolve();
  }

  #run<T>(
    settle: Settle<T>,
    job: (runner: LongRunner) => T,
    thread: 'writer' | 'reader' = 'reader',
  ): void {
    const fail = (error: QuorliteError): void => settle.reject(error);
    this.#waiting.add(fail);
    this.#later(() => {
      if (!this.#waiting.delete(fail)) return;
      let result: T;
      try {
        this.#runners[thread] ??= this.#make(
          must(this.versions, () => 'The page versions are not initialized'),
        );
        result = job(this.#runners[thread]);
      } catch (error) {
        settle.reject(failureOf(error));
        return;
      }
      settle.resolve(result);
    });
  }
}
