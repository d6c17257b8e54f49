/** Tests that every implementation of `Disk` must pass. `testDiskPort` registers them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Disk } from '../../base/disk/disk.ts';
import { QuorliteError } from '../../base/pure/errors.ts';

const TEXT = Uint8Array.from([1, 2, 3, 4, 5]);

/** A `Disk` implementation to test, and an existing empty directory on it. */
export interface DiskUnderTest {
  readonly disk: Disk;
  readonly directory: string;
}

/** Registers the tests for one implementation of the `Disk` interface. */
export function testDiskPort(name: string, make: () => DiskUnderTest): void {
  testFiles(name, make);
  testDirectories(name, make);
}

function testFiles(name: string, make: () => DiskUnderTest): void {
  test(`${name} open() creates a file only once and can reopen it`, () => {
    const { disk, directory } = make();
    const path = `${directory}/file`;
    assert.equal(disk.exists(path), false);
    assert.throws(() => disk.open(path, 'existing'), isDiskError(/^Cannot open .*file/));
    disk.open(path, 'create').close();
    assert.equal(disk.exists(path), true);
    assert.throws(() => disk.open(path, 'create'), isDiskError(/^Cannot /));
    disk.open(path, 'existing').close();
  });

  test(`${name} write() writes at an offset and read() returns the byte count`, () => {
    const { disk, directory } = make();
    const file = disk.open(`${directory}/file`, 'create');
    file.write(TEXT, 3);
    file.write(Uint8Array.from([9]), 4);
    assert.equal(file.size(), 8);
    const into = new Uint8Array(6);
    assert.equal(file.read(into, 2), 6);
    assert.deepEqual([...into], [0, 1, 9, 3, 4, 5]);
    assert.equal(file.read(into, 6), 2);
    assert.equal(file.read(into, 100), 0);
    file.sync();
    file.close();
    assert.deepEqual([...disk.readAll(`${directory}/file`)], [0, 0, 0, 1, 9, 3, 4, 5]);
  });
}

function testDirectories(name: string, make: () => DiskUnderTest): void {
  test(`${name} list() returns the direct children of a directory, sorted`, () => {
    const { disk, directory } = make();
    disk.makeDirectory(`${directory}/b/c`);
    disk.makeDirectory(`${directory}/b/c`);
    for (const file of ['z', 'a', 'b/x']) disk.open(`${directory}/${file}`, 'create').close();
    assert.deepEqual(disk.list(directory), ['a', 'b', 'z']);
    assert.deepEqual(disk.list(`${directory}/b`), ['c', 'x']);
    assert.throws(() => disk.list(`${directory}/nowhere`), isDiskError(/^Cannot list/));
  });

  test(`${name} rename() replaces its target and remove() fails on a missing file`, () => {
    const { disk, directory } = make();
    for (const [path, byte] of [
      ['one', 1],
      ['two', 2],
    ] as const) {
      const file = disk.open(`${directory}/${path}`, 'create');
      file.write(Uint8Array.from([byte]), 0);
      file.close();
    }
    disk.rename(`${directory}/one`, `${directory}/two`);
    disk.syncDirectory(directory);
    assert.deepEqual([...disk.readAll(`${directory}/two`)], [1]);
    assert.deepEqual(disk.list(directory), ['two']);
    disk.remove(`${directory}/two`);
    assert.throws(() => disk.remove(`${directory}/two`), isDiskError(/^Cannot remove/));
    assert.throws(() => disk.readAll(`${directory}/two`), isDiskError(/^Cannot read/));
  });

  test(`${name} syncSoon() completes asynchronously, even after close()`, async () => {
    const { disk, directory } = make();
    const file = disk.open(`${directory}/file`, 'create');
    file.write(TEXT, 0);
    let turn = 'this';
    const done = new Promise<Error | null>((resolve) => {
      file.syncSoon((error) => {
        assert.equal(turn, 'later');
        resolve(error);
      });
    });
    file.close();
    turn = 'later';
    assert.equal(await done, null);
    assert.equal(await new Promise((resolve) => disk.syncDirectorySoon(directory, resolve)), null);
  });

  test(`${name} freeBytes() returns a positive number`, () => {
    const { disk, directory } = make();
    assert(disk.freeBytes(directory) > 0);
  });
}

function isDiskError(message: RegExp): (error: unknown) => boolean {
  return (error) =>
    error instanceof QuorliteError && error.code === 'disk' && message.test(error.message);
}
