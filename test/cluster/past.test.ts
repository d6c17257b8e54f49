// Tier: long

/** History, recorded changes and dropped databases while nodes come and go. */

import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import { QuorliteError } from '../../src/base/pure/errors.ts';
import { Peers } from '../../src/cluster/control/peers.ts';
import { DatabaseNode } from '../../src/cluster/local/database-node.ts';
import type { RunningNode } from '../../src/cluster/local/node-options.ts';
import { PastReceiver } from '../../src/cluster/past/receiver.ts';
import type { Database } from '../../src/database/requests/database.ts';
import { TestCluster, until } from './nodes.ts';
import { execute, rows } from './sql.ts';

const FOUR = ['n1', 'n2', 'n3', 'n4'];
const MS = 60_000;
const OPTIONS = { historyBytesMax: 4_000_000, trailingBytes: 0 };

test('the past outlasts the replacement of all six nodes under load', async (t) => {
  await using cluster = await TestCluster.start(6, OPTIONS);
  let newest = cluster.node(5);
  const written = new Map<string, number[]>();
  for (const copies of [0, 3]) {
    written.set(`shop${copies}`, [await create(newest, `shop${copies}`, copies)]);
    await create(newest, `dropped${copies}`, copies);
    await newest.databases.drop(`dropped${copies}`, MS);
  }
  await delay(5);
  const firstTime = new Date().toISOString();
  await delay(5);
  const end = new AbortController();
  const writers = [...written].map(async ([name, indexes]) => {
    for (; !end.signal.aborted; await delay(50))
      await newest.databases
        .find(name)
        .then((database) => execute(database, ['INSERT INTO t VALUES (2)']))
        .then(({ index }) => indexes.push(index), assertOperational);
  });
  try {
    for (let at = 0; at < 6; at++) {
      await compactAll(cluster, [...written.keys()]);
      newest = await add(cluster, 6 + at);
      await remove(newest, `n${at + 1}`);
      await cluster.stop(at);
    }
  } finally {
    end.abort();
    await Promise.all(writers);
  }
  for (const [name, [first = 0, ...later]] of written) {
    const streamed = await entriesAfter(await newest.databases.find(name), first);
    assert.deepEqual(
      streamed.filter((index) => later.includes(index)),
      later,
    );
    assert.ok(later.length >= 6);
    t.diagnostic(`${name}: ${later.length} writes`);
    await newest.databases.restore(name, { at: firstTime });
    assert.deepEqual(await valuesIn(newest, name), [[1]]);
  }
  for (const name of ['dropped0', 'dropped3']) {
    await newest.databases.restore(name, { at: null });
    assert.deepEqual(await valuesIn(newest, name), [[1]]);
  }
});

test('a database above the limit takes its history along, and leaves nothing behind', async () => {
  await using cluster = await TestCluster.start(4, OPTIONS);
  const node = cluster.node(0);
  const { databases } = node;
  const first = await create(node, 'large', 3);
  await execute(await databases.find('large'), ['CREATE TABLE bulk AS SELECT zeroblob(5000000)']);
  for (const left of FOUR) {
    await moveOff(cluster, 'large', left);
    await leavesNothing(cluster, 'large');
  }
  await databases.fork('large', 'earlier', { at: String(first) });
  assert.deepEqual(await valuesIn(node, 'earlier'), [[1]]);
  // This node makes the copy, but is not in the team.
  await cluster.node(3).databases.fork('large', 'copy');
  await leavesNothing(cluster, 'copy');
});

test('what release 0.4 has left on former nodes stays readable, and is handed over', async (t) => {
  await using cluster = await TestCluster.start(4, OPTIONS);
  // That release fetches nothing, and a former node keeps its files.
  t.mock.method(PastReceiver.prototype, 'fetch', () => Promise.resolve({ kind: 'complete' }));
  t.mock.method(DatabaseNode.prototype, 'discardPast', function* (this: DatabaseNode, id: number) {
    const directory = `${this.opened.storage.directory.path}/databases/${id}`;
    yield* this.history.retire(id, directory);
    this.formerChanges.keep(id, directory);
  });
  const first = await create(cluster.node(0), 'shop', 3);
  const written = [first];
  const check = async (fork: string): Promise<void> => {
    const { databases } = cluster.node(0);
    await databases.fork('shop', fork, { at: String(first) });
    assert.deepEqual(await valuesIn(cluster.node(0), fork), [[1]]);
    assert.deepEqual(await entriesAfter(await databases.find('shop'), first - 1), written);
  };
  for (const left of FOUR) {
    const shop = await cluster.node(0).databases.find('shop');
    written.push((await execute(shop, ['INSERT INTO t VALUES (2)'])).index);
    await moveOff(cluster, 'shop', left);
    await leavesNothing(cluster, 'shop', ['databases']);
  }
  await check('before');
  t.mock.restoreAll();
  await cluster.stop(3);
  await cluster.open(3);
  await leavesNothing(cluster, 'shop');
  await check('after');
});

test('a removal names an undo that no other node can keep, until its node stops', async () => {
  await using cluster = await TestCluster.start(1, OPTIONS);
  await create(cluster.node(0), 'precious', 0);
  await cluster.node(0).databases.drop('precious', MS);
  await add(cluster, 1, { historyBytesMax: 0 });
  const node = await add(cluster, 2, { historyBytesMax: 0 });
  await until('the reason', async () => {
    const error = await node.database.remove('n1', 1000).then(() => 'removed', String);
    assert.notEqual(error, 'removed');
    return /content of precious \(on n2, --history-size .* stop it/.exec(error);
  });
  await cluster.stop(0);
  await remove(node, 'n1');
});

test('a stream does not begin late while the node with the oldest changes is down', async (t) => {
  await using cluster = await TestCluster.start(1, OPTIONS);
  const first = await create(cluster.node(0), 'shop', 0);
  await compactAll(cluster, ['shop']);
  const cut = t.mock.method(Peers.prototype, 'ask', () =>
    Promise.reject(new QuorliteError('unavailable', 'no answer')),
  );
  const copies: Database[] = [];
  for (const at of [1, 2]) {
    const copy = await (await add(cluster, at)).databases.find('shop');
    await copy.caughtUp(MS);
    await until('its vote', () => copy.status().role === 'follower' || null);
    copies.push(copy);
  }
  await cluster.stop(0);
  for (const copy of copies)
    await assert.rejects(copy.changes({ after: 0, timeoutMs: 0 }), { reason: 'unreachable' });
  cut.mock.restore();
  await cluster.open(0);
  for (const copy of copies)
    await until('the old node', () => entriesAfter(copy, 0).catch(assertOperational));
  await remove(cluster.node(1), 'n1');
  await cluster.stop(0);
  for (const copy of copies) assert.equal((await entriesAfter(copy, 0)).at(-1), first);
});

/** Creates a database with one row, and returns the index of that write. */
async function create({ databases }: RunningNode, name: string, copies: number): Promise<number> {
  await databases.create(name, MS, { copies, changes: true });
  const statements = ['CREATE TABLE t (a)', 'INSERT INTO t VALUES (1)'];
  return (await execute(await databases.find(name), statements)).index;
}

async function add(cluster: TestCluster, at: number, options: object = {}): Promise<RunningNode> {
  const node = await cluster.open(at, { join: [cluster.peerAddress(at - 1)], ...options });
  await node.entered;
  return node;
}

async function remove({ database }: RunningNode, id: string): Promise<void> {
  await until(
    'the removal',
    () => database.remove(id, 5000).then(() => true, assertOperational),
    2 * MS,
  );
}

async function moveOff(cluster: TestCluster, name: string, left: string): Promise<void> {
  await compactAll(cluster, [name]);
  await cluster.node(0).databases.placement.move(
    name,
    FOUR.filter((id) => id !== left),
  );
}

/** Waits until the one node without a copy has no file of a database in these folders. */
async function leavesNothing(
  cluster: TestCluster,
  name: string,
  folders = ['databases', 'history', 'moved'],
): Promise<void> {
  const { databases } = cluster.node(0);
  await until('the move', async () => (await databases.placement.report()).remaining === 0 || null);
  const { id, nodes } = databases.knownAs(name) ?? assert.fail();
  const outside = cluster.directory(FOUR.findIndex((one) => !nodes.includes(one)));
  const isClean = (path: string): boolean =>
    !existsSync(path) || readdirSync(path).every((one) => Number.parseInt(one, 10) !== id);
  await until('the deletion', () => folders.every((one) => isClean(join(outside, one))) || null);
}

/** Makes the next new copy begin with a snapshot. */
async function compactAll({ nodes }: TestCluster, names: readonly string[]): Promise<void> {
  for (const name of names)
    for (const { id, databases } of nodes.filter((node) => node !== null)) {
      await databases.list(MS);
      const database = await databases.find(name);
      const info = databases.knownAs(name) ?? assert.fail();
      if (info.settings.copies === 0 || info.nodes.includes(id)) await database.compact();
    }
}

async function valuesIn({ databases }: RunningNode, name: string): Promise<unknown> {
  await databases.list(MS);
  return rows(await databases.find(name), 'SELECT a FROM t', 'linearizable');
}

async function entriesAfter(database: Database, after: number): Promise<readonly number[]> {
  await database.caughtUp(MS);
  const { records, through } = await database.changes({ after, timeoutMs: 0 });
  if (records.length === 0) return [];
  return [...records.map(({ index }) => index), ...(await entriesAfter(database, through))];
}

/** A request may fail while the members change. */
function assertOperational(error: unknown): null {
  assert.ok(error instanceof QuorliteError, String(error));
  return null;
}
