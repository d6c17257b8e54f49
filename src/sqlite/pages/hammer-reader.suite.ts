/**
 * A reader thread of the stress test in `hammer.test.ts`. It checks that each read transaction is
 * consistent while a writer runs.
 */
import { parentPort, workerData } from 'node:worker_threads';

import type { Connection } from '../wasm/connection.ts';
import type { Sqlite } from '../wasm/sqlite.ts';
import type { Statement } from '../wasm/statement.ts';
import { PAGE_BYTES } from './base-file.ts';
import { makeSqlite, prepare, rowOf } from './connect.suite.ts';
import { PageReader } from './page-reader.ts';
import { READER_SETTINGS } from './settings.ts';
import { type SharedTestFile, TestFile } from './test-file.suite.ts';
import type { SharedPages } from './versions.ts';

/** The startup data of a reader thread. */
export interface ReaderTask {
  readonly module: WebAssembly.Module;
  readonly share: SharedPages;
  readonly number: number;
  readonly file: SharedTestFile;
  /** The test sets the first 32-bit word to 1 to stop the thread. */
  readonly stop: SharedArrayBuffer;
  /** How many times each read transaction runs the consistency checks. */
  readonly checks: number;
  readonly cachePages: number;
  /** The expected sum of all account balances. */
  readonly total: number;
  /** Whether a read may fail because its snapshot was discarded to free memory. */
  readonly mayLoseSnapshot: boolean;
}

/** The results of a reader thread. */
export interface ReaderReport {
  readonly transactions: number;
  readonly fileReads: number;
  readonly late: number;
  /** Descriptions of the first failed checks. */
  readonly wrong: readonly string[];
  /** Maps each sampled database version to the hash of its pages. */
  readonly hashes: ReadonlyMap<number, number>;
}

const SUMS = 'SELECT sum(balance), count(*), sum(id * balance) FROM account';
const NOTES =
  'SELECT count(*), (SELECT count(*) FROM note INDEXED BY note_k WHERE k >= 0) FROM note';

/**
 * Readers hash the database only when its version number is a multiple of this value. They thus
 * pick the same versions, and their hashes can be compared.
 */
const HASH_EVERY = 8;

class HammerReader {
  readonly #task: ReaderTask;
  readonly #isStopped: Int32Array;
  readonly #base: TestFile;
  readonly #reader: PageReader;
  readonly #sqlite: Sqlite;
  #connection: Connection | null = null;
  readonly #statements = new Map<string, Statement>();
  #transactions = 0;
  #late = 0;
  #version = 0;
  readonly #wrong: string[] = [];
  readonly #hashes = new Map<number, number>();

  constructor(task: ReaderTask) {
    this.#task = task;
    this.#isStopped = new Int32Array(task.stop);
    this.#base = new TestFile(task.file);
    this.#reader = new PageReader(task.share, task.number, this.#base);
    this.#sqlite = makeSqlite({ open: (heap) => this.#reader.open(heap) }, task.module);
  }

  run(): ReaderReport {
    while (!this.#isOver) {
      try {
        this.#ask('BEGIN');
        for (let checks = 0; checks < this.#task.checks && !this.#isOver; checks++)
          this.#checkTables();
        this.#ask('COMMIT');
        this.#transactions++;
      } catch (error) {
        this.#onError(error);
      }
    }
    this.#connection?.close();
    return {
      transactions: this.#transactions,
      fileReads: this.#base.reads,
      late: this.#late,
      wrong: this.#wrong,
      hashes: this.#hashes,
    };
  }

  get #isOver(): boolean {
    return Atomics.load(this.#isStopped, 0) === 1;
  }

  /** Checks that all tables are consistent, and do not change during the transaction. */
  #checkTables(): void {
    const before = this.#ask(SUMS);
    const { version } = this.#reader;
    this.#expect(version >= this.#version, () => `was read after newer version ${this.#version}`);
    this.#version = version;
    this.#expect(
      before.startsWith(`${this.#task.total} 1000 `),
      () => `wrong account totals: ${before}`,
    );
    const [table, index] = this.#ask(NOTES).split(' ');
    this.#expect(table === index, () => `the table has ${table} notes, but its index ${index}`);
    const isHashed = version % HASH_EVERY === 0;
    const hash = isHashed ? hashPages(this.#reader) : 0;
    if (this.#transactions % 40 === 0) this.#checkIntegrity();
    const after = this.#ask(SUMS);
    this.#expect(after === before, () => `account totals changed from ${before} to ${after}`);
    if (!isHashed) return;
    this.#expect(hashPages(this.#reader) === hash, () => 'pages changed during a transaction');
    this.#expect(
      (this.#hashes.get(version) ?? hash) === hash,
      () => 'pages differ from an earlier read of the same version',
    );
    this.#hashes.set(version, hash);
  }

  #checkIntegrity(): void {
    // FTS5 caches parts of its full-text index, and integrity_check reports an outdated cache as
    // corruption. Running a search first refreshes the cache.
    this.#ask(`SELECT count(*) FROM words WHERE words MATCH 'alpha'`);
    const result = this.#ask('PRAGMA integrity_check');
    // If a page read throws, integrity_check only reports corruption. Rethrow the original error.
    if (this.#sqlite.failure !== null) throw this.#sqlite.failure;
    this.#expect(result === 'ok', () => result);
  }

  #ask(sql: string): string {
    this.#connection ??= this.#open();
    let statement = this.#statements.get(sql);
    if (statement === undefined) {
      statement = prepare(this.#connection, sql);
      this.#statements.set(sql, statement);
    }
    return rowOf(statement);
  }

  #open(): Connection {
    const connection = this.#sqlite.open('main.db', { readOnly: true });
    connection.exec(`${READER_SETTINGS.text} PRAGMA cache_size = ${this.#task.cachePages}`);
    return connection;
  }

  #onError(error: unknown): void {
    const cause = this.#sqlite.failure ?? error;
    this.#sqlite.forgetFailure();
    if (this.#task.mayLoseSnapshot && String(cause).includes('The read took too long'))
      this.#late++;
    else this.#expect(false, () => `${String(error)}, ${String(cause)}`);
    if (this.#connection?.inTransaction === true) this.#ask('ROLLBACK');
  }

  #expect(condition: boolean, what: () => string): void {
    if (condition || this.#wrong.length >= 5) return;
    this.#wrong.push(`version ${this.#reader.version}: ${what()}`);
  }
}

/** Computes an FNV-1a hash over every third 32-bit word of every page. */
function hashPages(reader: PageReader): number {
  const page = new Int32Array(PAGE_BYTES / 4);
  const bytes = new Uint8Array(page.buffer);
  let hash = 0;
  for (let number = 1; number <= reader.pageCount; number++) {
    reader.read((number - 1) * PAGE_BYTES, PAGE_BYTES, bytes, 0);
    for (let i = 0; i < page.length; i += 3) hash = Math.imul(hash ^ (page[i] ?? 0), 16777619);
  }
  return hash;
}

if (parentPort !== null) parentPort.postMessage(new HammerReader(workerData as ReaderTask).run());
