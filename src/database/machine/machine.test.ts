import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodeText } from '../../base/pure/bytes.ts';
import { parse } from '../../sqlite/execute/client.suite.ts';
import { NoThreadError } from '../state/long-work.ts';
import { clock, LONG, madeGroup, type TestGroup, type TestNode, workOf } from './group.suite.ts';

const STAYS_OPEN = { mayStayOpen: true, key: null };
const COUNT = 'SELECT count(*) FROM t';

test('the changes of execute() are invisible to readers until their entry is committed', () => {
  const group = madeGroup();
  const results = group.write([['INSERT INTO t (b) VALUES (?)', 'x'], 'SELECT 1']);
  assert.deepEqual(results[0], { last_insert_id: 1, rows_affected: 1 });
  assert.equal(group.leader.value(COUNT), 0);
  group.compare();
  assert.deepEqual([group.leader.value(COUNT), group.node(1).value(COUNT)], [1, 1]);
});

test('a write can follow a long write whose entries are partly committed', () => {
  const group = madeGroup();
  assert.equal(group.execute([LONG]), null);
  const { entries } = group.finish();
  const before = group.log.length;
  group.append(entries);
  assert(group.log.length > before + 2);
  group.commit(before + 1);
  group.write(['INSERT INTO t (b) VALUES (1)']);
  assert.equal(group.leader.value(COUNT), 0);
  group.compare();
  assert.equal(group.node(1).value(COUNT), 21);
});

test('an empty entry discards the incomplete transaction of an earlier leader', () => {
  const group = madeGroup(3);
  group.execute([LONG]);
  const before = group.log.length;
  group.append(group.finish().entries);
  group.elect(group.node(1), before + 2);
  assert.deepEqual([group.leader.machine.hasUnfinished, group.leader.persist()], [true, before]);
  // Make the new leader append a log entry that contains no changes.
  group.append([group.leader.machine.finish()]);
  group.commit();
  assert.equal(group.leader.machine.hasUnfinished, false);
  assert.equal(group.leader.persist(), group.log.length);
  assert.equal(group.leader.value(COUNT), 0);
  group.write(['INSERT INTO t (b) VALUES (1)']);
  group.compare();
});

test('persist() saves only complete transactions, and a restart replays the rest', () => {
  const group = madeGroup();
  group.execute([LONG]);
  const before = group.log.length;
  group.append(group.finish().entries);
  group.commit(before + 2);
  assert.deepEqual(
    group.nodes.map((node) => node.persist()),
    [before, before],
  );
  group.catchUp(group.restart(1));
  group.compare();
  assert.equal(group.node(1).value(COUNT), 20);
});

test('follow() abandons a running worker job and ignores its result', () => {
  const group = madeGroup();
  group.execute([LONG]);
  const old = group.leader;
  const finished = group.runRest();
  group.elect(group.node(1));
  group.write(['INSERT INTO t (b) VALUES (1)']);
  group.commit();
  old.work.run();
  assert.deepEqual(finished, []);
  group.elect(old);
  group.write([LONG]);
  group.compare();
  assert.equal(old.value(COUNT), 21);
});

function failRest(group: TestGroup, error = new Error('no')) {
  const outcomes = group.runRest();
  group.leader.work.fail(error);
  assert(outcomes[0]?.kind === 'whole');
  return outcomes[0];
}

test('a write without a thread is refused, and runs when it is repeated with its key', () => {
  const group = madeGroup();
  const key = { client: 'a', number: 1, received: 0, since: 1, digest: '' };
  const terms = { mayStayOpen: false, key };
  const work = workOf(['INSERT INTO t (b) VALUES (1)', LONG]);
  group.start(work, terms);
  const outcomes = group.runRest();
  group.leader.work.fail(new NoThreadError('timeout', 'no'));
  assert(outcomes[0]?.kind === 'refused');
  assert.deepEqual([...outcomes[0].entries], []);
  group.start(work, terms);
  group.append(group.finish().entries);
  group.compare();
  assert.equal(group.leader.value(COUNT), 21);
});

test('a write without a thread keeps the results of the statements that have committed', () => {
  const group = madeGroup();
  assert.equal(group.execute(['INSERT INTO t (b) VALUES (1)', LONG]), null);
  const { result } = failRest(group, new NoThreadError('timeout', 'no'));
  assert.deepEqual(parse(result), [{ last_insert_id: 1, rows_affected: 1 }, { error: 'no' }]);
});

test('a worker failure fails the remaining statements and discards its changes', () => {
  const group = madeGroup();
  const statements = ['INSERT INTO t (b) VALUES (1)', `${LONG}; ${LONG}`, 'SELECT 1'];
  assert.equal(group.execute(statements), null);
  const { entries, result } = failRest(group);
  group.append(entries);
  const [first, ...others] = parse(result);
  assert.deepEqual(first, { last_insert_id: 1, rows_affected: 1 });
  assert.deepEqual(others, [{ error: 'no' }, { error: 'no' }]);
  group.compare();
  assert.equal(group.leader.value(COUNT), 1);
});

test('PRAGMA foreign_keys applies on all nodes once it is committed', () => {
  const group = madeGroup();
  const ask = (): unknown[] => group.nodes.map((node) => node.value('PRAGMA foreign_keys'));
  group.write(['PRAGMA foreign_keys = ON']);
  assert.deepEqual(ask(), [0, 0]);
  group.elect(group.node(1), group.committed);
  assert.deepEqual(ask(), [0, 0]);
  // A PRAGMA in a request that runs on a worker thread is replicated too.
  group.write(['PRAGMA foreign_keys = ON', LONG, 'CREATE TABLE u (t REFERENCES t)']);
  group.commit();
  assert.deepEqual(ask(), [1, 1]);
  group.restart(0).persist();
  group.commit();
  assert.deepEqual(ask(), [1, 1]);
  group.elect(group.node(0));
  assert.match(JSON.stringify(group.write(['INSERT INTO u VALUES (99)'])), /FOREIGN KEY/);
  group.compare();
});

test("execute() keeps 'now' from a small step back of the clock, and follows a large one", (t) => {
  const group = madeGroup();
  const insert = "INSERT INTO t (b) VALUES (unixepoch('now', 'subsec'))";
  const { calendar } = clock;
  t.after(() => (clock.calendar = calendar));
  clock.calendar = () => 2_000_000_000_000;
  group.write([insert]);
  clock.calendar = () => 2_000_000_000_000 - 4000;
  group.write([insert]);
  group.elect(group.node(1));
  group.write([insert]);
  clock.calendar = () => 1_000_000_000_000;
  group.write([insert]);
  group.commit();
  assert.equal(
    group.leader.value('SELECT group_concat(DISTINCT b) FROM t'),
    '2000000000.0,1000000000.0',
  );
});

test('apply() stops the node on an entry from a newer quorlite', () => {
  for (const at of [0, 1, 2, 3]) {
    const group = madeGroup();
    const { fatal, machine } = group.node(1);
    group.write(['INSERT INTO t (b) VALUES (1)']);
    const [entry] = group.log.slice(machine.applied);
    assert(entry !== undefined);
    const data = Uint8Array.from(entry.data);
    data[at] = 99;
    assert.equal(machine.apply([{ ...entry, data }], entry.index), false);
    assert.equal(machine.applied, entry.index - 1);
    assert.match(fatal.join(), /written by a newer quorlite.*Update this node$/);
  }
});

test('the database contains only objects that clients have created', () => {
  const group = madeGroup();
  group.write([LONG]);
  group.commit();
  group.leader.persist();
  group.restart(0);
  for (const sql of [
    'SELECT group_concat(name) FROM sqlite_schema',
    "SELECT group_concat(name) FROM pragma_table_list WHERE name NOT LIKE 'sqlite_%'",
  ])
    assert.deepEqual(
      group.nodes.map((node) => node.value(sql)),
      ['t', 't'],
    );
  assert.equal(group.leader.value('SELECT group_concat(name) FROM pragma_database_list'), 'main');
});

test('contentHash() is the same on all nodes for a snapshot kept by holdNext()', () => {
  const group = madeGroup();
  const hash = (node: TestNode, index: number): string => {
    const hashes: string[] = [];
    node.machine.contentHash(index, {
      resolve: (text) => void hashes.push(text),
      reject: ({ code }) => void hashes.push(code),
    });
    clock.drain();
    return hashes.join();
  };
  group.leader.machine.holdNext();
  group.write([LONG.replace('10000', '100')]);
  const index = group.log.length;
  group.write(['DELETE FROM t']);
  group.commit();
  group.leader.persist();
  const [first, other] = group.nodes.map((node) => hash(node, index));
  assert.match(first ?? '', /^[0-9a-f]{64}$/);
  assert.equal(other, first);
  assert.equal(hash(group.leader, index), 'not-ready');
  assert.equal(hash(group.leader, index + 1), 'not-ready');
});

/** Sends the next request of a transaction. Returns the transaction's state and the results. */
function goOn(group: TestGroup, texts: readonly string[]): readonly [...unknown[]] {
  group.start(workOf(texts, { rows: true }), STAYS_OPEN);
  const { entries, result, transaction } = group.finish();
  group.append(entries);
  return [transaction, ...parse(result)];
}

test('a transaction stays open between requests, and is in the log once it is committed', () => {
  const group = madeGroup();
  const { length } = group.log;
  assert.deepEqual(goOn(group, ['BEGIN', 'INSERT INTO t (b) VALUES (1)'])[0], 'open');
  assert.match(JSON.stringify(goOn(group, [COUNT])), /open.*\[\[1\]\]/);
  assert.deepEqual([group.log.length, group.leader.value(COUNT)], [length, 0]);
  assert.equal(goOn(group, ['INSERT INTO t (b) VALUES (2)', 'COMMIT'])[0], 'none');
  group.compare();
  assert.deepEqual([group.log.length, group.leader.value(COUNT)], [length + 1, 2]);
});

test('changes before BEGIN enter the log before the rest of the request runs', () => {
  const group = madeGroup();
  const [first, ...others] = ['INSERT INTO t (b) VALUES (0)', LONG, 'BEGIN', 'DELETE FROM t'];
  const { machine } = group.leader;
  const work = workOf([first ?? '', ...others]);
  group.start(work, STAYS_OPEN);
  group.append([machine.finish()]);
  const before = group.finishPart();
  group.append(before.entries);
  assert(before.kind === 'part' && before.rest.isSplit);
  const after = group.finish();
  assert.deepEqual([[...after.entries], after.transaction], [[], 'open']);
  group.commit();
  assert.equal(group.leader.value(COUNT), 21);
  assert.equal(goOn(group, ['ROLLBACK'])[0], 'none');
  group.compare();
  assert.equal(group.leader.value(COUNT), 21);
});

test('an open transaction is discarded when the leader changes', () => {
  const group = madeGroup();
  goOn(group, ['BEGIN', 'INSERT INTO t (b) VALUES (1)']);
  const [old] = group.nodes;
  group.elect(group.node(1));
  group.write(['INSERT INTO t (b) VALUES (2)']);
  group.elect(old ?? group.leader);
  assert.equal(group.write([LONG]).length, 1);
  group.compare();
  assert.equal(group.leader.value(COUNT), 21);
});

test('a transaction sees the writes made since the previous transaction ended', () => {
  const group = madeGroup();
  const insert = ['INSERT INTO t (b) VALUES (1)'];
  group.write(insert);
  for (let count = 1; count < 4; count++) {
    assert.match(JSON.stringify(goOn(group, ['BEGIN', COUNT])), new RegExp(`\\[\\[${count}\\]\\]`));
    assert.equal(goOn(group, ['ROLLBACK'])[0], 'none');
    group.write(insert);
  }
  goOn(group, ['BEGIN', ...insert]);
  goOn(group, ['COMMIT']);
  group.compare();
  assert.equal(group.leader.value(COUNT), 5);
});

test('a transaction does not see uncommitted changes that a leader change discarded', () => {
  const group = madeGroup();
  const { committed, leader } = group;
  goOn(group, ['BEGIN', 'CREATE TABLE lost (a)', 'CREATE INDEX i ON t (b)']);
  goOn(group, ['COMMIT']);
  group.elect(group.node(1), committed);
  group.write(['CREATE TABLE kept (a)', 'CREATE TABLE other (a)']);
  group.elect(leader);
  const statements = ['BEGIN', 'INSERT INTO kept VALUES (1)', 'INSERT INTO lost VALUES (2)'];
  assert.match(JSON.stringify(goOn(group, statements)), /no such table: lost/);
  goOn(group, ['COMMIT']);
  group.compare();
  assert.equal(group.leader.value('SELECT a FROM kept'), 1);
});

test('a worker failure aborts its open transaction', () => {
  const group = madeGroup();
  goOn(group, ['BEGIN', LONG]);
  group.start(workOf(['INSERT INTO t (b) VALUES (1)']), STAYS_OPEN);
  const { entries, result, transaction } = failRest(group);
  assert.deepEqual([[...entries], parse(result), transaction], [[], [{ error: 'no' }], 'lost']);
  group.write(['INSERT INTO t (b) VALUES (3)']);
  group.compare();
  assert.equal(group.leader.value(COUNT), 1);
});

test('a database cannot grow beyond its limit, but can shrink when it is full', () => {
  const group = madeGroup();
  const limited = { ...group.leader.limits, maxBytes: 65_536 };
  group.leader.limits = limited;
  const fill = 'INSERT INTO t (b) SELECT randomblob(5000) FROM t';
  const full = /^database or disk is full: the database has reached its size limit; delete data/;
  group.write(["INSERT INTO t (b) VALUES ('x')"]);
  const results = Array.from({ length: 6 }, () => group.write([fill])[0]);
  assert.match((results.at(-1) as { readonly error: string }).error, full);
  group.commit();
  const pages = Number(group.leader.value('SELECT page_count FROM pragma_page_count'));
  assert(pages > 8 && pages <= 16, `${pages} pages`);
  assert.equal(group.execute([LONG]), null);
  assert.match(decodeText(group.finish().result), /database or disk is full/);
  assert('rows_affected' in (group.write(['DELETE FROM t'])[0] as object));
  group.leader.limits = { ...limited, maxBytes: 0 };
  group.write([['INSERT INTO t (b) VALUES (zeroblob(?))', 100_000]]);
  group.compare();
  assert.equal(group.leader.value(COUNT), 1);
});

test('a temporary table exists only until the end of the request that created it', () => {
  const group = madeGroup();
  const statements = [
    'CREATE TEMP TABLE x (a); INSERT INTO x VALUES (1)',
    'INSERT INTO t (b) SELECT a FROM x',
  ];
  assert.doesNotMatch(JSON.stringify(group.write(statements)), /error/);
  assert.match(JSON.stringify(group.write(['INSERT INTO x VALUES (1)', LONG])), /no such table: x/);
  group.compare();
  assert.equal(group.leader.value(COUNT), 21);
});

test('the change history survives a checkpoint right after an abandoned transaction', () => {
  const group = madeGroup();
  group.execute([LONG]);
  const before = group.log.length;
  group.append(group.finish().entries);
  group.elect(group.node(1), before + 2);
  // The new leader has only part of the transaction in its log. `finish()` discards that part.
  group.leader.machine.finish();
  assert.equal(group.leader.persist(), before + 2);
  assert.equal(group.restart(1).machine.changes.read(0)?.records.length, 1);
});

test('a command is split only if its first statements can commit without the rest', () => {
  const areSplit = [{ transaction: false }, { transaction: true }].map((options) => {
    const group = madeGroup();
    group.execute(['INSERT INTO t (b) VALUES (1)', LONG], options);
    return group.rest?.isSplit;
  });
  assert.deepEqual(areSplit, [true, false]);
});
