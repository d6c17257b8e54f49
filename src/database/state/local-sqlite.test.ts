import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';

import { memoryShare } from '../../base/system/memory.ts';
import type { TestStatement } from '../../sqlite/execute/client.suite.ts';
import { clock, madeGroup, type TestGroup } from '../machine/group.suite.ts';
import { Overruns } from './local-sqlite.ts';

/** Creates a group whose leader has an empty cache and a disk on which each read takes `readMs`. */
function slowGroup(t: TestContext, readMs: number): TestGroup {
  const group = madeGroup();
  group.write([['INSERT INTO t (b) VALUES (?)', 'x']]);
  group.commit();
  group.leader.persist();
  const { disk } = group.restart(0);
  const { now } = clock;
  let slept = 0;
  clock.now = () => now.call(clock) + slept;
  disk.fault = ({ operation }) => {
    if (operation === 'read') slept += readMs;
    return null;
  };
  t.after(() => (clock.now = now));
  return group;
}

test('write() and read() move to a worker thread when the disk is slow', (t) => {
  const group = slowGroup(t, 6);
  assert.equal(group.leader.value('SELECT b FROM t'), 'x');
  assert.equal(group.execute(["UPDATE t SET b = 'y'"]), null);
  group.append(group.finish().entries);
  group.commit();
  assert.equal(group.node(1).value('SELECT b FROM t'), 'y');
});

test('write() stays on the main thread when the disk is fast', (t) => {
  const group = slowGroup(t, 1);
  assert.notEqual(group.execute(["UPDATE t SET b = 'y'"]), null);
});

test('write() gives only the first write of each kind more time', (t) => {
  const group = slowGroup(t, 0);
  const insert = [
    `INSERT INTO t (b) WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n
     WHERE x < 150) SELECT x FROM n`,
  ];
  let ms = clock.now();
  clock.now = () => (ms += 1);
  assert.notEqual(group.execute(insert), null);
  assert.equal(group.execute(insert), null);
});

test('write() moves only potentially slow statements to a worker thread', () => {
  const group = madeGroup();
  const rows = (count: number, value: string): string =>
    `INSERT INTO t (b) WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n
     WHERE x < ${count}) SELECT ${value} FROM n`;
  const cases: readonly (readonly [TestStatement, boolean])[] = [
    [rows(1000, 'x'), false],
    ['PRAGMA integrity_check', false],
    ['VACUUM', false],
    [rows(100_000, 'x'), true],
    [['INSERT INTO t (b) VALUES (?)', new Uint8Array(16_000)], false],
    [['INSERT INTO t (b) VALUES (?)', new Uint8Array(262_144)], false],
    [['INSERT INTO t (b) VALUES (?)', new Uint8Array(300_000)], true],
    [['INSERT INTO t (b) VALUES (upper(?))', 'x'.repeat(17_000)], true],
    ['CREATE VIRTUAL TABLE f USING fts5(a)', false],
    [['INSERT INTO f VALUES (?)', 'x '.repeat(9000)], true],
    // Few steps, but more pages than one entry should have.
    [rows(150, 'zeroblob(200000)'), true],
    // A statement that uses a large value must run on a worker thread. For example, `instr` can
    // take 1 s on a 64 KB value and cannot be interrupted, so it would block the main thread.
    ["SELECT instr(zeroblob(17000), x'01')", true],
  ];
  for (const [said, isLong] of cases) {
    const results = group.execute([said]);
    assert.equal(results === null, isLong, JSON.stringify(said).slice(0, 99));
    if (results === null) group.append(group.finish().entries);
  }
  group.compare();
});

test('write() gives a worker thread many short statements that together write much', () => {
  const group = madeGroup();
  const inserts = Array.from(
    { length: 80 },
    (_, at) => `INSERT INTO t (b) VALUES (zeroblob(${200_000 + at}))`,
  );
  assert.equal(group.execute(inserts), null);
  group.append(group.finish().entries);
  group.commit();
  assert.equal(group.node(1).value('SELECT count(*) FROM t'), 80);
});

test('onlyReads() returns false when the database cannot be read', (t) => {
  const { leader } = slowGroup(t, 0);
  const select = [{ sql: 'SELECT * FROM t', positional: [], named: [] }];
  leader.disk.fault = ({ operation }) => (operation === 'read' ? 'disk' : null);
  assert.equal(leader.machine.onlyReads(select), false);
  leader.disk.fault = null;
  assert.equal(leader.machine.onlyReads(select), true);
});

test('the page caches of 24 connections fit into the heap that they share', () => {
  const group = madeGroup();
  const [written] = group.write(['PRAGMA cache_size'], { rows: true }) as { values: number[][] }[];
  for (const size of [group.leader.value('PRAGMA cache_size'), written?.values[0]?.[0]])
    assert.ok(
      Number(size) < 0 && -Number(size) * 1024 * 24 < memoryShare('mainHeap'),
      String(size),
    );
});

/** Runs a text once for each of `outcomes`, and returns how often it was tried. */
function tries(overruns: Overruns, outcomes: readonly boolean[]): number {
  return outcomes.filter((isOverrun) => {
    const isTried = overruns.isWorthTrying('SELECT ?');
    if (isTried) overruns.note('SELECT ?', isOverrun);
    return isTried;
  }).length;
}

test('Overruns seldom tries a text that is always long, and notices when it becomes short', () => {
  const overruns = new Overruns();
  assert.equal(tries(overruns, Array<boolean>(160).fill(true)), 12);
  assert(overruns.isWorthTrying('SELECT 1'));
  assert.equal(tries(overruns, Array<boolean>(100).fill(false)), 100);
});

test('Overruns always tries a text that is only sometimes long', () => {
  const outcomes = Array.from({ length: 90 }, (_, at) => at % 3 > 0);
  assert.equal(tries(new Overruns(), outcomes), 90);
});
