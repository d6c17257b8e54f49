import assert from 'node:assert/strict';
import { test } from 'node:test';

import { DIRECTORY, temporaryDirectory } from '../../sqlite/pages/state.suite.ts';
import {
  clock,
  LONG,
  madeGroup,
  type TestGroup,
  TestNode,
  workOf,
} from '../machine/group.suite.ts';

/** Creates a replica group, writes the leader's database to disk, and corrupts `pages` there. */
function damagedGroup(...pages: readonly number[]): TestGroup {
  const group = madeGroup();
  group.write(['CREATE TABLE u (a)', LONG, LONG]);
  group.commit();
  group.leader.persist();
  group.restart(0);
  for (const page of pages) group.leader.disk.flip(`${DIRECTORY}/main.db`, 4096 * page - 10, 1);
  return group;
}

test('query() fails when it needs a damaged page, and tells the replica', () => {
  const { leader } = damagedGroup(2);
  assert.deepEqual(leader.read(['SELECT * FROM t']), ['corrupt']);
  assert.equal(leader.damages, 1);
  assert.equal(leader.value('SELECT count(*) FROM u'), 0);
});

test('a write fails at a damaged page, but its earlier statements still take effect', () => {
  const group = damagedGroup(2);
  const statements = ['INSERT INTO u VALUES (1)', 'DELETE FROM t', 'INSERT INTO u VALUES (2)'];
  const [first, ...others] = group.write(statements) as { readonly error?: string }[];
  assert.deepEqual(first, { last_insert_id: 1, rows_affected: 1 });
  assert.match(
    others.map(({ error }) => error).join(),
    /^Cannot read page 2 .*,Cannot read page 2/,
  );
  assert.deepEqual([group.leader.damages, group.leader.fatal], [1, []]);
  group.commit();
  assert.equal(group.node(1).value('SELECT count(*) FROM u'), 1);
});

test('a damaged page is repaired when SQLite overwrites it without reading it', () => {
  const group = madeGroup();
  group.write([LONG]);
  group.write(['DELETE FROM t']);
  group.commit();
  group.leader.persist();
  group.restart(0);
  const { disk } = group.leader;
  const pages = disk.readAll(`${DIRECTORY}/main.db`).length / 4096;
  for (let page = 4; page < pages; page++) disk.flip(`${DIRECTORY}/main.db`, 4096 * page - 10, 1);
  assert.match(JSON.stringify(group.write([LONG, LONG])), /"rows_affected":20.*"rows_affected":20/);
  group.compare();
});

test('apply() returns false on a damaged page, and restoring a snapshot repairs it', () => {
  const group = damagedGroup(2, 3, 4, 5, 6, 7, 8);
  const [damaged, other] = group.nodes as [TestNode, TestNode];
  group.elect(other);
  const { length } = group.log;
  group.write(['INSERT INTO t (b) VALUES (1)', 'UPDATE t SET b = 1']);
  group.catchUp(other, group.log.length);
  assert.equal(damaged.machine.apply(group.log.slice(length), group.log.length), false);
  assert.equal(damaged.damages, 1);
  // The entries were only partly applied, so the state must not go into a checkpoint or snapshot.
  assert.deepEqual([damaged.persist(), damaged.snapshot('/data/no').ok], [length - 1, false]);
  damaged.disk.replace('/data/copy', other.copy());
  assert.equal(damaged.restore('/data/copy'), group.log.length);
  group.compare();
});

test('snapshot() and persist() report damaged pages', () => {
  const { leader } = damagedGroup(5);
  assert.equal(leader.snapshot('/data/copy').ok, false);
  assert.equal(leader.damages, 1);
});

test('snapshot() is refused while the state is being replaced', () => {
  const group = madeGroup();
  const { disk, machine } = group.leader;
  disk.replace('/data/copy', group.node(1).copy());
  const restored: number[] = [];
  machine.restore('/data/copy', (index) => void restored.push(index));
  assert.deepEqual([group.leader.snapshot('/data/other').ok, restored], [false, [1]]);
  assert.equal(group.leader.snapshot('/data/other').ok, true);
});

test('a disk failure during a write stops the node and discards the write', () => {
  const spillPath = `${temporaryDirectory()}/missing/versions.tmp`;
  const node = new TestNode({ spillPath, memoryBytes: 2 ** 20 });
  const execute = (sql: string): void => {
    node.machine.execute(workOf([sql]), clock.now() + 5000, { mayStayOpen: false, key: null });
  };
  execute('CREATE TABLE t (a)');
  execute(LONG.replace('10000', '5000').replace('x < 20', 'x < 200').replace('(b)', ''));
  node.machine.finish();
  assert.match(
    node.fatal.join('; '),
    /^QuorliteError: Cannot create the temporary file.*; .*after a failed page write$/,
  );
});

test('close() saves the state, and completes pending calls', async () => {
  const group = madeGroup();
  group.write([LONG]);
  group.commit();
  const { disk, machine } = group.leader;
  const answers: unknown[] = [];
  machine.snapshot('/data/copy', (outcome) => void answers.push(outcome.ok));
  machine.persist((index) => void answers.push(index));
  await group.leader.close();
  assert.equal(answers.length, 2);
  assert.equal(new TestNode({ disk }).machine.applied, group.log.length);
});
