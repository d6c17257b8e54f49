// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { THREADED_SQL } from '../../src/database/open.ts';
import { LibraryCluster } from '../library/nodes.ts';

const ENDLESS = 'WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n';

test('a dump gets the thread of a stalled stream, whose reader gets an error', async (t) => {
  t.mock.getter(THREADED_SQL, 'threadsMax', () => 3);
  await using cluster = await LibraryCluster.start(1);
  const db = cluster.node(0);
  await db.execute('CREATE TABLE third (a)');
  const streams = [];
  for (const name of ['a', 'b']) {
    await db.databases.create(name);
    const stream = db.database(name).stream(ENDLESS, [], { timeoutMs: 120_000 });
    await stream.next();
    streams.push(stream);
  }
  const dump = await fetch(`http://${cluster.urls[0]}/db/backup?fmt=sql`);
  assert.match(await dump.text(), /CREATE TABLE third/);
  const ends = await Promise.all(streams.map((stream) => readOn(stream).catch(String)));
  assert.match(ends.sort().join('|'), /^QuorliteError: .*needed its thread.*\|goes on$/);
});

/** Reads more rows than the buffers between the threads hold. */
async function readOn(stream: AsyncIterable<Record<string, unknown>>): Promise<string> {
  for await (const row of stream) if (row['i'] === 200_000) return 'goes on';
  return 'ended silently';
}
