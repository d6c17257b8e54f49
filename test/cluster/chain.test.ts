// Tier: long

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';

import type { ChainView } from '../../src/base/pure/chain-policy.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import { SYSTEM_CLOCK } from '../../src/base/system/system.ts';
import { workOf } from '../../src/cluster/catalog/ask.ts';
import { Sinks } from '../../src/cluster/sinks/sinks.ts';
import { openTarget } from '../../src/cluster/targets/open-target.ts';
import type { Database } from '../../src/database/requests/database.ts';
import { NO_BOUNDS, type ReadRequest } from '../../src/database/requests/request.ts';
import { LiveResult } from '../../src/server/changes/live.ts';
import { TestCluster, until } from './nodes.ts';
import { execute, rows } from './sql.ts';

const MS = 20_000;
const COUNT = 'SELECT count(*) FROM t';

let cluster: TestCluster;

const find = (at: number, name: string): Promise<Database> => cluster.node(at).databases.find(name);

/** Waits until every running node sees the chain's members in `order`, such as "n2 n3 n1". */
function ordered(name: string, order: string): Promise<ChainView> {
  return until(`chain ${name} to have the order ${order}`, () => {
    const views = cluster.nodes
      .filter((node) => node !== null)
      .map(({ databases }) => databases.known().find((one) => one.name === name)?.chain);
    return views.every((view) => view?.order.join(' ') === order) ? (views[0] ?? null) : null;
  });
}

/** Creates a chain-replicated database with one row in its table. */
async function create(name: string, order: string, minimum = 0): Promise<Database> {
  const chain = { order: order.split(' '), minimum };
  await cluster.node(0).databases.create(name, MS, { protocol: 'chain', chain });
  await ordered(name, order);
  const database = await find(0, name);
  await execute(database, ['CREATE TABLE t(x)', 'INSERT INTO t VALUES(random())']);
  return database;
}

/** Runs a read and returns the zero-based index of the node that served it. */
async function servedBy(database: Database, more: Partial<ReadRequest> = {}): Promise<number> {
  const request = { ...NO_BOUNDS, work: workOf([[COUNT]], false), timeoutMs: MS, forward: true };
  const reply = await database.query({ ...request, level: 'weak', ...more });
  return Number(reply.servedBy.at(-1));
}

async function assertEqual(database: Database, count: number): Promise<void> {
  const { nodes } = await database.verify({ timeoutMs: MS, full: true });
  assert.deepEqual(
    nodes.map(({ error }) => error),
    Array(count).fill(null),
  );
  assert.equal(new Set(nodes.map(({ hash }) => hash)).size, 1);
}

describe('a database on a chain', () => {
  before(async () => {
    cluster = await TestCluster.start(3, { trailingBytes: 0 });
  });
  after(() => cluster[Symbol.asyncDispose]());

  test('every member accepts writes and serves strong reads from its own data', async () => {
    await create('all', 'n2 n3 n1');
    for (const at of [0, 1, 2]) {
      const database = await find(at, 'all');
      assert.deepEqual(await rows(database, COUNT), [[at + 1]]);
      assert.equal(await servedBy(database), at);
      assert.equal(await servedBy(database, { level: 'none', maxLag: 0 }), at);
      assert.equal(await servedBy(database, { level: 'none', freshnessMs: 1 }), at);
      assert.equal(await servedBy(database, { level: 'strong' }), 1);
      await execute(database, ['INSERT INTO t VALUES(random())']);
      assert.ok((cluster.node(at).databases.report()?.measures.chainReads.clean ?? 0) > 0);
    }
    await assertEqual(await find(0, 'all'), 3);
  });

  test('a node can join as head, middle or tail; a non-member forwards requests', async () => {
    const database = await create('moving', 'n2 n3');
    for (const [round, order] of ['n1 n2 n3', 'n2 n1 n3', 'n2 n3 n1'].entries()) {
      assert.notEqual(await servedBy(database, { level: 'none' }), 0);
      await assert.rejects(
        servedBy(database, { forward: false }),
        /not in the replication chain.*n2, n3/,
      );
      await execute(database, ['INSERT INTO t VALUES(random())']);
      await assertEqual(database, 2);
      // Compact the log, so that the joining node needs a snapshot.
      await (await find(2, 'moving')).compact();
      for (const next of [order, 'n2 n3']) {
        const chain = { order: next.split(' ') };
        await cluster.node(0).databases.configure('moving', { chain }, MS);
        await ordered('moving', next);
        assert.deepEqual(await rows(database, COUNT), [[round + 2]]);
        assert.equal((await servedBy(database)) === 0, next === order);
      }
    }
  });

  test('a non-member waits for the minimum index of a read', async () => {
    const database = await create('ahead', 'n2 n3');
    const { index } = await execute(database, ['DELETE FROM t']);
    const request = { ...NO_BOUNDS, work: workOf([[COUNT]], false), timeoutMs: MS, forward: true };
    const reading = database.query({ ...request, level: 'none', minIndex: index + 5 });
    for (let count = 0; count < 5; count++) await execute(database, ['INSERT INTO t VALUES(1)']);
    assert.ok((await reading).index >= index + 5);
  });

  test('a non-member runs a SELECT as a read, although it has no schema', async () => {
    const database = await create('absent', 'n2 n3');
    const onlyReads = (sql: string): boolean =>
      database.onlyReads(workOf([[sql]], false).statements);
    const reads = [COUNT, ' values (1); '];
    const writes = ['SELECT 1; DELETE FROM t', 'WITH a AS (SELECT 1) DELETE FROM t'];
    assert.deepEqual([...reads, ...writes].filter(onlyReads), reads);
  });

  test('sinks, change streams and live queries continue when the head changes', async (t) => {
    const database = await create('watched', 'n2 n3');
    const tail = await find(2, 'watched');
    const { databases } = cluster.node(0);
    await databases.configure('watched', { sinks: { out: { url: 'file:out' } } }, MS);
    const end = new AbortController();
    const sinks = [0, 1, 2].map((at) => {
      const options = { directory: `${cluster.root}/sink-${at}`, own: null, logger: silentLogger };
      return new Sinks({ ...options, clock: SYSTEM_CLOCK, open: openTarget });
    });
    const running = sinks.map((each, at) => each.run(cluster.node(at), end.signal));
    const sql = 'SELECT x FROM t WHERE x IN (0, 1)';
    const live = new LiveResult(tail, sql, '');
    t.after(async () => {
      live.leave();
      end.abort();
      await Promise.all(running);
    });
    assert.deepEqual((await live.next(MS))?.added, []);
    await assert.rejects(new LiveResult(database, sql, '').next(MS), { code: 'no-data' });
    let { through } = await tail.changes({ after: null, timeoutMs: 0 });
    for (const head of [1, 0]) {
      const order = [`n${head + 1}`, 'n3'];
      await databases.configure('watched', { chain: { order } }, MS);
      await ordered('watched', order.join(' '));
      // The former head keeps running the sink for a moment. Wait until it has stopped, so that the
      // row inserted below is written to the file of the new head.
      await until('only the head to deliver', () =>
        sinks.every(({ status }, at) => (status !== null) === (at === head)) ? true : null,
      );
      const { index } = await execute(database, [`INSERT INTO t VALUES(${head})`]);
      const part = await tail.changes({ after: through, timeoutMs: MS });
      assert.deepEqual(
        part.records.map((record) => record.index),
        [index],
      );
      through = part.through;
      assert.deepEqual((await live.next(MS))?.added, [{ x: BigInt(head) }]);
      await until('the head to deliver the row', async () => {
        const file = `${cluster.root}/sink-${head}/sinks/out`;
        return (await readFile(file, 'utf8').catch(() => '')).includes(`"x":${head}`) || null;
      });
    }
  });

  test('the database can be forked, renamed, dropped and converted', async () => {
    const { databases } = cluster.node(1);
    await create('old', 'n1 n2 n3');
    await databases.fork('old', 'fork');
    await databases.rename('old', 'new', MS);
    await ordered('new', 'n1 n2 n3');
    await databases.configure('new', { protocol: 'raft' }, MS);
    await databases.configure('main', { protocol: 'chain', chain: { order: ['n3', 'n1'] } }, MS);
    await ordered('main', 'n3 n1');
    await execute(databases.main, ['CREATE TABLE t(x)', 'INSERT INTO t VALUES(1)']);
    for (const name of ['fork', 'new', 'main']) {
      assert.deepEqual(await rows(await find(2, name), COUNT), [[1]]);
    }
    await databases.drop('fork', MS);
    await assert.rejects(databases.find('fork'), { code: 'unknown-database' });
  });

  test('unknown nodes, zones and epochs, and versions that do not exist are errors', async () => {
    const database = await create('strict', 'n1 n2');
    const set = (chain: unknown): Promise<unknown> =>
      cluster.node(0).databases.configure('strict', { chain }, MS);
    await assert.rejects(set({ order: ['n9'] }), /no node "n9".*"n1"/);
    await assert.rejects(set({ order: ['n1', 'n1'] }), /unique names/);
    await assert.rejects(set({ zones: ['mars:2'] }), /no zone "mars"/);
    await assert.rejects(set({ restartEpoch: 99 }), /current epoch .*, which is \d+/);
    await assert.rejects(servedBy(database, { minIndex: 999, timeoutMs: 50 }), /not yet 999/);
    await assert.rejects(database.transferLeadership('n2', MS), /reorder the chain/);
  });

  test('a chain below its minimum length rejects writes until the node returns', async () => {
    const database = await create('pair', 'n1 n3');
    await cluster.stop(2);
    await ordered('pair', 'n1');
    await assert.rejects(execute(database, ['DELETE FROM t'], { timeoutMs: 200 }), {
      code: 'unavailable',
    });
    assert.deepEqual(await rows(database, COUNT), [[1]]);
    // The next write has a long timeout. It waits for the stopped node to restart, then succeeds.
    const key = { client: 'test', number: 1, received: 0, since: 0, digest: '' };
    const work = workOf([['DELETE FROM t']], false);
    await Promise.all([
      database.execute({ work, key, timeoutMs: 3 * MS, forward: true }),
      cluster.open(2),
    ]);
    await assertEqual(database, 2);
  });

  test('order, epoch and data survive a restart of all nodes', async () => {
    await create('kept', 'n3 n1 n2');
    const { epoch } = await ordered('kept', 'n3 n1 n2');
    await Promise.all([0, 1, 2].map((at) => cluster.stop(at)));
    await Promise.all([0, 1, 2].map((at) => cluster.open(at)));
    await until(
      'a later epoch',
      async () => (await ordered('kept', 'n3 n1 n2')).epoch > epoch || null,
    );
    assert.deepEqual(await rows(await find(1, 'kept'), COUNT), [[1]]);
  });

  test('a chain that lost its last member waits for an operator to accept the loss', async () => {
    const database = await create('last', 'n3 n1', 1);
    const { databases } = cluster.node(0);
    await databases.configure('last', { chain: { order: ['n3'] } }, MS);
    const { epoch } = await ordered('last', 'n3');
    await execute(database, ['INSERT INTO t VALUES(2)']);
    await cluster.stop(2);
    await databases.configure('last', { chain: { order: ['n2', 'n1'] } }, MS);
    await assert.rejects(servedBy(database, { timeoutMs: 500 }), { code: 'no-data' });
    await databases.configure('last', { chain: { restartEpoch: epoch } }, MS);
    await databases.main.remove('n3', MS);
    await ordered('last', 'n2 n1');
    assert.deepEqual(await rows(await find(1, 'last'), COUNT), [[1]]);
  });
});
