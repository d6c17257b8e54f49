// Runs statements through one driver. The nodes are in the main thread, which must not block.

import { parentPort, workerData } from 'node:worker_threads';

import Database from '../../../src/sdk/better-sqlite3/index.ts';
import { DatabaseSync } from '../../../src/sdk/node-sqlite/index.ts';
import { answerOf, OPTIONS } from './driver-answer.ts';

let database = null;

function open() {
  if (workerData === 'node:sqlite')
    return new DatabaseSync('main.db', { ...OPTIONS, timeout: 60_000 });
  return new Database('main.db', { timeout: 60_000 });
}

parentPort.on('message', (sql) => {
  if (sql === null) database?.close();
  database = sql === null || database === null ? open() : database;
  parentPort.postMessage(sql === null ? null : answerOf(database, sql));
});
