import assert from 'node:assert/strict';
import { test } from 'node:test';

import { fileBytes } from '../../base/disk/free-space.ts';
import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import type { Outcome } from '../../base/disk/task.ts';
import { PAGE_BYTES } from './base-file.ts';
import { BodyWriter } from './body.ts';
import type { MainFile } from './main-file.ts';
import { PAGES_MAX } from './page-index.ts';
import type { StateMark } from './state-record.ts';
import {
  clock,
  DIRECTORY,
  factsOf,
  openState,
  record,
  settle,
  stateDisk,
  temporaryDirectory,
} from './state.suite.ts';
import { PageVersions } from './versions.ts';

const MAIN = `${DIRECTORY}/main.db`;
/** An open file keeps the name under which it was made. */
const MAIN_HANDLE = /main\.db(?:\.tmp)?$/;
const MEMORY_PAGES = 32;
const ENTRY_PAGES = 8;

const ROWS = 'WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n WHERE x < 300)';
const CHANGE_ALL = 'UPDATE t SET b = randomblob(4000)';
const IMAGES = record([
  'CREATE TABLE t (b)',
  'INSERT INTO t VALUES (1)',
  `${ROWS} INSERT INTO t SELECT randomblob(4000) FROM n`,
  CHANGE_ALL,
  CHANGE_ALL,
]);

/** The images, by what leads to them. */
const IMAGE = { empty: 1, small: 2, filled: 3, changed: 4, changedAgain: 5 } as const;

/** A database with a checkpoint of the empty table, which has little memory. */
class Follower {
  readonly disk: MemoryDisk = stateDisk();
  readonly main: MainFile = openState(this.disk);
  readonly versions: PageVersions = versionsOf(this.main);
  #index = 0;

  constructor() {
    this.commit(IMAGE.empty);
    this.save();
  }

  get filePages(): number {
    return fileBytes(this.disk, MAIN) / PAGE_BYTES;
  }

  /** Applies every `step`th page of an image, in several entries. Returns the last index. */
  apply(image: number, step: number = 1): number {
    const memory = new SharedArrayBuffer(2 * PAGE_BYTES);
    const body = new BodyWriter(memory);
    const pages = pagesOf(image);
    for (const [at, page] of pages.entries()) {
      new Uint8Array(memory).set(page, PAGE_BYTES);
      if (at % step === 0) body.add(at + 1, 0, 1);
      if (at % ENTRY_PAGES === 0 || at === pages.length - 1)
        this.versions.apply(++this.#index, body.take());
    }
    return this.#index;
  }

  commit(image: number): number {
    this.versions.commit(this.apply(image));
    return this.#index;
  }

  save(): void {
    settle((done) => this.main.checkpoint(this.versions, factsOf(1), done));
  }

  checkVersion(version: number, image: number): void {
    checkImage(image, (page, into) => this.versions.readPage(page, version, into, 0));
  }

  /** Cuts the power, and checks what a start finds. */
  checkStored(image: number, loses: boolean = true): MainFile {
    this.disk.crash(() => loses);
    const main = openState(this.disk);
    assert.equal(main.pageCount, pagesOf(image).length);
    checkImage(image, (page, into) => main.read(page, into, 0));
    return main;
  }
}

test('a checkpoint writes only those new pages that are still in memory', (t) => {
  const follower = new Follower();
  const version = follower.commit(IMAGE.filled);
  follower.checkVersion(version, IMAGE.filled);
  const reads = t.mock.method(follower.versions, 'readPage');
  follower.save();
  assert.ok(reads.mock.callCount() < MEMORY_PAGES + pagesOf(IMAGE.empty).length);
  assert.equal(follower.main.tail.count, 0);
  follower.checkStored(IMAGE.filled);
});

test('new pages spill around the places that older versions have', () => {
  const follower = new Follower();
  follower.apply(IMAGE.filled, 3);
  follower.checkVersion(follower.commit(IMAGE.changed), IMAGE.changed);
  follower.save();
  follower.checkStored(IMAGE.changed);
});

test('a power failure at any step of a checkpoint leaves the old state or the new one', () => {
  for (let calls = 0, isOver = false; !isOver; calls++) {
    const follower = new Follower();
    const { disk } = follower;
    follower.commit(IMAGE.filled);
    const end = disk.calls + calls;
    disk.fault = ({ number }) => (number >= end ? 'killed' : null);
    follower.main.checkpoint(follower.versions, factsOf(1), ({ error }) => {
      isOver = error === null;
    });
    clock.drain();
    disk.fault = null;
    // The names survive, so the checkpoint counts as soon as it has renamed its file.
    disk.crash(({ kind }) => kind === 'sector');
    const main = openState(disk);
    assert.equal(main.problem, null);
    const image = main.pageCount > pagesOf(IMAGE.empty).length ? IMAGE.filled : IMAGE.empty;
    checkImage(image, (page, into) => main.read(page, into, 0));
  }
});

test('a checkpoint moves an older version out of its way', () => {
  const follower = new Follower();
  const older = follower.commit(IMAGE.filled);
  follower.versions.pin();
  follower.commit(IMAGE.changed);
  follower.save();
  follower.checkVersion(older, IMAGE.filled);
  follower.checkStored(IMAGE.changed);
});

test('a checkpoint moves a newer version out of its way', () => {
  const follower = new Follower();
  const version = follower.commit(IMAGE.filled);
  const newer = follower.apply(IMAGE.changed);
  follower.save();
  follower.checkVersion(version, IMAGE.filled);
  follower.checkVersion(newer, IMAGE.changed);
  follower.checkStored(IMAGE.filled);
});

test('an open transaction keeps its pages through a checkpoint and a rewrite of the file', () => {
  const follower = new Follower();
  follower.commit(IMAGE.small);
  const open = follower.apply(IMAGE.filled);
  follower.save();
  assert.ok(follower.main.tail.count > 0);
  follower.checkVersion(open, IMAGE.filled);
  settle((done) => follower.main.rewrite('main.db', follower.versions, done));
  follower.checkVersion(open, IMAGE.filled);
  follower.checkStored(IMAGE.small);
});

test('a page that leaves the memory during a checkpoint does not disturb it', () => {
  for (let steps = 0; steps < 40; steps += 2) {
    const follower = new Follower();
    follower.commit(IMAGE.filled);
    // The next version then lies in the temporary file, and its places become free.
    follower.commit(IMAGE.changed);
    const outcomes: Outcome<StateMark>[] = [];
    follower.main.checkpoint(follower.versions, factsOf(1), (one) => void outcomes.push(one));
    for (let step = 0; step < steps; step++) clock.step();
    const newest = follower.commit(IMAGE.changedAgain);
    clock.drain();
    assert.equal(outcomes[0]?.error, null);
    follower.checkVersion(newest, IMAGE.changedAgain);
    follower.checkStored(IMAGE.changed);
  }
});

test('main.db gets its size back after a rollback, a closing and a crash', () => {
  const { length } = pagesOf(IMAGE.empty);
  const follower = new Follower();
  follower.apply(IMAGE.filled);
  assert.ok(follower.filePages > length);
  follower.versions.dropAfter(follower.versions.committed);
  follower.versions.trim();
  assert.equal(follower.filePages, length);

  follower.apply(IMAGE.filled);
  follower.versions.close();
  assert.equal(follower.filePages, length);

  const crashed = new Follower();
  crashed.apply(IMAGE.filled);
  const main = crashed.checkStored(IMAGE.empty, false);
  assert.ok(crashed.filePages > length);
  versionsOf(main).trim();
  assert.equal(crashed.filePages, length);
});

test('a late trim leaves a closed main.db alone, because its descriptor may be reused', () => {
  const follower = new Follower();
  const { main, versions } = follower;
  follower.commit(IMAGE.filled);
  main.checkpoint(versions, factsOf(1), () => assert.fail('The checkpoint was not cancelled'));
  clock.step();
  assert.ok(!main.tail.accepts(PAGES_MAX), 'The checkpoint is not writing yet');
  versions.close();
  main.close();
  clock.drain();
  assert.equal(versions.trim(), false);
});

test('a checkpoint writes the tail again after a sync that found the disk full', () => {
  const follower = new Follower();
  follower.commit(IMAGE.filled);
  follower.disk.fault = ({ operation, path }) =>
    operation === 'sync' && MAIN_HANDLE.test(path) ? 'disk-full' : null;
  assert.throws(() => follower.save(), { code: 'disk-full' });
  follower.disk.fault = null;
  follower.save();
  follower.checkStored(IMAGE.filled);
});

test('a checkpoint writes the tail again after an earlier one has failed in its last sync', () => {
  const follower = new Follower();
  const { disk, versions } = follower;
  follower.commit(IMAGE.empty);
  const open = follower.apply(IMAGE.filled);
  disk.fault = ({ operation, path }) =>
    operation === 'sync' && MAIN_HANDLE.test(path) ? 'disk-full' : null;
  assert.throws(() => follower.save(), { code: 'disk-full' });
  disk.fault = null;
  versions.commit(open);
  follower.save();
  follower.checkStored(IMAGE.filled);
});

test('a reader keeps its pages if a checkpoint is finished only after a later commit', () => {
  const follower = new Follower();
  const { disk, versions } = follower;
  follower.commit(IMAGE.filled);
  follower.save();
  const older = versions.pin().version;
  follower.commit(IMAGE.changed);
  disk.fault = ({ operation, path }) =>
    operation === 'rename' && path.endsWith('main.state.next') ? 'disk-full' : null;
  assert.throws(() => follower.save(), { code: 'disk-full' });
  disk.fault = null;
  follower.commit(IMAGE.changedAgain);
  follower.save();
  follower.checkVersion(older, IMAGE.filled);
  follower.checkStored(IMAGE.changedAgain);
});

test('a page that has changed in the tail is never used', () => {
  const follower = new Follower();
  const version = follower.commit(IMAGE.filled);
  const page = Number(follower.main.tail.pagesThrough(Infinity).next().value);
  follower.disk.open(MAIN, 'existing').write(new Uint8Array(100).fill(7), page * PAGE_BYTES - 100);
  assert.throws(() => follower.checkVersion(version, IMAGE.filled), /its bytes have changed/);
});

function versionsOf(main: MainFile): PageVersions {
  return new PageVersions({
    base: main,
    tail: main.tail,
    committed: main.mark?.index ?? 0,
    spillPath: `${temporaryDirectory()}/spill`,
    memoryBytes: MEMORY_PAGES * PAGE_BYTES,
    spillBytesMax: 2 ** 30,
  });
}

function pagesOf(image: number): readonly Uint8Array[] {
  return IMAGES[image] ?? [];
}

function checkImage(image: number, read: (page: number, into: Uint8Array) => void): void {
  const into = new Uint8Array(PAGE_BYTES);
  for (const [at, page] of pagesOf(image).entries()) {
    read(at + 1, into);
    assert.ok(Buffer.compare(into, page) === 0, `page ${at + 1} differs from image ${image}`);
  }
}
