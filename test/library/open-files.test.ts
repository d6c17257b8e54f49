// Tier: long

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { WatchedProblems } from '../../src/base/pure/problems/list.suite.ts';
import { open } from '../../src/index.ts';
import { until } from '../cluster/nodes.ts';

test('a node without a file descriptor for a database refuses it, but runs on', async (t) => {
  const directory = fs.mkdtempSync(join(tmpdir(), 'quorlite-open-files-'));
  t.after(() => fs.rmSync(directory, { recursive: true }));
  {
    await using first = await open({ directory });
    await first.databases.create('tenant');
    await first.database('tenant').execute('CREATE TABLE t AS SELECT 7 AS x');
  }
  const { openSync } = fs;
  const failing = t.mock.method(fs, 'openSync', (...args: Parameters<typeof openSync>) => {
    if (!/databases\/(?![01]\/)\d+\//.test(String(args[0]))) return openSync(...args);
    throw Object.assign(new Error('too many open files'), { code: 'EMFILE' });
  });
  const problems = new WatchedProblems();
  await using db = await open({ directory, logger: problems.logger });
  const read = (): Promise<unknown> => db.database('tenant').query('SELECT x FROM t');
  await assert.rejects(read(), { code: 'overloaded', message: /too many open files.*ulimit/ });
  await db.execute('CREATE TABLE still_runs (x)');
  failing.mock.restore();
  assert.deepEqual(await read(), [{ x: 7 }]);
  assert.match(problems.of('open-files'), /too many open files/);
  problems.clock.advance(600_000);
  assert.equal(problems.of('open-files'), '');
});

test('VACUUM gives the disk space back while a worker thread is idle', async (t) => {
  const directory = fs.mkdtempSync(join(tmpdir(), 'quorlite-open-files-'));
  t.after(() => fs.rmSync(directory, { recursive: true }));
  {
    await using db = await open({ directory });
    await db.execute('CREATE TABLE t AS SELECT randomblob(4000) AS x FROM generate_series(1, 500)');
  }
  const address = `127.0.0.1:${(await findFreePorts(1))[0]}`;
  await using db = await open({ directory, http: { listen: address } });
  const checkpoint = () => fetch(`http://${address}/snapshot`, { method: 'POST' });
  // The sum moves the query to a worker thread, which then reads the table.
  await db.query('SELECT sum(value) FROM generate_series(1, 3e6) UNION SELECT count(*) FROM t');
  await db.execute('DELETE FROM t');
  await db.execute('VACUUM');
  await checkpoint();
  assert.ok(fs.statSync(join(directory, 'databases/1/main.db')).size < 100_000);
  const isDeletedFile = (descriptor: string): boolean => {
    const stats = fs.statSync(`/dev/fd/${descriptor}`, { throwIfNoEntry: false });
    return stats?.nlink === 0 && stats.size > 2_000_000;
  };
  const isFreed = () => !fs.readdirSync('/dev/fd').some(isDeletedFile) || null;
  await until('the end of the old file', isFreed, 10_000);
});
