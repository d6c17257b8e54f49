import { Child } from '../child.ts';
import type { Operation } from '../workloads/workload.ts';

/** The value of `PRAGMA synchronous` for plain SQLite, which always runs in WAL mode. */
export type Durability = 'NORMAL' | 'FULL';

/** A request to the plain SQLite process. */
export type PlainQuestion =
  | { readonly kind: 'open'; readonly file: string; readonly durability: Durability }
  | {
      readonly kind: 'measure';
      readonly durability: Durability;
      readonly operation: Operation;
      readonly measureMs: number;
    }
  | { readonly kind: 'count'; readonly durability: Durability };

/** The result of measuring sequential calls to SQLite. */
export interface PlainResult {
  readonly calls: number;
  readonly elapsedMs: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly cpuMicroseconds: number;
}

/** A response from the plain SQLite process. */
export type PlainAnswer =
  | { readonly kind: 'opened' }
  | { readonly kind: 'measured'; readonly result: PlainResult }
  /** The row counts of the tables `person` and `batch`. */
  | { readonly kind: 'counted'; readonly person: number; readonly batch: number }
  | { readonly kind: 'failed'; readonly message: string };

/** Runs `node:sqlite` in a child process, with one caller and without HTTP or replication. */
export class PlainSqlite implements AsyncDisposable {
  readonly #child = new Child<PlainQuestion, PlainAnswer>(
    'plain SQLite',
    new URL('./sqlite-process.ts', import.meta.url),
  );

  /** Creates a database in `file`. */
  async open(file: string, durability: Durability): Promise<void> {
    await this.#ask({ kind: 'open', file, durability });
  }

  /** Repeats `operation` for `measureMs`, and returns the call count, latencies and CPU time. */
  async measure(
    operation: Operation,
    durability: Durability,
    measureMs: number,
  ): Promise<PlainResult> {
    const answer = await this.#ask({ kind: 'measure', operation, durability, measureMs });
    if (answer.kind !== 'measured')
      throw new Error(`Unexpected response from plain SQLite: ${answer.kind}`);
    return answer.result;
  }

  /** Returns the row counts of the tables `person` and `batch`. */
  async count(durability: Durability): Promise<{ person: number; batch: number }> {
    const answer = await this.#ask({ kind: 'count', durability });
    if (answer.kind !== 'counted')
      throw new Error(`Unexpected response from plain SQLite: ${answer.kind}`);
    return answer;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#child[Symbol.asyncDispose]();
  }

  async #ask(question: PlainQuestion): Promise<PlainAnswer> {
    const answer = await this.#child.ask(question);
    if (answer.kind === 'failed') throw new Error(`Cannot use plain SQLite: ${answer.message}`);
    return answer;
  }
}
