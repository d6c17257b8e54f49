// Tier: long
// Guards data: a survivor has a damaged log.

/** Tests `recover` on a node whose log needs a page that is damaged. */

import assert from 'node:assert/strict';
import { cpSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';

import { silentLogger } from '../../src/base/pure/logger.ts';
import { openSurvivor } from '../../src/cluster/databases/survivor.ts';
import { PAGE_BYTES } from '../../src/sqlite/pages/base-file.ts';
import { TestCluster, until } from './nodes.ts';
import { execute, rows } from './sql.ts';

const MS = 20_000;

test('a database whose log cannot be applied is named, and the others go on', async () => {
  await using cluster = await TestCluster.start(2);
  await write(cluster, 'main', 'CREATE TABLE IF NOT EXISTS t AS SELECT 7 AS x');
  await cluster.node(0).databases.create('shop', MS);
  const group = await write(cluster, 'shop', 'CREATE TABLE IF NOT EXISTS t AS SELECT 1 AS x');
  await cluster.stop(0);
  const files = `${cluster.directory(0)}/databases/${group}`;
  const checkpoint = `${cluster.directory(0)}-checkpoint`;
  cpSync(files, checkpoint, { recursive: true });
  await cluster.open(0);
  await write(cluster, 'shop', 'UPDATE t SET x = 2');
  await cluster.stop(0);
  await cluster.stop(1);
  // As after a crash, the update is only in the log.
  rmSync(files, { recursive: true });
  renameSync(checkpoint, files);
  // A mere examination must not save entries, because they may never commit.
  const state = readFileSync(`${files}/main.state`);
  await (await openSurvivor(cluster.directory(0), silentLogger)).close();
  assert.deepEqual(readFileSync(`${files}/main.state`), state);
  writeFileSync(`${files}/main.db`, readFileSync(`${files}/main.db`).fill(0xff, PAGE_BYTES));

  const survivor = await openSurvivor(cluster.directory(0), silentLogger);
  await survivor.makeCluster();
  await survivor.close();
  const unusable = survivor.databases.filter(({ isUnusable }) => isUnusable);
  assert.deepEqual(
    unusable.map(({ name, damage }) => [name, damage]),
    [['shop', 'a page of the database file is damaged']],
  );
  const { databases } = await cluster.open(0);
  const main = await until('the recovery to end', () => databases.find('main').catch(() => null));
  await databases.drop('shop', MS, true);
  assert.deepEqual(await rows(main, 'SELECT x FROM t'), [[7]]);
});

/** Repeats a statement until the first node has applied it. Returns the database's group. */
function write(cluster: TestCluster, name: string, sql: string): Promise<number> {
  const attempt = async (): Promise<number> => {
    const database = await cluster.node(0).databases.find(name);
    await execute(database, [sql]);
    await database.caughtUp(MS);
    return database.status().group;
  };
  return until(`a write to ${name}`, () => attempt().catch(() => null));
}
