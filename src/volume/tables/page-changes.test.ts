import assert from 'node:assert/strict';
import { test } from 'node:test';

import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { emptyFirstPage, toPlain } from '../../sqlite/pages/first-page.ts';
import { changesOf, pagesAfter } from './page-changes.ts';
import { type NumberedPage, partOf } from './page-parts.ts';

/** A database whose further pages are each filled with one of `fills`. */
function databaseOf(...fills: number[]) {
  const first = Buffer.from(emptyFirstPage());
  toPlain(first, false);
  first.writeUInt32BE(1 + fills.length, 28);
  const pages = [first, ...fills.map((fill) => Buffer.alloc(PAGE_BYTES, fill))];
  const read = (page: number, into: Uint8Array, at: number) => into.set(pages[page - 1] ?? [], at);
  const numbered = pages.map((content, at): NumberedPage => [at + 1, content]);
  return { pageCount: pages.length, read, pages, numbered };
}

const BEFORE = databaseOf(1, 2, 3);

for (const [what, after, numbers] of [
  ['changes a page', databaseOf(1, 9, 3), [3]],
  ['adds pages, also of zeros', databaseOf(1, 2, 9, 0, 5), [1, 4, 5, 6]],
  ['cuts pages off', databaseOf(9), [1, 2]],
] as const)
  test(`pagesAfter() repeats a commit that ${what}, and only once`, () => {
    const changes = changesOf(partOf(after.numbered), BEFORE);
    assert.equal(changes.pageCount, after.pageCount);
    const expected = numbers.map((page) => after.numbered[page - 1]);
    assert.deepEqual(pagesAfter(changes, BEFORE), expected);
    assert.equal(pagesAfter(changes, after), null);
  });

test('pagesAfter() refuses a database with another size, or another changed page', () => {
  const changes = changesOf(partOf(databaseOf(1, 9, 3).numbered), BEFORE);
  for (const other of [databaseOf(1, 2, 3, 4), databaseOf(1), databaseOf(1, 7, 3)])
    assert.equal(pagesAfter(changes, other), null);
});

test('changesOf() takes about as many bytes as have changed', () => {
  const after = databaseOf(1, 2, 3);
  after.pages[2]?.fill(9, 1000, 1100);
  assert.ok(changesOf(partOf(after.numbered), BEFORE).body.length < 120);
});
