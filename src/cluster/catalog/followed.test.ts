import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { SystemClock, SystemRandom } from '../../base/system/system.ts';
import type { GroupDatabase } from '../../database/requests/group-database.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import type { DatabaseStatus, Reply } from '../../database/requests/request.ts';
import { TypedWriter } from '../../sqlite/result/typed-writer.ts';
import { Users } from '../users/users.ts';
import type { DatabaseNode } from './database-node.ts';
import { NodeDatabases } from './databases.ts';
import { Departures } from './departures.ts';
import { FollowedDatabases } from './followed.ts';
import { CatalogTable, type DatabaseRecord, INITIAL_DATABASE, type Records } from './records.ts';

function recordsOf(names: Readonly<Record<GroupId, string>>, newestId: number): Records {
  const databases = Object.entries(names).map(([id, name]): DatabaseRecord => {
    return { ...INITIAL_DATABASE, id: Number(id), name };
  });
  return { databases, newestId };
}

/**
 * Returns a stub node. `copy()` on one of its groups returns the group id, so that a test can tell
 * the groups apart. `before` lists the groups that the node had at startup. `left` lists the partly
 * removed groups, of which only files remain.
 */
function nodeOf(before: readonly GroupId[], left: readonly GroupId[] = []) {
  const groups = new Set<GroupId>(left);
  const node: Partial<DatabaseNode> = {
    stored: [...before, ...left],
    had: (group) => before.includes(group),
    add: ({ group }, gate) => {
      groups.add(group);
      const database: Partial<GroupDatabase> = { copy: () => Promise.resolve(group) };
      gate.enter(database as GroupDatabase);
    },
    remove: (group) => void groups.delete(group),
    keepAwake: () => {},
    limit: () => {},
    leaving: [],
    keepMembersUntil: () => {},
  };
  return { node: node as DatabaseNode, groups };
}

test('follow() adds no unknown group from an outdated catalog', () => {
  const { node, groups } = nodeOf([4]);
  const followed = new FollowedDatabases(new SystemClock());
  followed.follow(node, recordsOf({ 1: 'main', 4: 'shop' }, 4), false);
  assert.deepEqual([...groups], [4]);
  assert.deepEqual(followed.names, ['shop']);
  followed.follow(node, recordsOf({ 4: 'shop', 5: 'main' }, 5), true);
  assert.deepEqual([...groups], [4, 5]);
});

test('follow() finishes removing groups whose removal was interrupted by a restart', () => {
  const { node, groups } = nodeOf([1], [4, 9]);
  const followed = new FollowedDatabases(new SystemClock());
  followed.follow(node, recordsOf({ 1: 'main', 4: 'shop' }, 5), false);
  assert.deepEqual([...groups], [4, 9, 1]);
  followed.follow(node, recordsOf({ 1: 'main' }, 5), true);
  // Group 9 is kept. This copy of the catalog only knows ids up to 5, so group 9 may belong to a
  // database that was created later.
  assert.deepEqual([...groups], [9, 1]);
});

test('follow() routes requests to the right database after a rename', async () => {
  const { node } = nodeOf([]);
  const followed = new FollowedDatabases(new SystemClock());
  const group = (name: string): Promise<number> | undefined => followed.named(name)?.gate.copy('');
  followed.follow(node, recordsOf({ 1: 'main', 2: 'a' }, 2), true);
  assert.equal(await group('a'), 2);
  // Database `a` is renamed to `b`, which changes its id from 2 to 3. A new `a` gets id 4.
  followed.follow(node, recordsOf({ 1: 'main', 3: 'b', 4: 'a' }, 4), true);
  assert.deepEqual([await group('a'), await group('b')], [4, 3]);
  followed.follow(node, recordsOf({ 1: 'main', 3: 'a' }, 4), true);
  assert.deepEqual([await group('a'), await group('b')], [3, undefined]);
});

test('a node that cannot read the catalog at first tries again', async () => {
  let failures = 3;
  const users = new Users([]);
  const databases = new NodeDatabases({
    logger: silentLogger,
    users,
    random: new SystemRandom(),
    clock: new SystemClock(),
  });
  const catalog: Partial<ReplicatedDatabase> = {
    status: () => ({ appliedIndex: 0 }) as DatabaseStatus,
    whenNewer: () => () => {},
    caughtUp: () => Promise.resolve(),
    query: () => {
      if (failures-- > 0) return Promise.reject(new Error('busy'));
      const writer = new TypedWriter(null);
      writer.error({ message: 'no such table: databases', code: 1 });
      return Promise.resolve({ body: writer.finish() } as Reply);
    },
  };
  assert.equal(users.arePending, true);
  databases.enter(nodeOf([]).node, catalog as ReplicatedDatabase);
  while (users.arePending) await new Promise((resolve) => void setImmediate(resolve));
  databases.leave(new QuorliteError('stopping', 'the test has ended'));
});

test('a node retries the checkpoint of changed users until it succeeds', async ({ mock }) => {
  mock.timers.enable({ apis: ['setTimeout'] });
  const clock = new SystemClock();
  const users = new Users([]);
  const random = new SystemRandom();
  const databases = new NodeDatabases({ logger: silentLogger, users, random, clock });
  const rows = new Map([['ann', '{"username":"ann"}']]);
  mock.method(CatalogTable.prototype, 'readPairs', () => Promise.resolve(rows));
  mock.method(CatalogTable.prototype, 'read', () => Promise.resolve(recordsOf({}, 1)));
  let attempts = 0;
  const catalog: Partial<ReplicatedDatabase> = {
    status: () => ({ appliedIndex: 5, changedIndex: 5 }) as DatabaseStatus,
    whenNewer: () => () => {},
    caughtUp: () => Promise.resolve(),
    checkpoint: () => Promise.resolve(++attempts >= 3 ? 5 : 0),
  };
  databases.enter(nodeOf([]).node, catalog as ReplicatedDatabase);
  for (let round = 0; round < 8; round++) {
    await new Promise((resolve) => void setImmediate(resolve));
    mock.timers.tick(1000);
  }
  databases.leave(new QuorliteError('stopping', 'the test has ended'));
  assert.equal(attempts, 3);
});

test('a node cannot leave the cluster until the leader has every database', async ({ mock }) => {
  const ports = { logger: silentLogger, random: new SystemRandom(), clock: new ManualClock() };
  const databases = new NodeDatabases({ ...ports, users: new Users([]) });
  mock.method(Departures.prototype, 'isNoted', () => true);
  mock.method(CatalogTable.prototype, 'readPairs', () => Promise.resolve(new Map()));
  mock.method(CatalogTable.prototype, 'persist', () => Promise.resolve(true));
  mock.method(CatalogTable.prototype, 'read', () => Promise.resolve(recordsOf({ 1: 'main' }, 1)));
  const catalog: Partial<ReplicatedDatabase> = {
    status: () => ({ appliedIndex: 5 }) as DatabaseStatus,
    whenNewer: () => () => {},
    caughtUp: () => Promise.resolve(),
  };
  const { node } = nodeOf([]);
  node.followChains = () => {};
  const keep = mock.method(node, 'keepMembersUntil');
  databases.enter(node, catalog as ReplicatedDatabase);
  await new Promise<void>((resolve) => databases.main.whenReady(resolve));
  const mayLeave = keep.mock.calls[0]?.arguments[0] ?? assert.fail();
  for (const isJoining of [true, false]) {
    node.isJoining = () => isJoining;
    assert.equal(mayLeave('x'), !isJoining);
  }
  databases.leave(new QuorliteError('stopping', 'the test has ended'));
});

test('follow() records the changes of a database before it has a name', ({ mock }) => {
  const { node } = nodeOf([]);
  const limit = mock.method(node, 'limit');
  const recording = { ...INITIAL_DATABASE.settings, changes: true };
  const settings = { ...recording, maxBytes: 65_536, statementTimeoutMs: 10 };
  const databases = [{ ...INITIAL_DATABASE, name: null, settings }];
  new FollowedDatabases(new ManualClock()).follow(node, { databases, newestId: 1 }, true);
  assert.deepEqual(limit.mock.calls[0]?.arguments, [1, recording]);
});
