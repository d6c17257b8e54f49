// Tier: long

import assert from 'node:assert/strict';
import { readdir } from 'node:fs/promises';
import { test } from 'node:test';

import { silentLogger } from '../../src/base/pure/logger.ts';
import { roleOf } from '../../src/cli/cluster/members.ts';
import { openSurvivor } from '../../src/cluster/databases/survivor.ts';
import { NO_BOUNDS } from '../../src/database/requests/request.ts';
import { toNode } from '../../src/sdk/remote/administration.ts';
import { nodeDocument } from '../../src/server/rqlite/nodes.ts';
import { TestCluster, until } from './nodes.ts';
import { timeoutAfter } from './refused-join.ts';
import { execute, requireEqual, rows, workOf } from './sql.ts';

const BACKUP = {
  content: { format: 'binary', vacuum: false, compress: false, tables: [] },
  level: 'none',
  timeoutMs: 5000,
} as const;

/** Starts two data nodes (0 and 1) and a voting witness (2). */
async function withWitness(): Promise<TestCluster> {
  const cluster = await TestCluster.start(2);
  const join = [0, 1].map((at) => cluster.peerAddress(at));
  const { database, entered } = await cluster.open(2, { join, role: 'witness' });
  await entered;
  await until('the witness to become a voter', async () => {
    const nodes = await database.nodes(5000);
    return nodes.filter(({ voter }) => voter).length === 3 ? true : null;
  });
  return cluster;
}

test('clients can use a witness, which has no data', async () => {
  await using cluster = await withWitness();
  const witness = cluster.node(2);
  const documents = (await witness.database.nodes(5000)).map(nodeDocument);
  const roles = documents.map((one) => roleOf({ ...toNode(one as never), leader: false }));
  assert.deepEqual(roles.sort(), ['voter', 'voter', 'witness']);
  await execute(witness.database, ['CREATE TABLE t (a)', 'INSERT INTO t VALUES (1)']);
  for (const level of ['none', 'weak', 'linearizable', 'strong'] as const)
    assert.deepEqual(await rows(witness.database, 'SELECT a FROM t', level), [[1]]);
  const second = await witness.databases.create('second', 10_000);
  await execute(await witness.databases.find('second'), ['CREATE TABLE t (a)']);
  const leader = witness.database.leader();
  const refusal = {
    code: 'no-data',
    message: RegExp(`Ask ${leader?.id} .${leader?.clientAddress}`),
  };
  await assert.rejects(witness.database.backup(BACKUP), refusal);
  const changes = [
    witness.databases.fork('second', 'third'),
    witness.databases.rename('second', 'third', 5000),
    witness.databases.drop('second', 5000),
  ];
  await Promise.all(changes.map((change) => assert.rejects(change, refusal)));
  await cluster.node(0).databases.fork('second', 'third');
  await requireEqual(witness.database);
  const { nodes } = await witness.database.verify({ timeoutMs: 5000, full: false });
  assert.deepEqual(nodes.map(({ id }) => id).sort(), ['n1', 'n2']);
  assert.equal(witness.database.status().databaseBytes, 0);
  assert.deepEqual(await readdir(`${cluster.directory(2)}/databases`), ['0']);
  assert.ok(second.id > 1);
});

test('two data nodes and a witness survive the loss of either data node', async () => {
  await using cluster = await withWitness();
  await execute(cluster.node(2).database, ['CREATE TABLE t (a)']);
  let written = 0;
  for (const lost of [0, 1]) {
    await cluster.stop(lost);
    const { database, databases } = cluster.node(1 - lost);
    await execute(database, [['INSERT INTO t VALUES (?)', BigInt(++written)]]);
    assert.equal((await rows(cluster.node(2).database, 'SELECT a FROM t')).length, written);
    if (lost === 0) await databases.fork('main', 'copy');
    await cluster.open(lost);
    await cluster.node(lost).database.caughtUp(20_000);
  }
  await requireEqual(cluster.node(0).database);
  await requireEqual(await cluster.node(1).databases.find('copy'));
});

test('a witness cannot serve requests without a data node', async () => {
  await using cluster = await withWitness();
  await execute(cluster.node(2).database, ['CREATE TABLE t (a)']);
  // Stop the leader last, so that no node is left to elect the witness.
  const leader = await cluster.leader();
  for (const at of [1 - leader, leader]) await cluster.stop(at);
  const { database, databases } = cluster.node(2);
  // A write that is sent on a closing connection would have an unknown outcome.
  await until('the connections to close', () => databases.report()?.connected === 0 || null);
  const work = workOf(['SELECT a FROM t'], { rows: true });
  const read = { ...NO_BOUNDS, work, timeoutMs: 300, forward: true };
  const levels = ['none', 'weak', 'linearizable', 'strong'] as const;
  const requests = [
    execute(database, ['INSERT INTO t VALUES (1)'], { timeoutMs: 300 }),
    ...levels.map((level) => database.query({ ...read, level })),
  ];
  await Promise.all(requests.map((one) => assert.rejects(one, { code: 'no-leader' })));
});

test('a witness cannot change its role or bootstrap a cluster', async (t) => {
  await using cluster = await withWitness();
  await cluster.stop(2);
  const refusal = { code: 'configuration', message: /this node joined as witness/ };
  await assert.rejects(cluster.open(2), refusal);
  await assert.rejects(cluster.open(3, { role: 'witness' }), {
    code: 'configuration',
    message: /Cannot create a cluster as witness/,
  });
  const { database } = await cluster.open(2, { role: 'witness' });
  await database.caughtUp(20_000);
  const another = await cluster.open(3, {
    join: [cluster.peerAddress(0)],
    role: 'witness',
    ...timeoutAfter(t, /at most one witness/),
  });
  assert.match(
    (await another.stopped)?.message ?? '',
    /at most one witness .*\. Remove the witness n3/,
  );
});

test('quorlite recover on a witness restores a database from its complete log', async () => {
  await using cluster = await withWitness();
  await execute(cluster.node(2).database, ['CREATE TABLE t (a)', 'INSERT INTO t VALUES (1)']);
  await cluster.node(2).database.caughtUp(20_000);
  await Promise.all([0, 1, 2].map((at) => cluster.stop(at)));
  const survivor = await openSurvivor(cluster.directory(2), silentLogger);
  assert.ok(survivor.databases.every(({ isUnusable }) => !isUnusable));
  await survivor.makeCluster();
  await survivor.close();
  const { database } = await cluster.open(2);
  assert.deepEqual(await rows(database, 'SELECT a FROM t'), [[1]]);
});
