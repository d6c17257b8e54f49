// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { LibraryCluster } from './nodes.ts';

process.env['TZ'] = 'Australia/Adelaide';

const TIMES = `SELECT datetime('2024-01-01 20:00', 'localtime') AS summer,
  datetime('2024-07-01 20:00', 'localtime') AS winter, datetime('2024-07-02 05:30', 'utc') AS back`;

test("'localtime' and 'utc' follow the time zone of the node on every thread", async () => {
  await using cluster = await LibraryCluster.start(1);
  const db = cluster.node(0);
  const expected = {
    summer: '2024-01-02 06:30:00',
    winter: '2024-07-02 05:30:00',
    back: '2024-07-01 20:00:00',
  };
  assert.deepEqual(await db.get(TIMES), expected);
  // SQL of this length always runs on a worker thread.
  const long = `${TIMES} /* ${'-'.repeat(30_000)} */`;
  assert.deepEqual(await db.get(long), expected);
  assert.deepEqual((await db.execute(long)).rows, [expected]);
});
