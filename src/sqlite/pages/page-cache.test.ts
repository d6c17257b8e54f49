import assert from 'node:assert/strict';
import { test } from 'node:test';

import { below, Sfc32 } from '../../base/pure/prng.ts';
import { type BaseFile, DamagedPage, PAGE_BYTES } from './base-file.ts';
import { CachedPages, PageCache } from './page-cache.ts';
import {
  DIRECTORY,
  openState,
  RecordedVersions,
  save,
  someImages,
  stateDisk,
} from './state.suite.ts';

const PAGES = 100;

function cacheOf(slots: number, fileBytesMin = 0): PageCache {
  return new PageCache({ bytes: slots * PAGE_BYTES, fileBytesMin });
}

/** A file in which each page begins with a number. `onRead` stands for another thread. */
function fileIn(cache: PageCache) {
  const values = Array.from({ length: PAGES + 1 }, () => 0);
  const state = { writeSequence: 0, reads: 0, onRead: (_page: number) => {} };
  const read = (page: number, into: Uint8Array, at: number): void => {
    new DataView(into.buffer).setUint32(at, values[page] as number);
    state.reads++;
    state.onRead(page);
  };
  const cached = new CachedPages({ pageCount: PAGES, read }, state, cache.addFile('one path'));
  return { values, state, cached };
}

function pageOf(file: BaseFile, page: number): Buffer {
  const bytes = Buffer.alloc(PAGE_BYTES + 8);
  file.read(page, bytes, 8);
  return bytes.subarray(8);
}

test('CachedPages keeps scattered pages, but neither a scan nor a small file', () => {
  const readsAgain = (cache: PageCache, stride: number): number => {
    const { state, cached } = fileIn(cache);
    for (let at = 0; at < 2 * PAGES; at++) pageOf(cached, 1 + ((at * stride) % PAGES));
    return state.reads - PAGES;
  };
  assert.equal(readsAgain(cacheOf(PAGES), 37), 0);
  assert(readsAgain(cacheOf(PAGES), 1) > 0.9 * PAGES);
  assert.equal(readsAgain(cacheOf(PAGES, PAGES * PAGE_BYTES + 1), 37), PAGES);
});

test("CachedPages gives neither another file's page nor one overwritten as it read", () => {
  const random = new Sfc32(1);
  const cache = cacheOf(5);
  const files = [fileIn(cache), fileIn(cache)] as const;
  for (let step = 1; step <= 10_000; step++) {
    const { values, state, cached } = files[below(random, 4) === 0 ? 0 : 1];
    const mayWrite = (page: number): void => {
      if (below(random, 4) > 0) return;
      state.writeSequence |= 1;
      values[page] = random.uint32();
      cached.forget(page);
      state.writeSequence += below(random, 2);
    };
    state.onRead = mayWrite;
    mayWrite(1 + below(random, 8));
    const page = 1 + below(random, 8);
    const expected = values[page];
    assert.equal(pageOf(cached, page).readUInt32BE(), expected, `step ${step}`);
  }
  assert(files[0].state.reads + files[1].state.reads < 9000);
});

test('MainFile.cached follows checkpoints that change, cut, append and replace pages', () => {
  const versions = new RecordedVersions(someImages(1, 12, 1000));
  const main = openState(stateDisk());
  main.useCache(cacheOf(1000));
  for (let version = 1; version <= 12; version++) {
    save(main, versions, version);
    for (let page = main.pageCount; page > 0; page--)
      assert(pageOf(main.cached, page).equals(versions.page(page, version)), `${version}, ${page}`);
  }
});

test('MainFile.cached keeps no damaged page, and hides none from MainFile.read()', () => {
  const versions = new RecordedVersions(someImages(1, 1, 100));
  const disk = stateDisk();
  const main = openState(disk);
  main.useCache(cacheOf(1000));
  save(main, versions, 1);
  pageOf(main.cached, 9);
  disk.open(`${DIRECTORY}/main.db`, 'existing').write(Buffer.alloc(9 * PAGE_BYTES, 7), 0);
  assert.throws(() => pageOf(main.cached, 3), DamagedPage);
  assert.throws(() => pageOf(main.cached, 3), DamagedPage);
  assert(pageOf(main.cached, 9).equals(versions.page(9, 1)));
  assert.throws(() => pageOf(main, 9), DamagedPage);
});
