import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { test } from 'node:test';

import { must } from '../../base/pure/assert.ts';
import { clock, madeGroup, TestGroup, TestNode } from './group.suite.ts';
import { PageRoom } from './page-room.ts';

const MIB = 2 ** 20;
const COUNT = 'SELECT count(*) FROM t';

/** Adds 24 MiB in many entries. */
const LARGE = `INSERT INTO t (b) WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1
  FROM n WHERE x < 24) SELECT zeroblob(${MIB}) FROM n`;

/** Returns a follower that has the group's log so far, and `freeMib` beside it. */
function smallFollower(group: TestGroup, freeMib: number): TestNode {
  const node = new TestNode({ mayStayBehind: true, memoryBytes: 2 * MIB });
  group.catchUp(node);
  node.persist();
  node.disk.capacityBytes = freeMib * MIB;
  return node;
}

function apply({ log }: TestGroup, { machine }: TestNode): boolean {
  const entries = log.slice(machine.applied).filter(({ kind }) => kind === 'normal');
  return machine.apply(entries, log.length);
}

test('apply() goes back before a large transaction that does not fit, until there is room', () => {
  const group = madeGroup(1);
  const node = smallFollower(group, 20);
  const room = must(node.machine.room, () => 'No room');
  group.write([LARGE]);
  group.commit();
  assert.equal(apply(group, node), false);
  assert.deepEqual([room.isWaiting, node.fatal, node.value(COUNT)], [true, [], 0]);
  assert.equal(node.machine.applied, room.completeIndex);
  assert.equal(node.machine.checkpointBytes, 0);
  assert(node.disk.freeBytes('/') > 19 * MIB, 'the pages have left the disk');
  assert.equal(room.resume(), false);
  node.disk.capacityBytes += room.lackingBytes;
  assert.equal(room.resume(), true);
  assert.equal(apply(group, node), true);
  assert.equal(node.persist(), group.log.length);
  assert.deepEqual([node.value(COUNT), node.machine.digest], [24, group.leader.machine.digest]);
});

test('resume() waits until the first transaction of a database fits', (t) => {
  const group = new TestGroup(1);
  const node = new TestNode({ mayStayBehind: true, memoryBytes: 2 * MIB });
  const room = must(node.machine.room, () => 'No room');
  // The temporary file is on the real disk, so its size is subtracted here.
  const spilledBytes = () =>
    statSync(`${node.directory}/versions.tmp`, { throwIfNoEntry: false })?.size ?? 0;
  let freeBytes = 40 * MIB;
  t.mock.method(node.disk, 'freeBytes', () => freeBytes - spilledBytes());
  group.write(['BEGIN', 'CREATE TABLE t (a INTEGER PRIMARY KEY, b)', LARGE, 'COMMIT']);
  group.commit();
  assert.equal(apply(group, node), false);
  assert.equal(room.resume(), false);
  freeBytes += room.lackingBytes;
  assert.equal(room.resume(), true);
  assert.equal(apply(group, node), true);
  assert.equal(node.value(COUNT), 24);
});

test('apply() needs no room for a large transaction that is never committed', () => {
  const group = madeGroup(1);
  const node = smallFollower(group, 1);
  group.execute([LARGE]);
  group.append(group.finish().entries);
  group.elect(group.leader, group.log.length - 1);
  group.write(['INSERT INTO t (b) VALUES (1)']);
  group.commit();
  assert.equal(apply(group, node), true);
  assert.deepEqual([node.value(COUNT), node.machine.digest], [1, group.leader.machine.digest]);
});

test('apply() takes a small transaction on a disk without a free byte', () => {
  const group = madeGroup(1);
  const node = smallFollower(group, 0);
  group.write(['INSERT INTO t (b) VALUES (zeroblob(100000))']);
  group.commit();
  assert.equal(apply(group, node), true);
  assert.equal(node.value(COUNT), 1);
});

test('resume() lets a small transaction, which may be a deletion, take promised room', () => {
  let freeBytes = 0;
  const disk = { leftBytes: () => -MIB, lackOf: () => 10 * MIB, freeBytes: () => freeBytes };
  const room = new PageRoom({ disk, memoryBytes: 2 * MIB });
  room.becomeWaiting(0);
  assert.equal(room.resume(), false);
  freeBytes = 2 * MIB;
  assert.equal(room.resume(), true);
});

test('checkpointBytes counts each changed page once, until a checkpoint has written it', () => {
  const group = madeGroup(1);
  group.write([`INSERT INTO t (b) VALUES (zeroblob(${MIB}))`]);
  group.commit();
  const node = smallFollower(group, 100);
  assert.equal(node.machine.checkpointBytes, 0);
  for (let round = 0; round < 3; round++) group.write([`UPDATE t SET b = randomblob(${MIB})`]);
  group.commit();
  assert.equal(apply(group, node), true);
  const { checkpointBytes, fullDisk } = node.machine;
  assert(checkpointBytes >= MIB && checkpointBytes <= fullDisk.unsavedBytes, `${checkpointBytes}`);
  node.persist();
  assert.equal(node.machine.checkpointBytes, 0);
});

test('restore() repeats an installation for which the disk had no room', () => {
  const group = madeGroup(1);
  const node = smallFollower(group, 100);
  group.write(['INSERT INTO t (b) VALUES (1)']);
  group.commit();
  const file = node.disk.open('/data/received', 'create');
  file.write(group.leader.copy(), 0);
  file.close();
  node.disk.capacityBytes = 0;
  let applied = 0;
  node.machine.restore('/data/received', (index) => (applied = index));
  clock.advance(3000);
  assert.deepEqual([applied, node.fatal, node.machine.room?.isWaiting], [0, [], true]);
  node.disk.capacityBytes = Infinity;
  clock.advance(1500);
  assert.deepEqual([applied, node.machine.room?.isWaiting], [group.log.length, false]);
  assert.equal(node.value(COUNT), 1);
});

test('follow() forgets the size of a large transaction that was never committed', () => {
  const group = madeGroup(2, { mayStayBehind: true });
  const old = group.leader;
  const kept = group.log.length;
  group.write([LARGE]);
  group.elect(group.node(1), kept);
  old.disk.capacityBytes = 0;
  group.write(['INSERT INTO t (b) VALUES (1)']);
  group.commit();
  assert.equal(old.value(COUNT), 1);
});
