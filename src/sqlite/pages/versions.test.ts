import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';

import { PAGE_BYTES } from './base-file.ts';
import { BodyWriter } from './body.ts';
import { PageFrames } from './frames.ts';
import { PageReader } from './page-reader.ts';
import { ReaderPin } from './readers.ts';
import { TestFile, checkpoint } from './test-file.suite.ts';
import { PageVersions } from './versions.ts';

const root = mkdtempSync(join(tmpdir(), 'quorlite-versions-'));
after(() => rmSync(root, { recursive: true }));

/** A test fixture around `PageVersions`. Each page is filled with one repeated byte. */
class Pages {
  readonly file: TestFile = TestFile.create(join(mkdtempSync(join(root, '/')), 'main.db'));
  readonly versions: PageVersions;
  #saved = 0;

  constructor({
    memoryPages = 64,
    spillPagesMax = 1000,
    frames = new PageFrames(Infinity),
    freeBytes = Infinity,
  } = {}) {
    this.versions = new PageVersions({
      frames,
      freeBytes: () => freeBytes,
      base: this.file,
      committed: 0,
      spillPath: `${this.file.share.path}-spill`,
      memoryBytes: memoryPages * PAGE_BYTES,
      spillBytesMax: spillPagesMax * PAGE_BYTES,
    });
  }

  /** Applies a log entry that fills `pages` with `byte`, and writes `pageCount` to page 1. */
  apply(version: number, byte: number, pages: readonly number[], pageCount = 20): void {
    const memory = new SharedArrayBuffer(2 * PAGE_BYTES);
    const content = Buffer.from(memory, PAGE_BYTES).fill(byte);
    const writer = new BodyWriter(memory);
    content.writeUInt32BE(pageCount, 28);
    for (const page of [1, ...pages]) {
      writer.add(page, 0, 1);
      content.fill(byte);
    }
    this.versions.apply(version, writer.take());
  }

  commit(version: number, byte: number, pages: readonly number[], pageCount = 20): void {
    this.apply(version, byte, pages, pageCount);
    this.versions.commit(version);
  }

  reader(): PageReader {
    return new PageReader(this.versions.share, this.versions.readers.add(), this.file);
  }

  checkpoint(): void {
    this.#saved = checkpoint(this.versions, this.file, this.#saved);
  }

  /** The number of pages in use, counting those in memory and those spilled to a temporary file. */
  get used(): number {
    const { memoryShare, spilledBytes } = this.versions.usage;
    const { memorySlots } = this.versions.share;
    // Do not count the three pages that are always in use: one of zeros and two of scratch space.
    return Math.round(memoryShare * memorySlots + spilledBytes / PAGE_BYTES) - 3;
  }

  /** The byte that fills `page` as of `version`. */
  byteAt(page: number, version = this.versions.committed): number {
    const bytes = new Uint8Array(PAGE_BYTES);
    this.versions.readPage(page, version, bytes, 0);
    return only(bytes);
  }
}

/** Reads `page` through `reader`, and returns the byte that it is filled with. */
function read(reader: PageReader, page: number): number {
  const bytes = new Uint8Array(PAGE_BYTES);
  reader.read((page - 1) * PAGE_BYTES, PAGE_BYTES, bytes, 0);
  return only(bytes);
}

function only(bytes: Uint8Array): number {
  const byte = bytes.at(-1) ?? -1;
  assert.ok(bytes.subarray(32).every((other) => other === byte));
  return byte;
}

const ALL = Array.from({ length: 19 }, (_, i) => i + 2);

test('PageReader sees one committed state from begin() to end()', () => {
  const pages = new Pages();
  pages.commit(5, 1, [2, 3]);
  const reader = pages.reader();
  assert.equal(reader.begin(), 5);
  pages.apply(6, 2, [2]);
  assert.equal(read(reader, 2), 1);
  pages.versions.commit(6);
  assert.equal(read(reader, 2), 1);
  // A nested `begin` sees the same state.
  assert.equal(reader.begin(), 5);
  reader.end();
  assert.equal(read(reader, 2), 1);
  reader.end();
  assert.equal(reader.begin(), 6);
  assert.equal(read(reader, 2), 2);
  assert.equal(read(reader, 3), 1);
});

test('dropAfter() discards only the versions after the given one', () => {
  const pages = new Pages();
  pages.commit(1, 1, [2, 3]);
  pages.apply(2, 2, [2]);
  pages.apply(3, 3, [2, 3], 30);
  pages.apply(4, 4, [2, 21]);
  pages.versions.dropAfter(2);
  assert.equal(pages.versions.pageCount, 20);
  pages.commit(3, 5, [4]);
  assert.deepEqual(
    [2, 3, 4].map((page) => pages.byteAt(page)),
    [2, 1, 5],
  );
  assert.throws(() => pages.versions.dropAfter(2), /committed/);
});

test('commit() frees invisible versions, even while an older reader is open', () => {
  const pages = new Pages({ memoryPages: 256 });
  pages.commit(1, 1, ALL);
  assert.equal(pages.used, 20);
  const old = pages.reader();
  old.begin();
  for (let version = 2; version < 100; version++) {
    pages.commit(version, version, [2, 3]);
    const young = pages.reader();
    young.begin();
    // Pages 1 to 3 each keep only three versions: one for `old`, one for `young`, and the newest.
    pages.commit(++version, version, [2, 3]);
    assert.equal(pages.used, 26);
    assert.equal(read(young, 2), version - 1);
    young.end();
    pages.versions.readers.remove(1);
  }
  assert.equal(read(old, 2), 1);
  old.end();
  pages.commit(100, 100, []);
  assert.equal(pages.used, 20);
});

test('commit() does not free a version that a reader may be looking at', () => {
  const pages = new Pages();
  pages.commit(1, 1, [2, 3]);
  const { readers, share } = pages.versions;
  const pin = new ReaderPin(share.control, readers.add());
  pin.begin();
  pages.commit(2, 2, [2, 3]);
  pin.enter(2);
  // The reader `pin` is looking up version 1 of page 2. The lookup walks the page's versions from
  // newest to oldest, so it may visit version 2. Version 2 must therefore not be freed yet.
  pages.commit(3, 3, [2, 3]);
  assert.equal(pages.used, 7);
  pin.leave();
  pages.versions.commit(4);
  assert.equal(pages.used, 6);
});

test('apply() continues when a reader never ends its lookup, and that reader fails', () => {
  const pages = new Pages({ memoryPages: 16 });
  pages.commit(1, 1, [2, 3]);
  const { readers, share } = pages.versions;
  const pin = new ReaderPin(share.control, readers.add());
  pin.begin();
  pin.enter(2);
  for (let version = 2; version < 8; version++) pages.commit(version, version, [2, 3]);
  assert.equal(pin.isHeld, true);
  for (let version = 8; version < 40; version++) pages.commit(version, version, [2, 3]);
  assert.equal(pin.isHeld, false);
  assert.equal(pages.byteAt(2), 39);
});

test('PageReader looks into memory again after it has read main.db', () => {
  const pages = new Pages({ memoryPages: 16 });
  pages.commit(1, 1, ALL);
  pages.checkpoint();
  // To make room, this commit evicts from memory some pages that the checkpoint saved in main.db.
  pages.commit(2, 2, ALL.slice(0, 10));
  const { versions, file } = pages;
  const page = ALL.findLast((number) => {
    const { reads } = file;
    pages.byteAt(number);
    return file.reads > reads;
  });
  assert.ok(page !== undefined);
  let during = (): void => {};
  const base = {
    pageCount: 20,
    read: (number: number, into: Uint8Array, at: number): void => {
      during();
      file.read(number, into, at);
    },
  };
  const reader = new PageReader(versions.share, versions.readers.add(), base);
  reader.begin();
  during = () => {
    pages.commit(3, 3, [page]);
    pages.checkpoint();
  };
  assert.equal(read(reader, page), 1);
  assert.equal(pages.byteAt(page), 3);
});

test('preserve() keeps a page of main.db if memory has only newer versions of it', () => {
  const pages = new Pages();
  pages.commit(1, 1, ALL);
  pages.checkpoint();
  const { versions, file } = pages;
  const later = new PageVersions({
    base: file,
    committed: 1,
    spillPath: `${file.share.path}-later`,
    memoryBytes: 64 * PAGE_BYTES,
    spillBytesMax: 0,
  });
  versions.close();
  const reader = new PageReader(later.share, later.readers.add(), file);
  reader.begin();
  // Versions 2 and 3 will be in memory. `reader` needs version 1, which is only in main.db.
  const entry = (version: number): void => {
    const memory = new SharedArrayBuffer(2 * PAGE_BYTES);
    Buffer.from(memory, PAGE_BYTES).fill(version);
    const writer = new BodyWriter(memory);
    writer.add(9, 0, 1);
    later.apply(version, writer.take());
    later.commit(version);
  };
  entry(2);
  const young = new PageReader(later.share, later.readers.add(), file);
  young.begin();
  entry(3);
  checkpoint(later, file, 1);
  assert.equal(read(reader, 9), 1);
  assert.equal(read(young, 9), 2);
});

test('PageReader reads pages beyond the end of a database that has shrunk since', () => {
  const pages = new Pages();
  pages.commit(1, 1, ALL);
  pages.checkpoint();
  const reader = pages.reader();
  reader.begin();
  pages.commit(2, 2, [2, 15]);
  pages.commit(3, 3, [2], 10);
  pages.checkpoint();
  assert.equal(pages.file.pageCount, 10);
  assert.equal(pages.versions.pageCount, 10);
  assert.deepEqual(
    [2, 10, 15, 20].map((page) => read(reader, page)),
    [1, 1, 1, 1],
  );
  reader.end();
  // The truncated pages can be freed now, and saved ones have made room for others.
  pages.versions.commit(4);
  assert.equal(pages.used, 2);
  pages.commit(5, 5, [11, 12], 12);
  assert.deepEqual(
    [10, 11, 12].map((page) => pages.byteAt(page)),
    [1, 5, 5],
  );
});

test('apply() needs no more memory than it was given', () => {
  const pages = new Pages({ memoryPages: 16 });
  const many = Array.from({ length: 499 }, (_, i) => i + 2);
  pages.commit(1, 1, many, 500);
  pages.apply(2, 2, many, 500);
  assert.equal(pages.byteAt(300, 1), 1);
  assert.equal(pages.byteAt(300, 2), 2);
  pages.versions.commit(2);
  pages.checkpoint();
  // After a checkpoint, main.db has all pages and the temporary file is empty again.
  pages.commit(3, 3, ALL);
  pages.commit(4, 4, ALL);
  assert.equal(pages.versions.usage.spilledBytes < 60 * PAGE_BYTES, true);
  assert.deepEqual(
    [20, 21, 500].map((page) => pages.byteAt(page)),
    [4, 2, 2],
  );
});

test('apply() revokes the oldest pin when the temporary file exceeds its limit', () => {
  const pages = new Pages({ memoryPages: 32, spillPagesMax: 30 });
  pages.commit(1, 1, ALL);
  const [oldest, old, young] = [pages.reader(), pages.reader(), pages.reader()];
  oldest.begin();
  pages.commit(2, 2, ALL);
  old.begin();
  const pin = pages.versions.pin();
  pages.commit(3, 3, ALL);
  young.begin();
  pages.commit(4, 4, ALL);
  pages.commit(5, 5, ALL);
  assert.throws(() => read(oldest, 7), /The read took too long/);
  // The reader `old` still works. It reads version 2, which `pin` keeps from being freed.
  assert.equal(read(old, 7), 2);
  assert.equal(pages.byteAt(7, pin.version), 2);
  oldest.end();
  assert.equal(oldest.begin(), 5);
  assert.equal(read(oldest, 7), 5);
});

test('apply() changes nothing when the body is malformed or a page is damaged', () => {
  const pages = new Pages();
  pages.commit(1, 1, ALL);
  pages.checkpoint();
  const { file, versions } = pages;
  const again = new PageVersions({
    base: file,
    committed: 1,
    spillPath: `${file.share.path}-again`,
    memoryBytes: 64 * PAGE_BYTES,
    spillBytesMax: 0,
  });
  versions.close();
  new Uint32Array(file.share.sums)[8] = 0;
  // This entry changes one byte in each of pages 7 and 8.
  const body = Uint8Array.of(14, 1, 0, 99, 0, 2, 1, 0, 99, 0);
  assert.throws(() => again.apply(2, body.subarray(0, 8)), /Cannot apply entry 2/);
  assert.throws(() => again.apply(2, body), { name: 'DamagedPage', page: 8 });
  assert.equal(again.usage.memoryShare, 3 / 64);
  again.apply(2, body.subarray(0, 5));
  const page = new Uint8Array(PAGE_BYTES);
  again.readPage(7, 2, page, 0);
  assert.deepEqual([...page.subarray(0, 2)], [99, 1]);
});

test('reset() discards all versions, and open readers fail', () => {
  const pages = new Pages();
  pages.commit(1, 1, ALL);
  pages.apply(2, 2, ALL);
  const reader = pages.reader();
  reader.begin();
  for (let page = 1; page <= 3; page++) pages.file.write(page, new Uint8Array(PAGE_BYTES).fill(9));
  pages.versions.reset({ committed: 50 });
  assert.throws(() => read(reader, 2), /no longer kept/);
  reader.end();
  assert.equal(reader.begin(), 50);
  assert.equal(reader.pageCount, 3);
  assert.equal(read(reader, 2), 9);
  assert.equal(pages.used, 0);
  pages.commit(51, 1, [2]);
  assert.equal(pages.byteAt(2), 1);
});

function pagesUpTo(last: number): number[] {
  return Array.from({ length: last - 1 }, (_, at) => at + 2);
}

test('databases share their frames, and idle ones make room for one that is written', () => {
  const frames = new PageFrames(64 * PAGE_BYTES);
  const all = Array.from({ length: 10 }, () => new Pages({ frames }));
  for (const [at, pages] of all.entries()) pages.commit(1, at + 1, pagesUpTo(20));
  const busy = new Pages({ frames });
  for (let version = 1; version < 10; version++) busy.commit(version, 99, pagesUpTo(20));
  assert.equal(frames.peakBytes, 64 * PAGE_BYTES);
  assert.equal(busy.versions.usage.spilledBytes, 0);
  for (const [at, pages] of all.entries())
    for (const page of pagesUpTo(20)) assert.equal(pages.byteAt(page), at + 1);
});

test('pages exceed the shared limit if the disk takes none', () => {
  const pages = new Pages({ frames: new PageFrames(8 * PAGE_BYTES) });
  rmSync(dirname(pages.file.share.path), { recursive: true });
  pages.commit(1, 7, pagesUpTo(20));
  for (const page of pagesUpTo(20)) assert.equal(pages.byteAt(page), 7);
});

test('a closed database never shows the pages of the next owner of its frames', () => {
  const frames = new PageFrames(Infinity);
  const closed = new Pages({ frames });
  closed.commit(1, 1, [2]);
  const reader = closed.reader();
  reader.begin();
  closed.versions.close();
  new Pages({ frames }).commit(1, 2, [2]);
  assert.equal(frames.bytes, 5 * PAGE_BYTES);
  assert.throws(() => read(reader, 2), { code: 'timeout' });
  assert.throws(() => closed.byteAt(2), { code: 'moved' });
});

test('the frames of a burst are given back, once no other thread has them', () => {
  const frames = new PageFrames(Infinity);
  const large = new Pages({ frames, memoryPages: 2000 });
  const small = new Pages({ frames });
  const reader = small.reader();
  large.commit(1, 1, pagesUpTo(1000), 1000);
  small.commit(1, 2, [2]);
  large.checkpoint();
  const thread = small.versions.readers.addThread();
  assert.deepEqual([frames.shrink(), frames.shrink()], [false, false]);
  small.versions.readers.remove(thread);
  assert.ok(frames.shrink());
  assert.equal(frames.bytes, 6 * PAGE_BYTES);
  small.commit(2, 3, [3]);
  reader.begin();
  assert.deepEqual([read(reader, 2), read(reader, 3), large.byteAt(900)], [2, 3, 1]);
});

test('pages exceed the shared limit rather than take the last space of the disk', () => {
  const pages = new Pages({ frames: new PageFrames(8 * PAGE_BYTES), freeBytes: 1_000_000 });
  pages.commit(1, 7, pagesUpTo(20));
  assert.equal(pages.versions.usage.spilledBytes, 0);
});

test('a page that has changed in its temporary file is not returned', () => {
  const pages = new Pages({ frames: new PageFrames(8 * PAGE_BYTES) });
  pages.commit(1, 7, pagesUpTo(20));
  writeFileSync(pages.versions.share.spillPath, new Uint8Array(20 * PAGE_BYTES));
  assert.throws(() => pages.byteAt(2), { code: 'disk' });
});
