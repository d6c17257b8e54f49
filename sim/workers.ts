import { must } from '../src/base/pure/assert.ts';
import { QuorliteError } from '../src/base/pure/errors.ts';
import type { Settle } from '../src/base/pure/settle.ts';
import { failureOf } from '../src/database/state/failure.ts';
import type { LongRunner } from '../src/database/state/long-runner.ts';
import type {
  LongBackup,
  LongRead,
  LongWork,
  LongWrite,
  Written,
} from '../src/database/state/long-work.ts';
import type { PageVersions } from '../src/sqlite/pages/versions.ts';

/** Runs a job after the time that it would take on a thread. */
export type Later = (run: () => void) => void;

/** Simulates worker threads by running each job synchronously after a delay. */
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

  /** Returns the whole backup as its last piece, because this thread cannot wait for a reader. */
  backup(job: LongBackup, settle: Settle<Uint8Array>): () => void {
    this.#run(settle, (runner) => {
      const pieces: Uint8Array[] = [];
      runner.backup(job, (piece) => void pieces.push(Uint8Array.from(piece)));
      return Buffer.concat(pieces);
    });
    return () => {};
  }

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
