/** A thread for `hooks.test.ts`: each message makes it run a statement that never ends. */

import { parentPort, workerData } from 'node:worker_threads';

import { openEmpty, select } from './database.suite.ts';
import { SqliteError } from './errors.ts';

/**
 * The thread's startup data. The thread sets `signals[0]` once its statement is running, and the
 * test sets `signals[1]` to interrupt the statement.
 */
export interface EndlessWork {
  readonly module: WebAssembly.Module;
  readonly signals: Int32Array;
}

const ENDLESS =
  'WITH RECURSIVE c (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c) SELECT count(*) FROM c';

const { module, signals } = workerData as EndlessWork;
const connection = openEmpty({ module });
connection.setProgress(1000, () => {
  if (Atomics.exchange(signals, 0, 1) === 0) Atomics.notify(signals, 0);
  return Atomics.load(signals, 1) === 1;
});
parentPort?.on('message', () => {
  try {
    select(connection, ENDLESS);
  } catch (error) {
    signals.fill(0);
    parentPort?.postMessage(error instanceof SqliteError ? error.code : error);
  }
});
