// Tier: long

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { open } from '../../src/index.ts';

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
  await using db = await open({ directory });
  const read = (): Promise<unknown> => db.database('tenant').query('SELECT x FROM t');
  await assert.rejects(read(), { code: 'overloaded', message: /too many open files.*ulimit/ });
  await db.execute('CREATE TABLE still_runs (x)');
  failing.mock.restore();
  assert.deepEqual(await read(), [{ x: 7 }]);
});
