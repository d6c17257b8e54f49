// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import { below, type Random, Sfc32 } from '../../base/pure/prng.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import {
  decodePageOutcome,
  type PageRequest,
  workOfPages,
} from '../../sqlite/request/page-change.ts';
import { ROLLBACK } from '../state/long-work.ts';
import { madeGroup, TestGroup } from './group.suite.ts';

const INSERT = 'INSERT INTO t (b) VALUES (1)';

/** Returns a copy of a committed page. */
function pageOf(group: TestGroup, page: number): Buffer {
  const content = Buffer.alloc(PAGE_BYTES);
  const pinned = group.leader.machine.pinPages();
  pinned.read(page, content, 0);
  pinned.release();
  return content;
}

/** Commits one page as a client. @throws the leader's refusal */
function send(group: TestGroup, page: number, content: Buffer): void {
  const pages = Buffer.concat([Buffer.alloc(4), content]);
  pages.writeUInt32LE(page);
  const requests: PageRequest[] = [
    { kind: 'lock', writer: 0 },
    { kind: 'part', pages, rows: NO_BYTES, isLast: true },
  ];
  for (const request of requests) {
    group.start(workOfPages(request), { mayStayOpen: true, key: null });
    const { entries, result } = group.finish();
    group.append(entries);
    decodePageOutcome(result);
  }
  group.commit();
}

test('page 1 of a file in WAL mode is stored so that SQL reads and writes it', () => {
  const group = madeGroup();
  send(group, 1, pageOf(group, 1).fill(2, 18, 20));
  group.write([INSERT]);
  group.compare();
  assert.equal(group.node(1).value('SELECT count(*) FROM t'), 1);
});

test('a header that the node cannot use is refused with the reason', () => {
  const group = madeGroup();
  const cases: [offset: number, byte: number, reason: RegExp][] = [
    [0, 0, /not a SQLite database/],
    [16, 0x20, /8192 bytes/],
    [18, 3, /file format/],
    [19, 3, /file format/],
    [20, 8, /reserves 8 bytes/],
    [21, 0, /file format/],
    [31, 0, /does not state its size/],
    [47, 5, /file format/],
    [59, 2, /UTF-8/],
  ];
  for (const [offset, byte, message] of cases) {
    const page = pageOf(group, 1).fill(byte, offset, offset + 1);
    assert.throws(() => send(group, 1, page), { code: 'invalid-request', message });
  }
  group.write([INSERT]);
  group.compare();
  assert.equal(group.node(1).value('SELECT count(*) FROM t'), 1);
});

test('the pages of a refused request do not reach the next commit', () => {
  const group = madeGroup();
  const sound = pageOf(group, 2);
  // The second page has the number 0.
  const twoPages = Buffer.concat([Buffer.alloc(PAGE_BYTES, 0xff), Buffer.alloc(4 + PAGE_BYTES)]);
  assert.throws(() => send(group, 2, twoPages), /page 0 follows page 2/);
  send(group, 2, sound);
  assert.deepEqual(pageOf(group, 2), sound);
});

test('SQL fails on a malformed schema, until the client repairs it', () => {
  const group = madeGroup();
  const sound = pageOf(group, 1);
  send(group, 1, Buffer.from(sound).fill(0xff, 100));
  assert.match(JSON.stringify(group.write([INSERT])), /malformed/);
  group.compare();
  send(group, 1, sound);
  group.write([INSERT]);
  group.compare();
  assert.equal(group.node(1).value('SELECT count(*) FROM t'), 1);
});

const SCHEMA = `CREATE TABLE t (a INTEGER PRIMARY KEY AUTOINCREMENT, b);
  CREATE INDEX i ON t (b);
  CREATE TABLE w (k PRIMARY KEY, v) WITHOUT ROWID;
  CREATE VIRTUAL TABLE f USING fts5 (x);
  WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n WHERE x < 12)
    INSERT INTO t (b) SELECT printf('%.*c', x * 450, 'x') FROM n;
  INSERT INTO w SELECT a, a FROM t;
  INSERT INTO f VALUES ('one two');
  DELETE FROM t WHERE a % 3 = 0;
  ANALYZE`;

const WRITES = [
  'INSERT INTO t (b) VALUES (zeroblob(9000))',
  "UPDATE t SET b = b || 'y'",
  'DELETE FROM t WHERE a > 4',
  'BEGIN; UPDATE w SET v = v + 1; COMMIT',
  'DELETE FROM w',
  "INSERT INTO f VALUES ('three')",
  'CREATE TABLE u AS SELECT * FROM w',
  'CREATE TEMP TABLE u (a)',
  'ALTER TABLE w ADD c DEFAULT 1',
  'ALTER TABLE w DROP v',
  'DROP TABLE t',
  'ANALYZE',
  'VACUUM',
];

test('no content of a page stops a node, or makes the nodes differ', async () => {
  for (let seed = 1; seed <= 30; seed++) {
    const random = new Sfc32(seed, 0);
    const group = new TestGroup(2);
    group.write([SCHEMA]);
    group.commit();
    for (let count = 0; count < 4; count++) {
      const pageCount = group.leader.machine.bytes / PAGE_BYTES;
      const page = below(random, 4) === 0 ? 1 : 1 + below(random, pageCount);
      send(group, page, damaged(pageOf(group, page), page === 1, random));
    }
    for (let count = 0; count < 10; count++) {
      const sql = pick(random, WRITES);
      group.write([sql]);
      assert.deepEqual(group.leader.fatal, [], `seed ${seed}: ${sql}`);
    }
    group.commit();
    group.node(1).read(['SELECT * FROM t', 'PRAGMA integrity_check']);
    group.node(1).persist();
    const damages = group.nodes.map((node) => node.damages);
    assert.deepEqual(damages, [0, 0], `seed ${seed}`);
    group.restart(1);
    group.compare();
    for (const node of group.nodes) await node.close();
  }
});

/** The bytes of the free list, the cache size and auto-vacuum in the header. */
const UNCHECKED = [32, 35, 36, 39, 48, 55, 67];

/** Changes a few bytes, where a page has its pointers and its cells. */
function damaged(content: Buffer, isFirst: boolean, random: Random): Buffer {
  for (let left = 1 + below(random, 3); left > 0; left--) {
    const offsets = [(isFirst ? 100 : 0) + below(random, 24), PAGE_BYTES - 1 - below(random, 100)];
    if (isFirst) offsets.push(pick(random, UNCHECKED), PAGE_BYTES - 1 - below(random, 900));
    content[pick(random, offsets)] = below(random, pick(random, [3, 30, 256]));
  }
  return content;
}

function pick<T>(random: Random, items: readonly T[]): T {
  return items[below(random, items.length)] as T;
}

test("the rollback of a volume's commit discards its parts, also uncommitted ones", () => {
  const group = madeGroup();
  const terms = { mayStayOpen: true, key: null };
  const { limits } = group.leader;
  group.leader.machine.setHeader({
    revision: 1,
    epoch: 0,
    isSealed: false,
    limits,
    writer: 1,
    isOfVolume: true,
  });
  group.append([group.leader.machine.finish()]);
  group.commit();
  const before = pageOf(group, 1);
  const parts = [1, 2].map((page): PageRequest => {
    const pages = Buffer.concat([Buffer.of(page, 0, 0, 0), pageOf(group, page).fill(7, 900, 999)]);
    return { kind: 'part', pages, rows: NO_BYTES, isLast: false };
  });
  for (const request of [{ kind: 'lock', writer: 1 } as const, ...parts]) {
    group.start({ ...workOfPages(request), writer: 1 }, terms);
    group.append(group.finish().entries);
  }
  assert.equal(group.log.length, group.committed + 1);
  group.start(ROLLBACK, terms);
  const outcomes = group.runRest();
  group.commit();
  group.append(must(outcomes[0], () => 'The rollback has not ended').entries);
  group.compare();
  assert.deepEqual(pageOf(group, 1), before);
  assert.equal(group.node(1).persist(), group.log.length);
});
