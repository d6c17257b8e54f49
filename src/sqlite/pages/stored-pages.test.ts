import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checksum } from '../../base/disk/crc.ts';
import { DamagedPage, PAGE_BYTES } from './base-file.ts';
import { PageSums } from './page-sums.ts';
import { StoredPages } from './stored-pages.ts';

const OLD = new Uint8Array(PAGE_BYTES).fill(1);
const NEW = new Uint8Array(PAGE_BYTES).fill(2);

test('StoredPages.read() retries during a concurrent write, and returns a whole page', () => {
  const sums = new PageSums();
  sums.set(2, checksum(OLD));
  sums.pageCount = 2;
  const finish = (): void => {
    sums.set(2, checksum(NEW));
    sums.end();
  };
  // Each pair scripts one read of the fake file. It holds the bytes to return, and a function that
  // simulates what a concurrent writer does right after that read.
  const reads: [Uint8Array, () => void][] = [
    [OLD.with(0, 9), () => sums.begin()],
    [NEW.with(0, 9), () => {}],
    [NEW, () => {}],
    [NEW, finish],
    [NEW, () => {}],
  ];
  const read = (into: Uint8Array): number => {
    const [bytes, then] = reads.shift() ?? [OLD, () => {}];
    into.set(bytes);
    then();
    return bytes.length;
  };
  const pages = new StoredPages({ read }, sums);
  const into = new Uint8Array(2 * PAGE_BYTES);
  pages.read(2, into, PAGE_BYTES);
  assert.deepEqual(into.subarray(PAGE_BYTES), NEW);
  assert.equal(reads.length, 1);
  assert.throws(() => {
    reads.splice(0, 1, [OLD, () => {}]);
    pages.read(2, into, 0);
  }, new DamagedPage(2));
});

test('StoredPages.read() reports an unreadable page as damaged', () => {
  const sums = new PageSums();
  sums.pageCount = 3;
  const read = (): number => {
    throw new Error('input/output error');
  };
  const pages = new StoredPages({ read }, sums);
  assert.throws(() => pages.read(3, new Uint8Array(PAGE_BYTES), 0), new DamagedPage(3));
});
