// Tier: long

// What operations on databases keep, and what they tell the requests that they meet.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { QuorliteError } from '../../src/base/pure/errors.ts';
import { CatalogTable } from '../../src/cluster/catalog/table.ts';
import type { NodeDatabases } from '../../src/cluster/databases/databases.ts';
import type { Database } from '../../src/database/requests/database.ts';
import { ReplicatedDatabase } from '../../src/database/requests/replicated-database.ts';
import { NO_BOUNDS } from '../../src/database/requests/request.ts';
import { TestCluster, until } from './nodes.ts';
import { execute, rows, workOf } from './sql.ts';

const MS = 20_000;

const cluster = await TestCluster.start(3);
after(() => cluster[Symbol.asyncDispose]());
const { databases } = cluster.node(0);
const other = cluster.node(1).databases;

async function make(name: string, settings: object = {}): Promise<Database> {
  await databases.create(name, MS, { changes: true, ...settings });
  const database = await databases.find(name);
  await execute(database, ['CREATE TABLE t (x)']);
  return database;
}

async function fileOf(database: Database) {
  const content = { format: 'binary', vacuum: false, compress: false, tables: [] } as const;
  return (await database.backup({ content, level: 'linearizable', timeoutMs: MS })).pieces;
}

test('a rename keeps the group, the history, the position of a sink and the replies', async () => {
  const before = await make('before');
  const sinks = { out: { url: 'stdout:', position: '2' } };
  const { id, settings } = await databases.configure('before', { sinks }, MS);
  assert.partialDeepStrictEqual(settings.sinks, sinks);
  const key = { client: 'c', number: 1, received: 0, since: 0, digest: '' };
  const write = { work: workOf(['INSERT INTO t VALUES (1)']), timeoutMs: MS, forward: true, key };
  const first = await before.execute(write);
  const { generation = 0 } = await before.changes({ after: null, timeoutMs: 0 });
  await other.rename('before', 'after', MS);
  const renamed = await other.find('after');
  assert.deepEqual((await renamed.execute(write)).body, first.body);
  assert.deepEqual(await rows(renamed, 'SELECT x FROM t'), [[1]]);
  const part = await renamed.changes({ after: first.index - 1, generation, timeoutMs: MS });
  assert.equal(part.records[0]?.index, first.index);
  const info = other.known().find(({ name }) => name === 'after');
  assert.deepEqual([info?.id, info?.settings.sinks], [id, settings.sinks]);
});

test('a position of one database is refused by the next one with its name', async () => {
  const [blue, green] = [await make('blue'), await make('green')];
  const { through, generation = 0 } = await blue.changes({ after: null, timeoutMs: 0 });
  await databases.rename('blue', 'retired', MS);
  await databases.rename('green', 'blue', MS);
  const swapped = await other.find('blue');
  for (let row = 0; row < 12; row++) await execute(swapped, ['INSERT INTO t VALUES (1)']);
  const resumed = swapped.changes({ after: through, generation, timeoutMs: 0 });
  await assert.rejects(resumed, { code: 'not-kept', reason: 'replaced' });
  const plain = swapped.changes({ after: 2, timeoutMs: 0 });
  await assert.rejects(plain, { code: 'not-kept', reason: 'replaced' });
  await assert.rejects(rows(green, 'SELECT 1'), { code: 'unknown-database' });
});

test('a load and a fork keep the PRAGMA values, also those of an empty database', async () => {
  const file = await fileOf(await make('source'));
  await databases.create('strict', MS);
  const on = ['PRAGMA foreign_keys = ON', 'PRAGMA recursive_triggers = ON'];
  await execute(await databases.find('strict'), on);
  await databases.fork('strict', 'forked');
  await other.load('strict', file);
  for (const name of ['strict', 'forked'])
    for (const pragma of ['foreign_keys', 'recursive_triggers'])
      assert.deepEqual(await rows(await other.find(name), `PRAGMA ${pragma}`), [[1]], name);
});

test('waiting requests learn that their database was replaced, renamed or dropped', async () => {
  const changes = {
    load: async () => other.load('waited', await fileOf(await databases.find('waited'))),
    rename: () => other.rename('waited', 'gone', MS),
    drop: () => other.drop('waited', MS),
  };
  const outcomes = [];
  for (const [kind, change] of Object.entries(changes)) {
    const database = kind === 'rename' ? await databases.find('waited') : await make('waited');
    const { through } = await database.changes({ after: null, timeoutMs: 0 });
    const waiting = database.changes({ after: through, timeoutMs: MS }).then(
      () => 'no error',
      (error: unknown) => (error as QuorliteError).reason ?? (error as QuorliteError).code,
    );
    await change();
    outcomes.push(await waiting);
  }
  assert.deepEqual(outcomes, ['replaced', 'unknown-database', 'unknown-database']);
});

test('a fork whose source is replaced meanwhile does not call the source dropped', async (t) => {
  const file = await fileOf(await make('changing'));
  async function late(this: ReplicatedDatabase, path: string, epoch: number) {
    await databases.load('changing', file);
    return this.copy(path, epoch);
  }
  t.mock.method(ReplicatedDatabase.prototype, 'copy', late, { times: 1 });
  await assert.rejects(databases.fork('changing', 'copy'), { code: 'moved' });
  await databases.fork('changing', 'copy');
});

test('during a conversion, a streamed read waits, and no position outlives it', async (t) => {
  const database = await make('converted');
  const seen = { position: 0, read: Promise.resolve({}) };
  async function late(this: ReplicatedDatabase, ...args: Parameters<ReplicatedDatabase['copy']>) {
    const index = await this.copy(...args);
    const work = workOf(['SELECT 1'], { rows: true });
    const request = {
      ...NO_BOUNDS,
      work,
      level: 'linearizable',
      timeoutMs: MS,
      forward: true,
    } as const;
    seen.read = database.query({ ...request, channel: new SharedArrayBuffer(1 << 20) });
    for (let count = 0; count < 10; count++) await this.execute(request).catch(() => {});
    seen.position = this.status().appliedIndex;
    return index;
  }
  t.mock.method(ReplicatedDatabase.prototype, 'copy', late, { times: 1 });
  await databases.configure('converted', { protocol: 'chain' }, MS);
  await seen.read;
  for (let row = 0; row < 30; row++) await execute(database, ['INSERT INTO t VALUES (1)']);
  const resumed = database.changes({ after: seen.position, timeoutMs: 0 });
  await assert.rejects(resumed, { reason: 'replaced' });
});

test('a conversion ends at once if its node cannot read the catalog', async (t) => {
  await make('unsealed');
  const changes = t.mock.method(CatalogTable.prototype, 'change').mock;
  const read = Reflect.get(CatalogTable.prototype, 'read');
  t.mock.method(CatalogTable.prototype, 'read', function (this: CatalogTable) {
    const isMaker = changes.calls.some(
      (call) => call.this === this && call.arguments[0][1]?.includes('convert'),
    );
    return isMaker ? Promise.reject(new Error('unreadable')) : read.call(this);
  });
  const maker = cluster.node(((await cluster.leader()) + 1) % 3).databases;
  await assert.rejects(maker.configure('unsealed', { protocol: 'chain' }, MS), /unreadable/);
  const healthy = cluster.node(await cluster.leader()).databases;
  await until('the database to take writes', async () =>
    execute(await healthy.find('unsealed'), ['INSERT INTO t VALUES (1)']).catch(() => null),
  );
});

test('a change of limits keeps its timeout behind an open transaction', async () => {
  const database = await make('busy');
  const work = workOf(['BEGIN IMMEDIATE']);
  const open = await database.execute({ work, mayStayOpen: true, timeoutMs: MS, forward: true });
  const changed = databases.configure('busy', { maxBytes: 1e6 }, 1000);
  await assert.rejects(changed, { code: 'unknown-outcome' });
  database.abandon(open.transaction ?? '');
  await databases.configure('busy', { maxBytes: 1e6 }, MS);
});

test('settings are checked as a whole, before anything is stored', async () => {
  const refused = { code: 'invalid-request' };
  await make('checked');
  for (const out of [{ batchSize: 5 }, { url: 'stdout:', position: 'soon' }]) {
    await assert.rejects(databases.configure('checked', { sinks: { out } }, MS), refused);
    await assert.rejects(databases.create('unchecked', MS, { sinks: { out } }), refused);
  }
  await databases.configure('checked', { sinks: { out: { url: 'stdout:' } } }, MS);
  const { settings } = await other.configure('checked', { sinks: { out: { batchSize: 5 } } }, MS);
  assert.partialDeepStrictEqual(settings.sinks, { out: { url: 'stdout:', batchSize: 5 } });
});

test('a new limit holds for the next write, through any node', async () => {
  await make('limited');
  for (const at of [0, 1, 2, 0]) {
    const database = await cluster.node((at + 1) % 3).databases.find('limited');
    for (const maxBytes of [65_536, 0]) {
      await cluster.node(at).databases.configure('limited', { maxBytes }, MS);
      const { results } = await execute(database, ['INSERT INTO t VALUES (zeroblob(100000))']);
      assert.equal(results[0]?.error === undefined, maxBytes === 0);
    }
  }
});

test('a committed change succeeds even if this node cannot apply it yet', async (t) => {
  const changes = t.mock.method(CatalogTable.prototype, 'change').mock;
  // The nodes also change the catalog by themselves.
  const isOwn = (call: (typeof changes.calls)[number]): boolean =>
    call.arguments[0].flat().some((value) => value === 'late' || value === '*');
  const lagging = async <T>(run: () => Promise<T>): Promise<T> => {
    changes.resetCalls();
    const caughtUp = Reflect.get(CatalogTable.prototype, 'caughtUp');
    const late = t.mock.method(CatalogTable.prototype, 'caughtUp', function (this: CatalogTable) {
      return changes.calls.some(isOwn)
        ? Promise.reject(new QuorliteError('timeout', 'late'))
        : caughtUp.call(this, MS);
    });
    const result = await run().finally(() => late.mock.restore());
    assert(changes.calls.some(isOwn));
    return result;
  };
  const { users } = databases as NodeDatabases;
  assert.equal((await lagging(() => databases.create('late', MS))).name, 'late');
  await lagging(() => users.add('*', { perms: ['all'] }, MS));
  assert.match(await lagging(() => users.addToken('*', 'app', MS)), /^[\w-]{43}$/);
});

test('a node reads the catalog again after a failure, without a request', async (t) => {
  const failing = t.mock.method(CatalogTable.prototype, 'read', () =>
    Promise.reject(new Error('x')),
  );
  await databases.create('unread', MS);
  await until(
    'all nodes to fail',
    () => new Set(failing.mock.calls.map((c) => c.this)).size === 3 || null,
  );
  failing.mock.restore();
  await until(
    'the name to be known',
    () => other.known().some(({ name }) => name === 'unread') || null,
  );
});

test('a replica can rename a database, and refuses a conversion before it begins', async () => {
  const replica = await cluster.open(3, { join: [cluster.peerAddress(0)], role: 'replica' });
  await replica.entered;
  await make('near', { protocol: 'chain' });
  await replica.databases.rename('near', 'far', MS);
  const converted = replica.databases.configure('far', { protocol: 'raft' }, MS);
  await assert.rejects(converted, { code: 'unavailable', message: /does not vote/ });
  await execute(await other.find('far'), ['INSERT INTO t VALUES (1)']);
});

test('a stopped chain is dropped or replaced only by force', async () => {
  const file = await fileOf(await make('spare'));
  const chain = { order: ['n3'], length: 1, minimum: 1 };
  for (const name of ['lost', 'lost2']) await make(name, { protocol: 'chain', chain });
  await cluster.stop(2);
  await assert.rejects(databases.drop('lost', MS), { message: /option "force"/ });
  await databases.drop('lost', MS, true);
  await databases.configure('lost2', { chain: { order: ['n1'] } }, MS);
  await databases.load('lost2', file, { isForced: true });
  assert.deepEqual(await rows(await other.find('lost2'), 'SELECT count(*) FROM t'), [[0]]);
  await assert.rejects(other.find('lost'), { code: 'unknown-database' });
});
