/** An application with a single node inside, from one build of the library. */

import path from 'node:path';
import { pathToFileURL } from 'node:url';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { must } from '../../src/base/pure/assert.ts';
import type * as library from '../../src/index.ts';
import type * as libsql from '../../src/sdk/libsql/index.ts';
import type * as remote from '../../src/sdk/remote/index.ts';
import { type Handles, ROWS } from './rows.ts';

/** Asks for the microseconds of a call. The first question opens the database. */
export interface CallsQuestion {
  /** The built copy of the repository. */
  readonly root: string;
  readonly directory: string;
  readonly items: number;
  readonly row: string;
  readonly measureMs: number;
}

let handles: Handles | null = null;
let lastRow: string | null = null;

process.on('message', (question: CallsQuestion) => {
  void measure(question).then((microseconds) => process.send?.(microseconds));
});

async function measure(question: CallsQuestion): Promise<number> {
  const { row, items, measureMs } = question;
  handles ??= await openHandles(question);
  // Read the whole table before each row, so that all processes have equally warm caches.
  if (row !== lastRow) await handles.db.get('SELECT count(*) FROM item');
  lastRow = row;
  const call = must(ROWS[row], () => `No row ${row}`);
  const startedMs = performance.now();
  let calls = 0;
  for (; performance.now() - startedMs < measureMs; calls++)
    await call(handles, 1 + Math.floor(Math.random() * items));
  return ((performance.now() - startedMs) * 1000) / calls;
}

async function openHandles({ root, directory, items }: CallsQuestion): Promise<Handles> {
  const load = (file: string): Promise<unknown> =>
    import(pathToFileURL(path.join(root, 'dist', file)).href);
  const { open, sql } = (await load('index.js')) as typeof library;
  const { toLibsql } = (await load('sdk/libsql/index.js')) as typeof libsql;
  const { connect } = (await load('sdk/remote/index.js')) as typeof remote;
  const [port] = await findFreePorts(1);
  const listen = `127.0.0.1:${port}`;
  const db = await open({ directory, http: { listen } });
  await db.batch(['CREATE TABLE item (id INTEGER PRIMARY KEY, name)', 'CREATE TABLE log (id)']);
  await db.execute`INSERT INTO item SELECT value, hex(randomblob(50))
    FROM generate_series(1, ${items})`;
  await fetch(`http://${listen}/snapshot`, { method: 'POST' });
  return { db, sql, client: toLibsql(db), remote: connect({ nodes: [`http://${listen}`] }) };
}
