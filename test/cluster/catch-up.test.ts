// Tier: long
// Guards data: a follower lacks writes or its file.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { test } from 'node:test';

import type { Database } from '../../src/database/requests/database.ts';
import { TestCluster, until } from './nodes.ts';
import { execute, requireEqual, rows } from './sql.ts';

const ROWS_PER_WRITE = 100;

/** Inserts `count` rows with ids starting at `from`, in transactions of 100 rows each. */
async function writeRows(database: Database, from: number, count: number): Promise<void> {
  for (let first = from; first < from + count; first += ROWS_PER_WRITE) {
    const statements = Array.from(
      { length: ROWS_PER_WRITE },
      (_, offset) =>
        [
          'INSERT INTO t VALUES(?, ?)',
          BigInt(first + offset),
          randomBytes(20).toString('hex'),
        ] as const,
    );
    const { results } = await execute(database, statements, { transaction: true });
    assert.equal(results.length, ROWS_PER_WRITE);
  }
}

test('catch-up: a follower that missed 100,000 writes receives them from the log', async () => {
  await using cluster = await TestCluster.start(3);
  await execute(cluster.node(0).database, ['CREATE TABLE t (id INTEGER PRIMARY KEY, v TEXT)']);
  await cluster.stop(2);
  await cluster.leader();
  await writeRows(cluster.node(0).database, 0, 100_000);
  await cluster.open(2);
  await until('the follower to catch up', async () => {
    const [row] = await rows(cluster.node(2).database, 'SELECT count(*) FROM t', 'none').catch(
      () => [],
    );
    return row?.[0] === 100_000 ? true : null;
  });
  assert.equal(cluster.node(2).database.status().snapshotIndex, 0);
  await requireEqual(cluster.node(0).database);
});

test('catch-up: a follower whose entries were compacted away gets a snapshot', async () => {
  await using cluster = await TestCluster.start(3, {
    compactBytes: 200_000,
    trailingBytes: 20_000,
    missedBytesMax: 0,
  });
  await execute(cluster.node(0).database, ['CREATE TABLE t (id INTEGER PRIMARY KEY, v TEXT)']);
  await cluster.stop(2);
  await cluster.leader();
  await writeRows(cluster.node(0).database, 0, 20_000);
  const leader = await cluster.leader();
  const isCompacted = (at: number): true | null =>
    cluster.node(at).database.status().snapshotIndex > 2 || null;
  await until('the log to be compacted', () => isCompacted(leader));
  await cluster.open(2);
  await until('the follower to catch up', async () => {
    const [row] = await rows(cluster.node(2).database, 'SELECT count(*) FROM t', 'none').catch(
      () => [],
    );
    return row?.[0] === 20_000 ? true : null;
  });
  await until('a snapshot to be installed', () => isCompacted(2));
  assert.equal(cluster.node(2).databases.report()?.measures.copiesInstalled, 1);
  assert.ok((cluster.node(leader).databases.report()?.measures.compactions ?? 0) > 0);
  await writeRows(cluster.node(2).database, 20_000, 500);
  await requireEqual(cluster.node(0).database);
});

test('catch-up: a follower whose database file is gone is repaired by a snapshot', async () => {
  await using cluster = await TestCluster.start(3, {
    compactBytes: 200_000,
    trailingBytes: 20_000,
  });
  await execute(cluster.node(0).database, ['CREATE TABLE t (id INTEGER PRIMARY KEY, v TEXT)']);
  await writeRows(cluster.node(0).database, 0, 10_000);
  const follower = ((await cluster.leader()) + 1) % 3;
  await cluster.stop(follower);
  await rm(`${cluster.directory(follower)}/databases`, { recursive: true });
  await cluster.open(follower);
  await until('the follower to finish recovery', async () => {
    const { database } = cluster.node(follower);
    if (!database.readiness().store) return null;
    const [row] = await rows(database, 'SELECT count(*) FROM t', 'none').catch(() => []);
    return row?.[0] === 10_000 ? true : null;
  });
  await requireEqual(cluster.node(0).database);
});
