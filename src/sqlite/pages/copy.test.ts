import assert from 'node:assert/strict';
import fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { runTask } from '../../base/disk/task.ts';
import { PAGE_BYTES } from './base-file.ts';
import { CopyView } from './copy-view.ts';
import { turnIntoCopy } from './copy.ts';
import {
  checkPages,
  clock,
  factsOf,
  openState,
  record,
  RecordedVersions,
  save,
  settle,
  someImages,
  stateDisk,
  temporaryDirectory,
} from './state.suite.ts';

const IMAGES = someImages(2, 6);
const COPY = '/data/copy';

/**
 * Creates a database on an in-memory disk, and checkpoints it at each version in `saved`. Then
 * writes a snapshot of `version` to the file `COPY`, and returns the disk.
 */
function diskWithCopy(saved: readonly number[], version: number): MemoryDisk {
  const disk = stateDisk();
  const main = openState(disk);
  const versions = new RecordedVersions(IMAGES);
  for (const checkpoint of saved) save(main, versions, checkpoint);
  versions.committed = version;
  const facts = factsOf(version);
  const written = settle((done) => main.writeCopy(COPY, { versions, facts }, done));
  const bytes = disk.readAll(COPY).length;
  assert.deepEqual([written, versions.pins], [{ index: version, bytes }, 0]);
  return disk;
}

test('MainFile.writeCopy() writes a durable file independent of earlier checkpoints', () => {
  const disk = diskWithCopy([1, 4], 5);
  disk.crash(() => true);
  assert.deepEqual(disk.readAll(COPY), diskWithCopy([3], 5).readAll(COPY));
});

test('MainFile.writeCopy() makes a file that a plain SQLite opens', () => {
  const path = `${temporaryDirectory()}/copy.db`;
  fs.writeFileSync(path, diskWithCopy([1], 5).readAll(COPY));
  const database = new DatabaseSync(path);
  const check = database.prepare('PRAGMA integrity_check').all();
  const rows = database.prepare('SELECT number FROM version').all();
  database.close();
  assert.deepEqual([Object(check[0]).integrity_check, Object(rows[0]).number], ['ok', 5]);
});

test('MainFile.writeCopy() removes its partial file when the disk is full', () => {
  const disk = diskWithCopy([1], 5);
  const main = openState(disk);
  const versions = new RecordedVersions(IMAGES);
  disk.capacityBytes = disk.readAll(COPY).length * 2.5;
  // Another program fills the disk after the copy has got its room.
  disk.freeBytes = () => Infinity;
  const write = (): unknown =>
    settle((done) => main.writeCopy('/data/other', { versions, facts: factsOf(5) }, done));
  versions.committed = 5;
  assert.throws(write, { code: 'disk-full' });
  assert.equal(disk.exists('/data/other'), false);
  assert.equal(checkPages(main, versions), 1);
});

test('MainFile.installCopy() resets the versions, and later checkpoints work', () => {
  const disk = diskWithCopy([1, 2], 5);
  const versions = new RecordedVersions(IMAGES);
  const main = openState(disk);
  versions.committed = 3;
  // The checkpoint waits for the snapshot install. It must then fail, because the install has
  // replaced the database that it was going to save.
  const lost: unknown[] = [];
  main.installCopy(COPY, versions, ({ error }) => void lost.push(error));
  main.checkpoint(versions, factsOf(3), ({ error }) => void lost.push(Object(error).code));
  clock.drain();
  assert.deepEqual(lost, [null, 'not-ready']);
  assert.deepEqual([checkPages(main, versions), versions.committed, versions.pins], [5, 5, 0]);
  save(main, versions, 6);
  assert.equal(checkPages(openState(disk), versions), 6);
});

// Without a gap, the copy has the stamp of `main.db`, and is not linked.
for (const gap of [0, 1])
  test(`MainFile.installCopy() rejects a copy with any byte changed (gap ${gap})`, () => {
    const images = record(['CREATE TABLE t (a)']);
    const versions = new RecordedVersions(images);
    const disk = stateDisk();
    const main = openState(disk);
    save(main, versions, 1);
    settle((done) => main.writeCopy(COPY, { versions, facts: factsOf(1), gap }, done));
    const before = disk.paths();
    const { length } = disk.readAll(COPY);
    for (let at = 0; at < length; at += at < length - 200 ? 7 : 1) {
      disk.flip(COPY, at, 1 << (at % 8));
      assert.throws(
        () => settle((done) => main.installCopy(COPY, versions, done)),
        (error) => /^(corrupt|wrong-version)$/.test(String(Object(error).code)),
      );
      disk.flip(COPY, at, 1 << (at % 8));
    }
    assert.deepEqual(disk.paths(), before);
    assert.equal(checkPages(main, versions), 1);
    settle((done) => main.installCopy(COPY, versions, done));
  });

test('MainFile.installCopy() writes pages only if the file system has no hard links', () => {
  for (const hasLinks of [true, false]) {
    const disk = diskWithCopy([1, 2], 5);
    const versions = new RecordedVersions(IMAGES);
    const main = openState(disk);
    let hasWritten = false;
    disk.fault = ({ operation, path }) => {
      hasWritten ||= operation === 'write' && path.includes('main.db');
      return operation === 'link' && !hasLinks ? 'disk' : null;
    };
    settle((done) => main.installCopy(COPY, versions, done));
    disk.remove(COPY);
    disk.crash(() => true);
    assert.deepEqual([hasWritten, checkPages(openState(disk), versions)], [!hasLinks, 5]);
  }
});

test('CopyView.read() gives the bytes of the file, in pieces of any size', () => {
  const disk = diskWithCopy([5], 5);
  const expected = disk.readAll(COPY);
  for (const length of [333, PAGE_BYTES, expected.length + 1]) {
    const view = new CopyView(openState(disk), { index: 5, ...factsOf(5) });
    const starts = Array.from({ length: expected.length / length + 1 }, (_, at) => at * length);
    const piece = new Uint8Array(length);
    for (const at of [...starts, ...starts.toReversed()])
      assert.deepEqual(piece.subarray(0, view.read(piece, at)), expected.subarray(at, at + length));
  }
});

test('turnIntoCopy() makes the same durable file, also from one that is too long', () => {
  for (const extraBytes of [0, 10 * PAGE_BYTES]) {
    const disk = diskWithCopy([5], 5);
    const pages = openState(disk);
    const bytes = new Uint8Array(pages.pageCount * PAGE_BYTES + extraBytes);
    for (let at = 0; at < pages.pageCount; at++) pages.read(at + 1, bytes, at * PAGE_BYTES);
    const source = { path: '/data/plain', file: disk.open('/data/plain', 'create'), pages };
    source.file.write(bytes, 0);
    const place = { disk, clock, path: '/data/turned' };
    const task = turnIntoCopy(place, source, { index: 5, ...factsOf(5) });
    settle<void>((done) => runTask(task, { cancelled: false }, done));
    disk.crash(() => true);
    assert.deepEqual(disk.readAll(place.path), disk.readAll(COPY));
    assert.equal(disk.exists(source.path), extraBytes > 0);
  }
});
