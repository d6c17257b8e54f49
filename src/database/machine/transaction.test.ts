import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Finished } from '../../replication/replica/machine.ts';
import { parse, type TestStatement } from '../../sqlite/execute/client.suite.ts';
import { clock, LONG, madeGroup, type TestGroup, workOf } from './group.suite.ts';

const COUNT = 'SELECT count(*) FROM t';
const INSERT = 'INSERT INTO t (b) VALUES (1)';

/** Runs a request of a transaction, and tells whether that needed a worker. */
function ask(group: TestGroup, ...said: readonly TestStatement[]) {
  const { machine, work } = group.leader;
  const options = { mayStayOpen: true, key: null };
  group.start(workOf(said, { rows: true }), options);
  if (machine.hasChanges && !isOpen.has(group)) group.append([machine.finish()]);
  for (let thread = 'main'; ;) {
    const outcomes = group.runRest();
    if (outcomes.length === 0) thread = 'worker';
    work.run();
    const [finished] = outcomes as [Finished];
    group.append(finished.entries);
    isOpen.delete(group);
    if (finished.kind === 'part') continue;
    const { result, transaction, isSettled } = finished;
    if (transaction === 'open') isOpen.add(group);
    const results = parse(result) as { values?: unknown[][]; error?: string }[];
    return { thread, transaction, isSettled, last: results.at(-1) };
  }
}

const isOpen = new WeakSet<TestGroup>();

test('a short transaction needs no worker, and becomes one entry', () => {
  const group = madeGroup();
  const { length } = group.log;
  const threads = [['BEGIN', INSERT], [COUNT], [INSERT], ['COMMIT']].map(
    (said) => ask(group, ...said).thread,
  );
  assert.deepEqual(threads, ['main', 'main', 'main', 'main']);
  group.compare();
  assert.deepEqual([group.log.length, group.node(1).value(COUNT)], [length + 1, 2]);
});

test('a transaction that moves keeps its time, its savepoints and the blobs as they were', () => {
  const group = madeGroup();
  const blob = Uint8Array.of(1, 2);
  ask(group, 'BEGIN', ['INSERT INTO t (b) VALUES (?)', blob]);
  const time = ask(group, "INSERT INTO t (b) VALUES (unixepoch('subsec')) RETURNING b").last;
  ask(group, 'SAVEPOINT part', INSERT);
  blob.fill(9);
  clock.advance(1500);
  assert.equal(ask(group, LONG).thread, 'worker');
  assert.equal(ask(group, 'ROLLBACK TO part', 'COMMIT').transaction, 'none');
  group.compare();
  const stored = ['SELECT hex(b) FROM t', 'SELECT b FROM t WHERE a = 2', COUNT];
  assert.deepEqual(
    stored.map((sql) => group.node(1).value(sql)),
    ['0102', time?.values?.[0]?.[0], 2],
  );
});

test('a statement that cannot be repeated runs on the worker, also from a default', () => {
  const group = madeGroup();
  group.write(['CREATE TABLE u (id DEFAULT (hex(randomblob(8))))']);
  for (const sql of ['SELECT random()', 'INSERT INTO u DEFAULT VALUES', 'PRAGMA cache_size']) {
    assert.equal(ask(group, 'BEGIN', INSERT).thread, 'main');
    assert.equal(ask(group, sql).thread, 'worker', sql);
    ask(group, 'COMMIT');
  }
  group.compare();
  assert.deepEqual(
    [group.leader.value(COUNT), group.leader.value('SELECT count(*) FROM u')],
    [3, 1],
  );
});

test('a transaction fails if a repeated statement gives another result', () => {
  const group = madeGroup();
  // After the largest rowid, SQLite picks the next ones at random.
  group.write(['INSERT INTO t VALUES (9223372036854775807, 0)']);
  ask(group, 'BEGIN', INSERT);
  const { transaction, last } = ask(group, LONG, 'COMMIT');
  assert.equal(transaction, 'lost');
  assert.match(last?.error ?? '', /another result/);
  group.compare();
  assert.equal(group.leader.value(COUNT), 1);
});

test('a transaction of many requests moves, and loses none of them', () => {
  const group = madeGroup();
  ask(group, 'BEGIN');
  const threads = Array.from({ length: 120 }, () => ask(group, INSERT).thread);
  assert.deepEqual([threads[0], threads.at(-1)], ['main', 'worker']);
  ask(group, 'COMMIT');
  group.compare();
  assert.equal(group.leader.value(COUNT), 120);
});

test('a transaction whose pages have left the cache can move, commit or roll back', () => {
  const many = 'INSERT INTO t (b) SELECT zeroblob(4000) FROM (SELECT 1 FROM t LIMIT 200)';
  for (const [end, count] of [
    [['ROLLBACK'], 200],
    [['COMMIT'], 2000],
    [[LONG, 'COMMIT'], 2020],
  ] as const) {
    const group = madeGroup(2, { memoryBytes: 2 ** 22 });
    group.write(Array.from({ length: 200 }, () => INSERT));
    ask(group, 'BEGIN');
    for (let round = 0; round < 9; round++) assert.equal(ask(group, many).thread, 'main');
    assert.ok(group.leader.machine.hasChanges);
    ask(group, ...end);
    group.compare();
    assert.deepEqual(
      [group.node(1).value(COUNT), group.node(1).value('PRAGMA integrity_check')],
      [count, 'ok'],
    );
  }
});

test('a transaction moves before it has more pages than one entry should have', () => {
  const group = madeGroup();
  ask(group, 'BEGIN');
  const large = 'INSERT INTO t (b) VALUES (zeroblob(250000))';
  const threads = Array.from({ length: 80 }, () => ask(group, large).thread);
  assert.deepEqual([...new Set(threads)], ['main', 'worker']);
  ask(group, 'COMMIT');
  group.compare();
  assert.equal(group.node(1).value(COUNT), 80);
});

test('results need not wait only while they are the same on committed data', () => {
  const group = madeGroup();
  group.write(['INSERT INTO t VALUES (1, 10), (2, 20)']);
  group.commit();
  group.write(['UPDATE t SET b = 11 WHERE a = 1']);
  const settled = (...said: readonly TestStatement[]): boolean => ask(group, ...said).isSettled;
  assert.equal(settled('BEGIN', 'SELECT b FROM t WHERE a = 2'), true);
  assert.equal(settled('UPDATE t SET b = 21 WHERE a = 2'), true);
  assert.equal(settled('SELECT b FROM t WHERE a = 2'), true);
  assert.equal(settled('DELETE FROM t WHERE b = 11'), false);
  assert.equal(settled('SELECT 1'), false);
  assert.equal(settled('COMMIT'), false);
  assert.equal(settled('BEGIN', COUNT), false);
  ask(group, 'ROLLBACK');
  // The first statement commits by itself, so its result must wait.
  assert.equal(settled('UPDATE t SET b = 22 WHERE a = 2', 'BEGIN'), false);
  ask(group, 'ROLLBACK');
  group.compare();
  assert.equal(group.node(1).value('SELECT group_concat(b) FROM t'), '22');
});
