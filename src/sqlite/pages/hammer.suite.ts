/**
 * A stress test in which a leader and two followers run on one thread, while other threads read
 * their databases. The workload is random but reproducible, except for thread scheduling.
 */
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';

import { below, Sfc32 } from '../../base/pure/prng.ts';
import type { Connection } from '../wasm/connection.ts';
import { SqliteError } from '../wasm/errors.ts';
import { MemoryFiles } from '../wasm/memory-files.ts';
import { loadModule } from '../wasm/module.ts';
import type { Sqlite } from '../wasm/sqlite.ts';
import type { Statement } from '../wasm/statement.ts';
import { PAGE_BYTES } from './base-file.ts';
import { makeSqlite, prepare, rowOf } from './connect.suite.ts';
import { DetachedWriter } from './detached-writer.ts';
import type { ReaderReport, ReaderTask } from './hammer-reader.suite.ts';
import { PageReader } from './page-reader.ts';
import { DETACHED_SETTINGS, WRITER_SETTINGS } from './settings.ts';
import { TestFile, checkpointSteps } from './test-file.suite.ts';
import { PageVersions } from './versions.ts';

/** Options of the stress test. */
export interface HammerOptions {
  readonly directory: string;
  readonly seed: number;
  readonly memoryBytes: number;
  readonly spillBytesMax: number;
  /** Maximum size of an entry body. Larger changes are split into several entries. */
  readonly bodyBytesMax: number;
  readonly cachePages: number;
  /** Whether a read may fail because its snapshot was discarded to free memory. */
  readonly mayLoseSnapshot: boolean;
  /** For each reader thread, how many times it runs the consistency checks per transaction. */
  readonly checks: readonly number[];
}

/** The results of the stress test. `wrong` lists the failed checks, and must be empty. */
export interface HammerReport {
  readonly transactions: number;
  readonly entries: number;
  readonly dropped: number;
  readonly checkpoints: number;
  readonly comparisons: number;
  readonly spilledBytes: number;
  readonly readers: readonly ReaderReport[];
  readonly wrong: readonly string[];
}

/** An entry of the simulated log. */
interface Entry {
  readonly version: number;
  readonly body: Uint8Array;
  /** Whether this is the last entry of a batch. A large batch is split into several entries. */
  readonly isLast: boolean;
}

const ACCOUNTS = 1000;
const BALANCE = 1000;

const SCHEMA = `
  CREATE TABLE account (id INTEGER PRIMARY KEY, balance INT, pad TEXT);
  WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < ${ACCOUNTS})
    INSERT INTO account SELECT x, ${BALANCE}, '' FROM c;
  CREATE TABLE note (k INT, text TEXT);
  CREATE INDEX note_k ON note (k);
  CREATE TABLE single (a INT UNIQUE, b TEXT);
  INSERT INTO single VALUES (5, 'five');
  CREATE TABLE big (id INTEGER PRIMARY KEY, k INT, v TEXT);
  CREATE INDEX big_k ON big (k);
  WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < 10000)
    INSERT INTO big SELECT x, x * 7919 % 100003, 'value ' || x FROM c;
  CREATE VIRTUAL TABLE words USING fts5(x);
`;

/** A simulated node with a database file and page versions. It checkpoints continuously. */
class TestNode {
  readonly file: TestFile;
  readonly versions: PageVersions;
  checkpoints = 0;
  #saved = 0;
  #steps: Generator<undefined, number> | null = null;

  constructor(name: string, { directory, memoryBytes, spillBytesMax }: HammerOptions) {
    this.file = TestFile.create(join(directory, `${name}.db`));
    const spillPath = join(directory, `${name}.spill`);
    const rest = { committed: 0, spillPath, memoryBytes, spillBytesMax };
    this.versions = new PageVersions({ base: this.file, ...rest });
  }

  /** Starts or continues a checkpoint, writing about `pages` pages to the database file. */
  checkpoint(pages: number): void {
    this.#steps ??= checkpointSteps(this.versions, this.file, this.#saved);
    for (let page = 0; page < pages; page++) {
      const { done, value } = this.#steps.next();
      if (done !== true) continue;
      this.#saved = value;
      this.#steps = null;
      this.checkpoints++;
      return;
    }
  }

  page(number: number): Buffer {
    const bytes = Buffer.alloc(PAGE_BYTES);
    this.versions.readPage(number, this.versions.committed, bytes, 0);
    return bytes;
  }

  close(): void {
    this.versions.close();
    this.file.close();
  }
}

/** The stress test: runs transactions, leader changes and checkpoints, and compares the nodes. */
export class Hammer {
  readonly #options: HammerOptions;
  readonly #random: Sfc32;
  readonly #module = loadModule();
  readonly #leader: TestNode;
  /**
   * The first follower applies each entry when it is committed. The second follower applies each
   * entry as soon as it is appended to the log.
   */
  readonly #followers: readonly [TestNode, TestNode];
  readonly #sqlite: Sqlite;
  #connection: Connection | null = null;
  readonly #statements = new Map<string, Statement>();
  readonly #log: Entry[] = [];
  #version = 0;
  readonly #stop = new SharedArrayBuffer(4);
  readonly #reports: Promise<ReaderReport>[] = [];
  readonly #wrong: string[] = [];
  /** The buffer in which a long transaction keeps the database pages that it has modified. */
  readonly #memory = new SharedArrayBuffer(32 * PAGE_BYTES);
  readonly #counts = { transactions: 0, entries: 0, dropped: 0, comparisons: 0, spilledBytes: 0 };

  constructor(options: HammerOptions) {
    this.#options = options;
    this.#random = new Sfc32(options.seed, 0);
    this.#leader = new TestNode('leader', options);
    this.#followers = [new TestNode('late', options), new TestNode('early', options)];
    const { versions } = this.#leader;
    this.#sqlite = makeSqlite({ open: (heap) => versions.openWriter(heap) }, this.#module);
    this.#open().exec(SCHEMA);
    this.#finish();
    this.#commit(this.#log.length);
    options.checks.forEach((checks, i) =>
      this.#startReader(this.#nodes[i % 3] ?? this.#leader, checks),
    );
  }

  /** Runs a few transactions, plus random events such as commits and checkpoints. */
  turn(): void {
    const random = (bound: number): number => below(this.#random, bound);
    for (let count = 1 + random(8); count > 0; count--) this.#transact(random);
    this.#finish();
    if (random(3) === 0) this.#commit(random(8));
    if (this.#log.length > 60) this.#commit(random(20));
    if (random(40) === 0) this.#loseLeadership(random);
    if (random(60) === 0) this.#transactDetached(random);
    for (const node of this.#nodes) if (random(2) === 0) node.checkpoint(random(30));
    if (random(400) === 0) this.#compare();
    if (random(50) > 0) return;
    const { spilledBytes } = this.#leader.versions.usage;
    this.#counts.spilledBytes = Math.max(this.#counts.spilledBytes, spilledBytes);
  }

  /** Stops the readers. */
  async stop(): Promise<void> {
    Atomics.store(new Int32Array(this.#stop), 0, 1);
    await Promise.allSettled(this.#reports);
  }

  /** Stops the readers, and runs the final checks. */
  async finish(): Promise<HammerReport> {
    await this.stop();
    const readers = await Promise.all(this.#reports);
    this.#compare();
    const check = this.#ask('PRAGMA integrity_check');
    if (check !== 'ok') this.#wrong.push(check);
    this.#connection?.close();
    const wrong = [...this.#wrong, ...readers.flatMap((reader) => reader.wrong)];
    const hashes = new Map<number, number>();
    for (const reader of readers) {
      for (const [version, hash] of reader.hashes) {
        if ((hashes.get(version) ?? hash) !== hash)
          wrong.push(`readers saw different pages at version ${version}`);
        hashes.set(version, hash);
      }
    }
    const checkpoints = this.#nodes.reduce((sum, node) => sum + node.checkpoints, 0);
    for (const node of this.#nodes) node.close();
    return { ...this.#counts, checkpoints, readers, wrong };
  }

  get #nodes(): readonly TestNode[] {
    return [this.#leader, ...this.#followers];
  }

  #startReader({ versions, file }: TestNode, checks: number): void {
    const workerData: ReaderTask = {
      module: this.#module,
      share: versions.share,
      number: versions.readers.addThread(),
      file: file.share,
      stop: this.#stop,
      checks,
      cachePages: this.#reports.length % 2 === 0 ? 10 : 500,
      total: ACCOUNTS * BALANCE,
      mayLoseSnapshot: this.#options.mayLoseSnapshot,
    };
    const { promise, resolve, reject } = Promise.withResolvers<ReaderReport>();
    new Worker(new URL('./hammer-reader.suite.ts', import.meta.url), { workerData })
      .once('message', resolve)
      .once('error', reject);
    this.#reports.push(promise);
  }

  #open(): Connection {
    const connection = this.#sqlite.open('main.db', { readOnly: false });
    connection.exec(`${WRITER_SETTINGS.text} PRAGMA cache_size = ${this.#options.cachePages}`);
    this.#connection = connection;
    return connection;
  }

  #close(): void {
    this.#connection?.close();
    this.#connection = null;
    this.#statements.clear();
  }

  #run(sql: string, ...values: (number | string)[]): void {
    const statement = this.#prepare(sql);
    statement.bind(values.map((value) => (typeof value === 'number' ? BigInt(value) : value)));
    while (statement.step());
    statement.reset();
  }

  #ask(sql: string): string {
    return rowOf(this.#prepare(sql));
  }

  #prepare(sql: string): Statement {
    let statement = this.#statements.get(sql);
    if (statement === undefined) {
      statement = prepare(this.#connection ?? this.#open(), sql);
      this.#statements.set(sql, statement);
    }
    return statement;
  }

  #transact(random: (bound: number) => number): void {
    this.#counts.transactions++;
    const kind = random(100);
    const [from, to, amount] = [1 + random(ACCOUNTS), 1 + random(ACCOUNTS), random(50)];
    if (kind < 70) {
      this.#run('BEGIN');
      this.#run('UPDATE account SET balance = balance - ? WHERE id = ?', amount, from);
      if (kind < 4) {
        this.#run('SAVEPOINT s');
        this.#run('UPDATE account SET balance = balance + 7');
        this.#run('ROLLBACK TO s');
      }
      this.#run('UPDATE account SET balance = balance + ? WHERE id = ?', amount, to);
      this.#run('INSERT INTO note VALUES (?, ?)', random(1e6), 'n'.repeat(random(80)));
      this.#run('COMMIT');
    } else if (kind < 73) {
      this.#run('BEGIN');
      this.#run('UPDATE account SET balance = 0');
      this.#run('DELETE FROM note');
      this.#run('ROLLBACK');
    } else if (kind < 86) this.#fail(random);
    else if (kind < 92)
      this.#run('DELETE FROM note WHERE k BETWEEN ? AND ?', from * 900, from * 920);
    else if (kind < 96) {
      this.#run('UPDATE account SET pad = ? WHERE id = ?', 'p'.repeat(random(600)), from);
    } else if (kind === 96) this.#run('DELETE FROM single WHERE a <> 5 AND a % 3 = ?', random(3));
    else this.#change(random);
  }

  /** Runs an INSERT that sometimes violates a constraint after it has inserted several rows. */
  #fail(random: (bound: number) => number): void {
    try {
      this.#run(
        `WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < 20)
         INSERT INTO single
           SELECT CASE WHEN x = 19 AND ? = 0 THEN 5 ELSE x * 1000 + ? END, 'u' FROM c`,
        random(3),
        random(1e9),
      );
    } catch (error) {
      if (!(error instanceof SqliteError) || error.primary !== 19) throw error;
    }
  }

  /** Runs a randomly chosen operation of a less common kind, such as a bulk update or VACUUM. */
  #change(random: (bound: number) => number): void {
    const [kind, from] = [random(60), random(9000)];
    if (kind < 10)
      this.#run('INSERT INTO words VALUES (?)', `alpha ${random(500)} beta ${random(90)}`);
    else if (kind < 12) this.#run('DELETE FROM words WHERE rowid % 7 = ?', random(7));
    else if (kind < 40) {
      const text = 'w'.repeat(random(90));
      this.#run(
        'UPDATE big SET k = ?, v = ? WHERE id BETWEEN ? AND ?',
        random(1e5),
        text,
        from,
        from + 20,
      );
    } else if (kind < 44) this.#run('UPDATE account SET pad = pad || ?', 'z');
    else if (kind < 48) this.#run(`CREATE TABLE IF NOT EXISTS extra${random(4)} (a, b)`);
    else if (kind < 52) this.#run(`DROP TABLE IF EXISTS extra${random(4)}`);
    else if (kind < 54) this.#run('DELETE FROM big WHERE id BETWEEN ? AND ?', from, from + 2000);
    else if (kind < 58) {
      this.#run(
        `WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < 1000)
         INSERT OR IGNORE INTO big SELECT ? + x, x * 7919 % 100003, 'value ' || x FROM c`,
        from,
      );
    } else {
      for (const statement of this.#statements.values()) statement.finalize();
      this.#statements.clear();
      this.#run('VACUUM');
    }
  }

  #finish(): void {
    const { versions } = this.#leader;
    const parts: Uint8Array[] = [];
    for (;;) {
      const body = versions.finish(this.#options.bodyBytesMax);
      if (body.length === 0) break;
      parts.push(body);
      versions.finished(this.#version + parts.length);
    }
    this.#propose(parts);
  }

  /** Appends one log entry for each element of `parts`, which holds the leader's page changes. */
  #propose(parts: readonly Uint8Array[]): void {
    for (const [i, body] of parts.entries()) {
      const entry = { version: ++this.#version, body, isLast: i === parts.length - 1 };
      this.#log.push(entry);
      this.#followers[1].versions.apply(entry.version, body);
    }
    this.#counts.entries += parts.length;
  }

  /** Runs a long transaction on a separate SQLite instance, as a worker thread would. */
  #transactDetached(random: (bound: number) => number): void {
    this.#close();
    const { versions, file } = this.#leader;
    const pin = versions.pinNewest();
    const number = versions.readers.add();
    const reader = new PageReader(versions.share, number, file);
    reader.begin(pin);
    const spillPath = join(this.#options.directory, 'detached.spill');
    const writer = new DetachedWriter({ reader, spillPath, memory: this.#memory });
    writer.begin();
    const files = new MemoryFiles();
    const sqlite = makeSqlite(
      { open: (heap) => writer.open(heap), openOther: (heap, name) => files.open(name, heap) },
      this.#module,
    );
    const connection = sqlite.open('main.db', { readOnly: false });
    connection.exec(`${DETACHED_SETTINGS.text} PRAGMA cache_size = 20; BEGIN;
      UPDATE account SET balance = balance - id; UPDATE big SET v = v || 'd' WHERE id % 7 = 0;
      SAVEPOINT s; DELETE FROM note; ROLLBACK TO s;
      UPDATE account SET balance = balance + id, pad = 'd${random(1000)}'; COMMIT`);
    const parts = [...writer.bodies(this.#options.bodyBytesMax)];
    connection.close();
    writer.end();
    reader.close();
    versions.readers.remove(number);
    for (const [i, body] of parts.entries()) versions.apply(this.#version + i + 1, body);
    pin.release();
    this.#propose(parts);
  }

  /** Commits the oldest `count` batches of transactions. A batch may span several log entries. */
  #commit(count: number): void {
    const [late, early] = this.#followers;
    for (let left = count; this.#log.length > 0 && left > 0; left--) {
      for (let isLast = false; !isLast;) {
        const entry = this.#log.shift();
        if (entry === undefined) return;
        late.versions.apply(entry.version, entry.body);
        ({ isLast } = entry);
        if (!isLast) continue;
        for (const { versions } of [this.#leader, late, early]) versions.commit(entry.version);
      }
    }
  }

  /** Simulates a leader change, which discards some of the last entries. */
  #loseLeadership(random: (bound: number) => number): void {
    let kept = random(this.#log.length + 1);
    while (kept > 0 && this.#log[kept - 1]?.isLast === false) kept--;
    this.#counts.dropped += this.#log.length - kept;
    this.#log.length = kept;
    this.#version = this.#log.at(-1)?.version ?? this.#leader.versions.committed;
    this.#close();
    this.#leader.versions.dropAfter(this.#version);
    this.#followers[1].versions.dropAfter(this.#version);
    const total = this.#ask('SELECT sum(balance) FROM account');
    if (total !== String(ACCOUNTS * BALANCE))
      this.#wrong.push(`wrong total balance after a leader change: ${total}`);
  }

  #compare(): void {
    this.#finish();
    this.#commit(this.#log.length);
    this.#counts.comparisons++;
    const { pageCount } = this.#leader.versions;
    for (const follower of this.#followers) {
      if (follower.versions.pageCount !== pageCount)
        this.#wrong.push('leader and follower have different page counts');
      for (let page = 1; page <= pageCount; page++) {
        if (this.#leader.page(page).equals(follower.page(page))) continue;
        this.#wrong.push(`page ${page} differs at version ${this.#version}`);
      }
    }
  }
}
