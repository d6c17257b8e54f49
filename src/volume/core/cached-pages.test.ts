import assert from 'node:assert/strict';
import { test } from 'node:test';

import { CachedPages } from './cached-pages.ts';

const MIB = 1_048_576;

/** Reads `size` bytes, and returns the number of flushes before an eviction begins, or null. */
function flushesBeforeEviction(pages: CachedPages, size = 4096): number | null {
  pages.onUsed(size);
  for (let count = 0; count < 10_000; count++) {
    if (pages.onFlushed({ size, nowMs: 200 * count }) && pages.beginEviction()) return count;
    assert.equal(pages.isEmpty, false);
  }
  return null;
}

test('CachedPages keeps a larger cache for longer, and a very large one for good', () => {
  const sizes = [4096, MIB, 64 * MIB, 65 * MIB];
  const counts = sizes.map((size) => flushesBeforeEviction(new CachedPages(), size));
  assert.deepEqual(counts, [5, 64, 4096, null]);
});

test('CachedPages evicts a file that is read again ever more rarely', () => {
  const pages = new CachedPages();
  for (const seconds of [1, 2, 4, 8, 16, 32, 64, 64]) {
    assert.equal(flushesBeforeEviction(pages), 5 * seconds);
    pages.endEviction();
    assert.equal(pages.isEmpty, true);
  }
});

test('CachedPages counts a page that arrives during an eviction', () => {
  const pages = new CachedPages();
  assert.equal(flushesBeforeEviction(pages), 5);
  pages.onUsed(4096);
  pages.endEviction();
  assert.equal(pages.isEmpty, false);
});

test('CachedPages tries an eviction that keeps failing ever more rarely', () => {
  const pages = new CachedPages();
  pages.onUsed(4096);
  let attempts = 0;
  for (let nowMs = 0; nowMs < 3_600_000; nowMs += 200) {
    if (!pages.onFlushed({ size: 4096, nowMs })) continue;
    attempts++;
    pages.endEviction();
  }
  assert.equal(attempts, 61);
});
