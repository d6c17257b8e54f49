// Tier: long

/** Tests interactive transactions, which any node accepts and the leader executes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { WaitingCaller } from '../../src/base/pure/caller.ts';
import type { Database } from '../../src/database/requests/database.ts';
import { NO_BOUNDS, type WriteRequest } from '../../src/database/requests/request.ts';
import { TestCluster } from './nodes.ts';
import { execute, requireEqual, rows, workOf } from './sql.ts';

const COUNT = 'SELECT count(*) FROM t';
const ENDLESS =
  'WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n) SELECT max(x) FROM n';

/** A client with one transaction at a time. */
class Session {
  readonly #database: Database;
  readonly caller: WaitingCaller = new WaitingCaller();
  name: string | null = null;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Runs statements and returns their results as text. */
  async run(...texts: readonly string[]): Promise<string> {
    const request: WriteRequest = {
      work: workOf(texts, { rows: true }),
      timeoutMs: 30_000,
      forward: true,
      mayStayOpen: true,
      caller: this.caller,
      ...(this.name === null ? {} : { transaction: this.name }),
    };
    const { body, transaction } = await this.#database.execute(request);
    this.name = transaction;
    return Buffer.from(body).toString();
  }
}

async function started(
  limits = { idleMs: 60_000, totalMs: 120_000 },
): Promise<{ cluster: TestCluster; leader: Database; followers: readonly Database[] }> {
  const cluster = await TestCluster.start(3, { transactionLimits: limits });
  const at = await cluster.leader();
  const leader = cluster.node(at).database;
  await execute(leader, ['CREATE TABLE t (a INTEGER PRIMARY KEY, b)']);
  const followers = [0, 1, 2].filter((one) => one !== at).map((one) => cluster.node(one).database);
  return { cluster, leader, followers };
}

test('a transaction sees its own changes, others see them after COMMIT', async () => {
  const { cluster, leader, followers } = await started();
  await using _ = cluster;
  for (const database of [leader, ...followers]) {
    const session = new Session(database);
    const [[before] = []] = await rows(leader, COUNT);
    await session.run('BEGIN', 'INSERT INTO t (b) VALUES (1)');
    assert.match(await session.run(COUNT), new RegExp(`\\[\\[${Number(before) + 1}\\]\\]`));
    assert.deepEqual(await rows(leader, COUNT), [[before]]);
    await session.run('SAVEPOINT s', 'DELETE FROM t', 'ROLLBACK TO s');
    await session.run('COMMIT');
    assert.equal(session.name, null);
    assert.deepEqual(await rows(leader, COUNT), [[Number(before) + 1]]);
  }
  await requireEqual(leader);
});

test('writers wait for an open transaction instead of getting a lock error', async () => {
  const { cluster, leader, followers } = await started();
  await using _ = cluster;
  const sessions = [leader, ...followers, leader, leader].map((database) => new Session(database));
  await execute(leader, ['INSERT INTO t VALUES (1, 0)']);
  await Promise.all(
    sessions.map(async (session) => {
      for (let round = 0; round < 10; round++) {
        const said = await session.run('BEGIN IMMEDIATE', 'SELECT b FROM t WHERE a = 1');
        const [, value] = /\[\[(\d+)\]\]/.exec(said) ?? assert.fail(said);
        await session.run(`UPDATE t SET b = ${Number(value) + 1} WHERE a = 1`, 'COMMIT');
      }
    }),
  );
  assert.deepEqual(await rows(leader, 'SELECT b FROM t'), [[50]]);
});

for (const [limit, limits, message] of [
  ['idle', { idleMs: 900, totalMs: 120_000 }, /rolled back after 900 ms without a request/],
  ['total', { idleMs: 60_000, totalMs: 900 }, /reached its limit of 900 ms/],
] as const) {
  test(`an abandoned transaction blocks writers until it reaches its ${limit} limit`, async () => {
    const { cluster, leader, followers } = await started(limits);
    await using _ = cluster;
    const session = new Session(followers[0] ?? leader);
    await session.run('BEGIN', 'INSERT INTO t (b) VALUES (1)');
    await execute(leader, ['INSERT INTO t (b) VALUES (2)']);
    await assert.rejects(session.run('COMMIT'), { code: 'transaction-ended', message });
    assert.deepEqual(await rows(leader, 'SELECT b FROM t'), [[2]]);
  });
}

test('a transaction handle is valid for one request, and a forged one is rejected', async () => {
  const { cluster, leader, followers } = await started();
  await using _ = cluster;
  const session = new Session(leader);
  await session.run('BEGIN');
  const { name } = session;
  await session.run('INSERT INTO t (b) VALUES (1)');
  const twice = new Session(followers[0] ?? leader);
  for (const [tried, message] of [
    [name, /token was already used/],
    [`${name}x`, /cannot be reached/],
    [name?.replace('.1@', '.9@') ?? null, /token was already used/],
    [`wA.1@${name?.split('@')[1]}`, /unknown to this node/],
    ['', /unknown to this node/],
    ['wA.1', /unknown to this node/],
  ] as const) {
    twice.name = tried;
    await assert.rejects(twice.run('COMMIT'), { code: 'transaction-ended', message });
  }
  await session.run('COMMIT');
  assert.match(await session.run('COMMIT'), /no transaction is active/);
  assert.deepEqual(await rows(leader, COUNT), [[1]]);
});

test('a client that lost a reply can end its transaction with an older handle', async () => {
  const { cluster, leader, followers } = await started();
  await using _ = cluster;
  for (const database of [leader, ...followers]) {
    const session = new Session(database);
    await session.run('BEGIN');
    const { name } = session;
    await session.run('INSERT INTO t (b) VALUES (1)');
    database.abandon(name ?? '');
    // This write proves that `abandon` ended the transaction. An open transaction would block the
    // write until the write timed out.
    await execute(leader, ['INSERT INTO t (b) VALUES (2)']);
    await assert.rejects(session.run('COMMIT'), { message: /client abandoned the transaction/ });
  }
  assert.deepEqual(await rows(leader, 'SELECT DISTINCT b FROM t'), [[2]]);
});

for (const [what, texts] of [
  ['first', ['BEGIN IMMEDIATE', ENDLESS]],
  ['second', [ENDLESS]],
] as const) {
  test(`the ${what} request of a transaction is cancelled on disconnect`, async () => {
    const { cluster, leader, followers } = await started();
    await using _ = cluster;
    for (const database of [leader, ...followers]) {
      const session = new Session(database);
      await session.run('INSERT INTO t (b) VALUES (0)');
      if (what === 'second') await session.run('BEGIN IMMEDIATE', 'DELETE FROM t');
      const running = session.run(...texts);
      // Give the request above time to start on the leader, by waiting for a query sent after it.
      await rows(database, 'SELECT 1');
      const other = execute(leader, ['INSERT INTO t (b) VALUES (1)']);
      session.caller.leave();
      assert.match(await running, /cancelled/);
      await other;
      await assert.rejects(session.run('COMMIT'), { code: 'transaction-ended' });
    }
    assert.deepEqual(await rows(leader, COUNT), [[6]]);
  });
}

test('a transaction is rolled back with an error when its leader stops', async () => {
  const { cluster, followers } = await started({ idleMs: 5000, totalMs: 60_000 });
  await using _ = cluster;
  const [follower] = followers;
  assert(follower !== undefined);
  const session = new Session(follower);
  await session.run('BEGIN', 'INSERT INTO t (b) VALUES (1)');
  await cluster.stop(await cluster.leader());
  await assert.rejects(session.run('COMMIT'), { code: 'transaction-ended' });
  await cluster.leader();
  session.name = null;
  assert.match(await session.run(COUNT), /\[\[0\]\]/);
});

test('a read-only transaction sees one snapshot on any node and blocks no writes', async () => {
  const { cluster, leader, followers } = await started();
  await using _ = cluster;
  await execute(leader, ['INSERT INTO t (b) VALUES (1)']);
  for (const database of [leader, ...followers]) {
    for (const level of ['linearizable', 'weak'] as const) {
      const read = (sql: string, transaction: string | null, mayStayOpen: boolean) =>
        database.query({
          ...NO_BOUNDS,
          work: workOf([sql], { rows: true }),
          level,
          timeoutMs: 30_000,
          forward: true,
          mayStayOpen,
          ...(transaction === null ? {} : { transaction }),
        });
      const first = await read(COUNT, null, true);
      await execute(leader, ['INSERT INTO t (b) VALUES (1)']);
      const second = await read(COUNT, first.transaction, true);
      // This query is expensive enough to run on a worker thread.
      const third = await read(`${COUNT}, (SELECT randomblob(99999))`, second.transaction, true);
      const fourth = await read(COUNT, third.transaction, false);
      assert.equal(fourth.transaction, null);
      for (const { body } of [second, fourth]) assert.deepEqual(body, first.body);
    }
  }
});
