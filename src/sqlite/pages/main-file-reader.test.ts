// Tier: long

import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';

import { NodeDisk } from '../../base/disk/node-disk.ts';
import type { Done } from '../../base/disk/task.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { Connection } from '../wasm/connection.ts';
import type { FileSystem } from '../wasm/files.ts';
import { loadModule } from '../wasm/module.ts';
import { Sqlite } from '../wasm/sqlite.ts';
import type { ReaderReport, ReaderTask } from './main-file-reader.suite.ts';
import { MainFileReader } from './main-file-reader.ts';
import { MainFile } from './main-file.ts';
import { PageCache } from './page-cache.ts';
import { WRITER_SETTINGS } from './settings.ts';
import { factsOf, temporaryDirectory } from './state.suite.ts';
import { PageVersions } from './versions.ts';

/** Number of checkpoints to test. With PAGES_READ_CHECKPOINTS=5000 the test takes minutes. */
const CHECKPOINTS = Number(process.env['PAGES_READ_CHECKPOINTS'] ?? 10);

const SCHEMA = `
  CREATE TABLE account (id INTEGER PRIMARY KEY, balance INT, pad TEXT);
  CREATE INDEX pads ON account (pad);
  WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n WHERE x < 1000)
    INSERT INTO account SELECT x, 1000, printf('%d %.*c', x, 1800, 'a') FROM n`;

const module = loadModule();

const SYSTEM_CLOCK: Clock = {
  now: () => performance.now(),
  calendar: () => Date.now(),
  after: (delayMs, fire) => {
    const timer = setTimeout(fire, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  defer: (run) => void setImmediate(run),
  soon: (run) => process.nextTick(run),
};

function promise<T>(work: (done: Done<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    work(({ error, result }) => (error === null ? resolve(result) : reject(error)));
  });
}

/** A database stored in a directory, with a connection that writes to it. */
class Leader {
  readonly main: MainFile;
  readonly versions: PageVersions;
  readonly #connection: Connection;
  #version: number;

  constructor(main: MainFile, path: string) {
    this.main = main;
    // Half of the database fits, so the threads also take slots from each other.
    main.useCache(new PageCache({ bytes: 2 ** 22, fileBytesMin: 0 }));
    this.#version = main.mark?.index ?? 0;
    this.versions = new PageVersions({
      base: main.cached,
      tail: main.tail,
      committed: this.#version,
      spillPath: `${path}/spill`,
      memoryBytes: 2 ** 20,
      spillBytesMax: 2 ** 30,
    });
    const files: FileSystem = {
      open: (name, heap) => (name === 'main.db' ? this.versions.openWriter(heap) : null),
      exists: () => false,
      remove: () => {},
    };
    const sqlite = new Sqlite({ module, heapBytesMax: 2 ** 27, clock: Date.now, files });
    this.#connection = sqlite.open('main.db', { readOnly: false });
    this.#connection.exec(WRITER_SETTINGS.text);
  }

  static async open(path: string): Promise<Leader> {
    const place = { disk: new NodeDisk(), clock: SYSTEM_CLOCK, path };
    return new Leader(await promise((done) => MainFile.open(place, done)), path);
  }

  write(sql: string): void {
    this.#connection.exec(sql);
    if (this.versions.finish().length === 0) return;
    this.versions.finished(++this.#version);
    this.versions.commit(this.#version);
  }

  async save(): Promise<void> {
    await promise((done) => this.main.checkpoint(this.versions, factsOf(1), done));
  }

  async read(stop: SharedArrayBuffer): Promise<ReaderReport> {
    const number = this.versions.readers.add();
    const shared = { pages: this.versions.share, main: this.main.share };
    const workerData: ReaderTask = { module, number, stop, ...shared };
    const worker = new Worker(new URL('main-file-reader.suite.ts', import.meta.url), {
      workerData,
    });
    const [report]: unknown[] = await once(worker, 'message');
    return report as ReaderReport;
  }

  close(): void {
    this.#connection.close();
    this.versions.close();
    this.main.close();
  }
}

test('MainFileReader shows threads a consistent state during checkpoints', async () => {
  const path = temporaryDirectory();
  const first = await Leader.open(path);
  first.write(SCHEMA);
  await first.save();
  first.close();

  // After reopening, unchanged pages exist only in main.db.
  const leader = await Leader.open(path);
  const stop = new SharedArrayBuffer(8);
  const reports = [leader.read(stop), leader.read(stop)];
  let isOver = false;
  const writing = (async () => {
    for (let at = 0; !isOver; at++) {
      const [from, to] = [1 + ((at * 7919) % 1000), 1 + ((at * 104729) % 1000)];
      leader.write(`BEGIN; UPDATE account SET balance = balance - 1 WHERE id = ${from};
        UPDATE account SET balance = balance + 1 WHERE id = ${to}; COMMIT`);
      await new Promise(setImmediate);
    }
  })();
  try {
    const isEnough = (): boolean => Atomics.load(new Int32Array(stop), 1) === reports.length;
    for (let count = 1; count <= CHECKPOINTS || !isEnough(); count++) {
      // Change enough pages that the checkpoint rewrites all of main.db.
      if (count % 5 === 0)
        leader.write(`UPDATE account SET pad = ${count % 7} || substr(pad, 2) WHERE id <= 600`);
      // Add more pages than the memory takes, so that the threads read them from the file's tail.
      if (count % 5 === 2 && count < 10)
        leader.write(`UPDATE account SET pad = pad || printf('%.*c', 2000, 'b') WHERE id > 600`);
      // Replace more pages than that, so that the WAL moves those that the threads read.
      if (count % 5 === 4)
        leader.write(`UPDATE account SET pad = ${count % 7} || substr(pad, 2) WHERE id <= 250`);
      await leader.save();
    }
  } finally {
    isOver = true;
    await writing;
    Atomics.store(new Int32Array(stop), 0, 1);
    for (const { problem, transactions, fileReads } of await Promise.all(reports)) {
      assert.equal(problem, null);
      assert(transactions > 0 && fileReads > 1000, `${transactions}, ${fileReads}`);
    }
    leader.close();
  }
});

test('MainFileReader does not report damage if the process has too many open files', async (t) => {
  const leader = await Leader.open(temporaryDirectory());
  t.after(() => leader.close());
  leader.write('CREATE TABLE t (a)');
  await leader.save();
  const reader = new MainFileReader(leader.main.share);
  t.mock.method(fs, 'openSync', () => {
    throw Object.assign(new Error('too many open files'), { code: 'EMFILE' });
  });
  assert.throws(() => reader.read(1, new Uint8Array(4096), 0), { code: 'overloaded' });
});
