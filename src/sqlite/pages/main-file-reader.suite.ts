/** A thread that runs queries during checkpoints; see main-file-reader.test.ts. */
import { parentPort, workerData } from 'node:worker_threads';

import type { VirtualFile } from '../wasm/files.ts';
import { Sqlite } from '../wasm/sqlite.ts';
import { MainFileReader } from './main-file-reader.ts';
import type { SharedMainFile } from './main-file.ts';
import { PageReader } from './page-reader.ts';
import { READER_SETTINGS } from './settings.ts';
import type { SharedPages } from './versions.ts';

/** The startup data of a reader thread. */
export interface ReaderTask {
  readonly module: WebAssembly.Module;
  readonly pages: SharedPages;
  readonly number: number;
  readonly main: SharedMainFile;
  /**
   * Two 32-bit integers. The test sets the first to 1 to stop the threads. Each thread increments
   * the second once, when it has read enough pages or has found a problem.
   */
  readonly stop: SharedArrayBuffer;
}

/** The results of a reader thread. */
export interface ReaderReport {
  readonly transactions: number;
  /** Pages read from `main.db`. */
  readonly fileReads: number;
  readonly problem: string | null;
}

if (parentPort !== null) parentPort.postMessage(read(workerData as ReaderTask));

function read({ module, pages, number, main, stop }: ReaderTask): ReaderReport {
  const base = new MainFileReader(main);
  let fileReads = 0;
  const reader = new PageReader(pages, number, {
    get pageCount() {
      return base.pageCount;
    },
    read: (page, into, at) => {
      fileReads++;
      base.read(page, into, at);
    },
  });
  const sqlite = new Sqlite({
    module,
    heapBytesMax: 2 ** 27,
    clock: Date.now,
    files: {
      open: (name, heap): VirtualFile | null => (name === 'main.db' ? reader.open(heap) : null),
      exists: () => false,
      remove: () => {},
    },
  });
  const connection = sqlite.open('main.db', { readOnly: true });
  connection.exec(`${READER_SETTINGS.text} PRAGMA cache_size = 10`);
  // To make the query fail on inconsistent data, take `abs` of the smallest integer, which
  // overflows. Division by zero would not work, because SQLite returns NULL for it.
  const check = `SELECT CASE WHEN (SELECT sum(balance) FROM account) = 1000000
    AND (SELECT count(*) FROM account INDEXED BY pads WHERE pad >= '') = 1000
    THEN 0 ELSE abs(-9223372036854775808) END`;
  let transactions = 0;
  let hasReported = false;
  let problem: string | null = null;
  while (problem === null && Atomics.load(new Int32Array(stop), 0) === 0) {
    try {
      connection.exec(`BEGIN; ${check}; ${check}; COMMIT`);
      transactions++;
    } catch (error) {
      // A "took too long" error is expected. The test sets a low memory limit, so the snapshot that
      // a slow reader uses may be discarded.
      const { failure } = sqlite;
      if (!/took too long/.test(String(failure))) problem = `${String(error)}, ${String(failure)}`;
      sqlite.forgetFailure();
      if (connection.inTransaction) connection.exec('ROLLBACK');
    }
    if (!hasReported && (problem !== null || (transactions > 0 && fileReads > 1000))) {
      hasReported = true;
      Atomics.add(new Int32Array(stop), 1, 1);
    }
  }
  connection.close();
  base.close();
  return { transactions, fileReads, problem };
}
