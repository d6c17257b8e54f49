// Tier: long

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import type { Database } from '../../src/database/requests/database.ts';
import { TestCluster, until } from './nodes.ts';
import { execute } from './sql.ts';

const NODES = [0, 1, 2];
const TIMEOUT_MS = 60_000;
const SLEEPY = { sleepAfterMs: 500, transactionLimits: { idleMs: 50, totalMs: 1000 } };

test('a rolling restart keeps the changes of a database that sleeps meanwhile', async () => {
  await using cluster = await TestCluster.start(3, SLEEPY);
  await checkSleepingDatabase(cluster);
});

test('a rolling restart keeps those changes if each node returns by a snapshot', async () => {
  await using cluster = await TestCluster.start(3, { ...SLEEPY, missedBytesMax: 0 });
  await checkSleepingDatabase(cluster);

  await cluster.node(0).databases.drop('shop', TIMEOUT_MS);
  const kept = (): string[] =>
    NODES.flatMap((at) => readdirSync(join(cluster.directory(at), 'moved')));
  await until('the changes to be deleted', () => kept().length === 0 || null, TIMEOUT_MS);
});

test("a rolling restart keeps the changes that the nodes' own option records", async () => {
  await using cluster = await TestCluster.start(3, { keepsChanges: true, trailingBytes: 0 });
  await checkRollingRestart(cluster, 'main', async (at) => {
    await cluster.node(at).database.compact();
  });
});

/**
 * Restarts each node. Meanwhile, the others write a row and `compact` their logs, so it needs a
 * snapshot. Asserts that every node then serves all changes, from each position.
 */
async function checkRollingRestart(
  cluster: TestCluster,
  name: string,
  compact: (at: number) => Promise<void>,
): Promise<void> {
  const on = (at: number): Promise<Database> => {
    const find = async (): Promise<Database> => {
      const database = await cluster.node(at).databases.find(name);
      await database.caughtUp(TIMEOUT_MS);
      return database;
    };
    return until('the node to catch up', () => find().catch(() => null), TIMEOUT_MS);
  };
  const written = [(await execute(await on(0), ['CREATE TABLE t (x)'])).index];
  for (const at of NODES) {
    await on(at);
    await cluster.stop(at);
    written.push((await execute(await on((at + 1) % 3), ['INSERT INTO t VALUES (1)'])).index);
    const others = NODES.filter((other) => other !== at);
    for (const other of others) await on(other);
    for (const other of others) await compact(other);
    await (
      await cluster.open(at)
    ).entered;
    await on(at);
  }
  for (const at of NODES) {
    const database = await on(at);
    for (const [skipped, after] of [0, ...written].entries())
      assert.deepEqual(await entriesAfter(database, after), written.slice(skipped));
  }
}

async function checkSleepingDatabase(cluster: TestCluster): Promise<void> {
  await cluster.node(0).databases.create('shop', TIMEOUT_MS, { changes: true });
  await checkRollingRestart(cluster, 'shop', async (at) => {
    const isAsleep = (): true | null =>
      cluster.node(at).database.status().databasesAwake === 1 || null;
    await until('the database to sleep', isAsleep, TIMEOUT_MS);
  });
}

/** Returns the indexes of the log entries after `after` that have recorded changes. */
async function entriesAfter(database: Database, after: number): Promise<readonly number[]> {
  const { records, through } = await database.changes({ after, timeoutMs: 0 });
  if (records.length === 0) return [];
  return [...records.map(({ index }) => index), ...(await entriesAfter(database, through))];
}
