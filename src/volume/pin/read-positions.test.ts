import assert from 'node:assert/strict';
import { test } from 'node:test';

import { must } from '../../base/pure/assert.ts';
import { type BaseFile, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { filesIn } from '../past/metadata-files.ts';
import { type MetadataPages, withMetadataSql } from '../past/metadata-sql.ts';
import { METADATA_FORMAT, METADATA_TABLES } from '../tables/metadata-schema.ts';
import { storedPositions, UNSTORED } from './proof.ts';
import { positionsIn } from './read-positions.ts';

const TABLES = METADATA_TABLES.map(([sql]) => sql);
const MOVED_IN = [...TABLES, `INSERT INTO volume VALUES (${METADATA_FORMAT}, 'id', NULL)`];
const FILE = "INSERT INTO inode (token) VALUES ('a')";

test('positionsIn() lists the files, except those whose database the cluster lacked', () => {
  const pages = stateAfter([
    ...MOVED_IN,
    "INSERT INTO inode (token) VALUES ('zero'), ('one'), ('far'), ('new'), ('lacked'), (NULL)",
    `INSERT INTO position VALUES
      ('zero', 0), ('one', 1), ('far', 1 << 50), ('lacked', NULL), ('deleted', 7)`,
  ]);
  const expected = new Map(Object.entries({ zero: 0, one: 1, far: 2 ** 50, new: UNSTORED }));
  assert.deepEqual(positionsIn(pages), expected);
  assert.deepEqual(positionsBySql(pages), expected);
});

// The trees of 20,000 files have three levels.
for (const count of [0, 1, 200, 20_000])
  test(`positionsIn() agrees with filesIn() on ${count} files`, () => {
    const pages = stateAfter([
      ...MOVED_IN,
      `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
        INSERT INTO inode (token) SELECT printf('%032x', i * 7919 % 20011) FROM n LIMIT ${count}`,
      `INSERT INTO position SELECT token, iif(ino % 5 = 0, NULL, ino * ino * ino)
        FROM inode WHERE ino % 7 != 0`,
      'DELETE FROM inode WHERE ino % 11 = 0',
    ]);
    assert.deepEqual(positionsIn(pages), positionsBySql(pages));
  });

test('positionsIn() reads no more pages for a volume with many other files', () => {
  const others = `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000)
    INSERT INTO inode (size) SELECT i FROM n`;
  const small = stateAfter([...MOVED_IN, FILE]);
  const large = stateAfter([...MOVED_IN, FILE, others]);
  assert.deepEqual(positionsIn(large), positionsIn(small));
  assert.equal(large.reads, small.reads);
});

for (const [what, statements] of [
  ['has no tables', []],
  ['is being moved in', [...TABLES, 'INSERT INTO volume VALUES (1, NULL, NULL)', FILE]],
] as const)
  test(`positionsIn() finds no files in a volume that ${what}`, () => {
    const pages = stateAfter(statements);
    assert.equal(positionsIn(pages).size, 0);
    assert.equal(positionsBySql(pages).size, 0);
  });

for (const [what, statement, code] of [
  ['a newer format', 'UPDATE volume SET format = format + 1', 'wrong-version'],
  ['a volume without its index of tokens', 'DROP INDEX inode_by_token', 'corrupt'],
] as const)
  test(`positionsIn() refuses ${what}`, () => {
    assert.throws(() => positionsIn(stateAfter([...MOVED_IN, FILE, statement])), { code });
  });

function positionsBySql(pages: MetadataPages): Map<string, number> {
  return storedPositions(filesIn(pages, []) ?? []);
}

function stateAfter(statements: readonly string[]): MetadataPages & BaseFile & { reads: number } {
  const stored = new Map<number, Buffer>();
  const pages = {
    pageCount: 0,
    reads: 0,
    view: (page: number) => must(stored.get(page), () => `The page ${page} is missing`),
    write(page: number, bytes: Uint8Array): void {
      stored.set(page, Buffer.from(bytes));
      pages.pageCount = Math.max(pages.pageCount, page);
    },
    read(page: number, into: Uint8Array, at: number): void {
      pages.reads++;
      pages.view(page).copy(into, at);
    },
  };
  withMetadataSql(pages, (run) => {
    for (const sql of [`PRAGMA page_size = ${PAGE_BYTES}`, ...statements]) run(sql);
  });
  return pages;
}
