import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';

import { ChangesReader } from '../../sqlite/rows/reader.ts';
import {
  clock,
  LONG,
  madeGroup,
  runnerThread,
  type TestGroup,
  workOf,
} from '../machine/group.suite.ts';
import { unpackBody } from './entry.ts';

/** Creates a group with a table of several megabytes. */
function largeGroup(): TestGroup {
  const group = madeGroup(1);
  group.write([
    `INSERT INTO t (b) WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n
     WHERE x < 50000) SELECT hex(randomblob(50)) FROM n`,
  ]);
  group.commit();
  return group;
}

test('SQLite checks the time limit of a long statement even while it sorts', (t) => {
  const group = largeGroup();
  const { now } = clock;
  t.after(() => (clock.now = now));
  let checks = 0;
  clock.now = () => {
    checks++;
    return now.call(clock);
  };
  for (const sql of ['SELECT a FROM t ORDER BY b', 'SELECT DISTINCT b || a FROM t']) {
    checks = 0;
    group.leader.read([sql]);
    assert(checks > 100, `only ${checks} time limit checks during ${sql}`);
  }
  checks = 0;
  group.write(['CREATE INDEX i ON t (b)']);
  assert(checks > 100, `only ${checks} time limit checks during CREATE INDEX`);
});

test('large sorts use temporary files', () => {
  const { leader } = largeGroup();
  const sql = `SELECT sum(n) FROM (SELECT row_number() OVER (ORDER BY c) AS n
    FROM (SELECT printf('%s %.*c', b, 300, 'x') AS c FROM t))`;
  assert.equal(leader.value(sql), 1_250_025_000);
  fs.rmdirSync(leader.directory);
  assert.equal(leader.value(sql), 'disk');
});

test('a long write records its rows after another connection has changed the schema', () => {
  const group = madeGroup(1);
  group.write([LONG]);
  group.write(['CREATE TABLE fresh(b)']);
  group.commit();
  const before = group.committed;
  group.write([LONG.replace('INTO t', 'INTO fresh')]);
  group.commit();
  const [record] = group.leader.machine.changes.read(before)?.records ?? [];
  const bytes = record === undefined ? null : unpackBody(record);
  assert(bytes instanceof Uint8Array);
  assert.equal(new ChangesReader(bytes).tables[0]?.name, 'fresh');
});

test('ALTER TABLE knows the columns that another connection has added or dropped', () => {
  const group = madeGroup(1);
  const onThread = 'PRAGMA defer_foreign_keys = ON;';
  group.write([LONG]);
  for (const count of [1, 0, 1, 0]) {
    group.write([count === 1 ? 'ALTER TABLE t ADD c' : `${onThread} ALTER TABLE t DROP c`]);
    group.commit();
    assert.equal(
      group.leader.value("SELECT count(*) FROM pragma_table_info('t') WHERE name = 'c'"),
      count,
    );
  }
});

test('one thread keeps the open transactions of several databases apart', () => {
  const thread = runnerThread();
  const groups = [0, 1, 2].map(() => madeGroup(1, { thread }));
  const ask = (group: TestGroup, ...texts: string[]): void => {
    group.start(workOf(texts), { mayStayOpen: true, key: null });
    group.append(group.finish().entries);
  };
  for (const round of [1, 2]) {
    for (const group of groups) ask(group, 'BEGIN', LONG);
    for (const [at, group] of groups.entries()) ask(group, `UPDATE t SET b = ${at} || b`);
    for (const [at, group] of groups.entries()) ask(group, at === 1 ? 'ROLLBACK' : 'COMMIT');
    for (const group of groups) group.compare();
    const sql =
      'SELECT count(*) || coalesce(min(substr(b, 1, 1)) || max(substr(b, 1, 1)), char()) FROM t';
    const values = groups.map(({ leader }) => leader.value(sql));
    assert.deepEqual(values, [`${20 * round}00`, '0', `${20 * round}22`]);
  }
});
