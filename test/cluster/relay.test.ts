// Tier: long

/** Requests through a node that has no copy of their database, or is getting one. */

import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { WaitingCaller } from '../../src/base/pure/caller.ts';
import type { Database } from '../../src/database/requests/database.ts';
import { queryInPieces } from '../../src/database/requests/pieces.ts';
import { NO_BOUNDS } from '../../src/database/requests/request.ts';
import { Calls } from '../../src/replication/peer/calls.ts';
import { TOPIC } from '../../src/replication/replica/topics.ts';
import { formatToNumber, PLAIN_FORMAT } from '../../src/sqlite/result/format.ts';
import { TestCluster, until } from './nodes.ts';
import { execute, rows, workOf } from './sql.ts';

const MS = 30_000;
const IDS = ['n1', 'n2', 'n3', 'n4'];

const cluster = await TestCluster.start(4);
after(() => cluster[Symbol.asyncDispose]());

/** Creates a database with one row, and returns it as the node without a copy sees it. */
async function create(
  name: string,
  settings: object,
): Promise<{ database: Database; nodes: readonly string[]; outside: number }> {
  const { databases } = cluster.node(0);
  const { nodes } = await databases.create(name, MS, { copies: 3, ...settings });
  const outside = IDS.findIndex((id) => !nodes.includes(id));
  const database = await cluster.node(outside).databases.find(name);
  await execute(database, ['CREATE TABLE t (a)', 'INSERT INTO t VALUES (7)']);
  return { database, nodes, outside };
}

test('thousands of waiting subscribers leave room for other requests', async () => {
  const { database, nodes, outside } = await create('polled', { changes: true });
  const { databases } = cluster.node(outside);
  await create('other', {});
  await databases.placement.move('other', nodes);
  await until('the move', async () => (await databases.placement.report()).remaining === 0 || null);
  const other = await databases.find('other');
  const { through } = await database.changes({ after: null, timeoutMs: 0 });
  const callers = Array.from({ length: 3200 }, () => new WaitingCaller());
  const polls = callers.map((caller) =>
    database.changes({ after: through, timeoutMs: MS, caller }),
  );
  try {
    assert.deepEqual(await rows(other, 'SELECT a FROM t'), [[7]]);
  } finally {
    for (const caller of callers) caller.leave();
    await Promise.all(polls);
  }
});

test('a node that is still getting its copy does not read from an empty database', async () => {
  const { database, outside } = await create('spread', {});
  await cluster.node(outside).databases.configure('spread', { copies: 0 }, MS);
  await until('the copy', async () => {
    assert.deepEqual(await rows(database, 'SELECT a FROM t', 'none'), [[7]]);
    return database.status().role === 'follower' || null;
  });
});

test('the oldest changes lead to the newest, although a move brought older ones', async () => {
  const settings = { changes: true, changesMaxBytes: 65_536 };
  const { database, nodes, outside } = await create('pruned', settings);
  const { placement } = cluster.node(0).databases;
  await placement.move('pruned', [`n${outside + 1}`, ...nodes.slice(1)]);
  await until('the move', async () => (await placement.report()).remaining === 0 || null);
  const members = cluster.nodes.flatMap((node) => (node?.id === nodes[0] ? [] : (node ?? [])));
  let last = 0;
  for (let round = 0; round < 8; round++) {
    last = (await execute(database, ['INSERT INTO t VALUES (randomblob(40000))'])).index;
    for (const { databases } of members) {
      const own = await databases.find('pruned');
      await own.caughtUp(MS);
      await own.compact();
    }
  }
  for (let index = 0; index < last;)
    index = (await database.changes({ after: index, timeoutMs: 100 })).through;
});

test('a stream whose piece cannot be sent frees its worker', async (t) => {
  const { database } = await create('streamed', {});
  const stream = async (): Promise<void> => {
    const sql = `WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < 2000)
      SELECT hex(zeroblob(1000)) FROM c`;
    const format = formatToNumber({ ...PLAIN_FORMAT, protocol: 'typed' });
    const work = { ...workOf([sql], { rows: true }), format };
    const read = {
      ...NO_BOUNDS,
      level: 'linearizable',
      timeoutMs: 20 * MS,
      forward: true,
    } as const;
    await Array.fromAsync(queryInPieces(database, { ...read, work }));
  };
  const call = Reflect.get(Calls.prototype, 'call');
  const full = t.mock.method(
    Calls.prototype,
    'call',
    function (this: Calls, ...[to, question, done]: Parameters<Calls['call']>) {
      return call.call(this, question.topic === TOPIC.relayPiece ? 'nobody' : to, question, done);
    },
  );
  // A node runs eight streams at a time.
  for (let count = 0; count < 8; count++) await assert.rejects(stream(), { code: 'unavailable' });
  full.mock.restore();
  await stream();
});
