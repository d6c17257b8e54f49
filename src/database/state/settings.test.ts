import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { type BaseFile, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { ask, makeSqlite } from '../../sqlite/pages/connect.suite.ts';
import { PAGES_MAX } from '../../sqlite/pages/page-index.ts';
import { WRITER_SETTINGS } from '../../sqlite/pages/settings.ts';
import { PageVersions } from '../../sqlite/pages/versions.ts';
import { madeGroup } from '../machine/group.suite.ts';
import { sizeLimit } from './settings.ts';

/** The first page of a database that has `pageCount` pages and no tables. */
function firstPage(pageCount: number): Buffer {
  const page = Buffer.alloc(PAGE_BYTES);
  page.write('SQLite format 3');
  page.set([PAGE_BYTES >> 8, 0, 1, 1, 0, 64, 32, 32], 16);
  page.writeUInt32BE(pageCount, 28);
  page.set([0x0d, 0, 0, 0, 0, PAGE_BYTES >> 8], 100);
  return page;
}

for (const maxBytes of [0, 2 ** 40]) {
  test(`sizeLimit(${maxBytes}) lets a database use the last page of 64 GiB, and no more`, () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-size-'));
    const pageCount = PAGES_MAX - 2;
    const base: BaseFile = { pageCount, read: (_, into, at) => into.set(firstPage(pageCount), at) };
    const spill = { spillPath: join(folder.path, 'spill'), spillBytesMax: 2 ** 20 };
    const versions = new PageVersions({ base, committed: 0, memoryBytes: 2 ** 20, ...spill });
    const writer = makeSqlite({ open: (heap) => versions.openWriter(heap) }).open('main.db', {
      readOnly: false,
    });
    writer.exec(WRITER_SETTINGS.text + sizeLimit(maxBytes));
    writer.exec('CREATE TABLE a (x); CREATE TABLE b (x); INSERT INTO b VALUES (7)');
    assert.throws(() => writer.exec('CREATE TABLE c (x)'), /database or disk is full/);
    assert.equal(ask(writer, 'SELECT x, page_count FROM b, pragma_page_count'), `7 ${PAGES_MAX}`);
    writer.close();
  });
}

test('PRAGMA max_page_count reports the limit, and cannot raise it', () => {
  const group = madeGroup();
  group.write([`PRAGMA max_page_count = ${2 * PAGES_MAX}`]);
  const [result] = group.write(['PRAGMA max_page_count'], { rows: true });
  assert.deepEqual((result as { values: unknown }).values, [[PAGES_MAX]]);
  assert.equal(group.leader.value('PRAGMA max_page_count'), PAGES_MAX);
});
