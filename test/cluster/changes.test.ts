// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../src/base/pure/logger.ts';
import { SYSTEM_CLOCK } from '../../src/base/system/system.ts';
import { Sink } from '../../src/cluster/sinks/sink.ts';
import { openTarget } from '../../src/cluster/targets/open-target.ts';
import type { Database } from '../../src/database/requests/database.ts';
import { TestCluster, until } from './nodes.ts';
import { execute } from './sql.ts';

/** Returns the indexes of the log entries after `index` that have recorded changes. */
async function entriesAfter(database: Database, index: number): Promise<readonly number[]> {
  const entries: number[] = [];
  for (let after = index; ;) {
    const { records, through } = await database.changes({ after, timeoutMs: 0 });
    if (records.length === 0) return entries;
    entries.push(...records.map((record) => record.index));
    after = through;
  }
}

test('changes are recorded when enabled, and can be read on every node', async () => {
  await using cluster = await TestCluster.start(1, { trailingBytes: 0 });
  const { database, databases } = cluster.node(0);
  // Start with a write that is slow enough to move to a worker thread. This checks that such a move
  // does not prevent later writes from having their changes recorded.
  const many = 'WITH n(a) AS (SELECT 1 UNION ALL SELECT a + 1 FROM n LIMIT 200000)';
  await execute(database, [`CREATE TABLE t AS ${many} SELECT a FROM n WHERE a < 0`]);
  const off = database.changes({ after: 0, timeoutMs: 0 });
  await assert.rejects(off, { code: 'not-kept', message: /Set "changes" to true/ });
  await databases.configure('main', { changes: true }, 20_000);
  const { index: first } = await execute(database, ['INSERT INTO t VALUES (1)']);
  const waiting = database.changes({ after: first, timeoutMs: 10_000 });
  const { index: last } = await execute(database, ['INSERT INTO t VALUES (2)']);
  assert.deepEqual(
    (await waiting).records.map(({ index }) => index),
    [last],
  );
  // A node that starts from a snapshot has no records of earlier changes, so it fetches them from
  // its peers.
  await database.compact();
  const joined = await cluster.open(cluster.nodes.length, { join: [cluster.peerAddress(0)] });
  await joined.entered;
  await joined.databases.list(20_000);
  await joined.database.caughtUp(20_000);
  await until('the new node to catch up', () =>
    joined.database.status().appliedIndex >= last ? true : null,
  );
  for (const { database: each } of [cluster.node(0), joined])
    assert.deepEqual(await entriesAfter(each, 0), [first, last]);
  assert.deepEqual(await entriesAfter(joined.database, first), [last]);
  const changesAfter = (after: number) => joined.database.changes({ after, timeoutMs: 0 });
  await assert.rejects(changesAfter(first - 3), { code: 'not-kept', message: /any more/ });
  await assert.rejects(changesAfter(last + 1000), { code: 'not-kept', message: /replaced/ });
  // Writes made while recording is disabled leave a gap in the changes.
  await databases.configure('main', { changes: false }, 20_000);
  await execute(database, ['INSERT INTO t VALUES (3)']);
  await databases.configure('main', { changes: true }, 20_000);
  const { index: next } = await execute(database, ['INSERT INTO t VALUES (4)']);
  await assert.rejects(database.changes({ after: last, timeoutMs: 0 }), { code: 'not-kept' });
  assert.deepEqual(await entriesAfter(database, 0), [next]);
});

test('a position is saved only if its sink and its database are still the same', async () => {
  await using cluster = await TestCluster.start(1);
  const node = cluster.node(0);
  const { databases } = node;
  const out = { url: 'file:out' };
  const set = (sink: object | null) => databases.configure('a', { sinks: { out: sink } }, 20_000);
  const create = () => databases.create('a', 20_000, { sinks: { out } });
  const before = await create();
  /**
   * Starts and stops the sink with the outdated settings in `before`, so that it tries to save its
   * position. Returns the sink's settings as they are stored afterwards.
   */
  const save = async (): Promise<unknown> => {
    await (await databases.find('a')).caughtUp(20_000);
    const sink = new Sink(
      {
        clock: SYSTEM_CLOCK,
        open: openTarget,
        directory: cluster.root,
        own: null,
        logger: silentLogger,
      },
      { database: 'a', sink: 'out' },
    );
    const changes = () => Promise.resolve({ records: [], through: 0 });
    sink.deliver(before, { node: node.id, databases, row: () => before, feed: () => changes });
    await sink.stop();
    return (await databases.list(20_000))[0]?.settings.sinks['out'];
  };
  await set(null);
  assert.equal(await save(), undefined);
  for (const other of [{ ...out, position: '1' }, { url: 'file:other' }]) {
    const { settings } = await set(other);
    assert.deepEqual(await save(), { ...other, stamp: settings.sinks['out']?.stamp });
    await set(null);
  }
  await databases.drop('a', 20_000);
  const { id } = await create();
  assert.deepEqual(await save(), out);
  await databases.saveSinkPosition({ ...out, id, name: 'out', from: [''], to: '5' }, 20_000);
  assert.deepEqual(databases.known()[0]?.settings.sinks, { out: { ...out, position: '5' } });
});
