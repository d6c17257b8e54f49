import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { SpaceWatch } from './space-watch.ts';

const MIB = 1024 * 1024;

function setup(freeMib: number) {
  const clock = new ManualClock();
  const disk = new MemoryDisk();
  const told: boolean[] = [];
  const errors: Error[] = [];
  disk.capacityBytes = freeMib * MIB;
  const watch = new SpaceWatch({
    disk,
    clock,
    logger: silentLogger,
    path: '/',
    keepFree: { kind: 'percent', percent: 17 },
    onChange: (low) => told.push(low),
    onFatal: (error) => errors.push(error),
  });
  return { clock, disk, told, errors, watch };
}

test('SpaceWatch reports once when space runs low, and once when there is enough again', () => {
  const { clock, disk, told, watch } = setup(100);
  watch.start();
  assert.deepEqual([watch.low, told], [false, []]);
  disk.capacityBytes = 31 * MIB;
  clock.advance(1000);
  assert.deepEqual([watch.low, told], [true, [true]]);
  disk.capacityBytes = 33 * MIB;
  clock.advance(1000);
  assert.deepEqual(told, [true], 'slightly more free space does not resume writes');
  disk.capacityBytes = 40 * MIB;
  clock.advance(1000);
  assert.deepEqual([watch.low, told], [false, [true, false]]);
});

test('SpaceWatch asks for room before it refuses writes, and until they resume', () => {
  const { clock, disk, told, watch } = setup(33);
  const asked = new Set<number>();
  let undoBytes = 2 * MIB;
  watch.onShortage = (neededBytes) => {
    asked.add(neededBytes / MIB);
    disk.capacityBytes += undoBytes;
    undoBytes = 0;
  };
  watch.start();
  disk.capacityBytes = 31 * MIB;
  clock.advance(1000);
  assert.deepEqual([told, [...asked]], [[], [32]]);
  watch.promisedBytes = () => 2 * MIB;
  clock.advance(1000);
  assert.deepEqual([told, [...asked]], [[true], [32, 34, 38]]);
});

test('SpaceWatch asks for no room on a disk that only a promise fills', () => {
  const { errors, watch } = setup(100);
  watch.promisedBytes = () => 90 * MIB;
  watch.onShortage = () => assert.fail('An undo would go for a write that may be rolled back');
  watch.start();
  assert.deepEqual([watch.low, errors], [true, []]);
});

test('SpaceWatch immediately reports a disk that is full at startup', () => {
  const { told, watch } = setup(1);
  watch.start();
  assert.deepEqual([watch.low, told], [true, [true]]);
});

test('SpaceWatch reports low space while either the disk or the journal lacks space', () => {
  const { clock, disk, told, watch } = setup(100);
  watch.start();
  watch.onJournal(true);
  disk.capacityBytes = 0;
  clock.advance(1000);
  watch.onJournal(false);
  assert.deepEqual([watch.low, told], [true, [true]]);
  disk.capacityBytes = 100 * MIB;
  clock.advance(1000);
  assert.deepEqual([watch.low, told], [false, [true, false]]);
});

test('SpaceWatch reports a failed measurement and stops checking', () => {
  const { clock, disk, errors, watch } = setup(100);
  watch.start();
  disk.freeBytes = () => {
    throw new Error('gone');
  };
  clock.advance(10_000);
  assert.deepEqual(
    errors.map(({ message }) => message),
    ['gone'],
  );
});

test('SpaceWatch reports nothing after it is stopped', () => {
  const { clock, disk, told, watch } = setup(100);
  watch.start();
  watch.stop();
  disk.capacityBytes = 0;
  clock.advance(10_000);
  assert.deepEqual(told, []);
});

test('SpaceWatch moves a line in percent when the file system is enlarged', () => {
  const { clock, disk, watch } = setup(100);
  watch.start();
  assert.equal(watch.keepFreeBytes, 17 * MIB);
  disk.capacityBytes *= 2;
  clock.advance(1000);
  assert.equal(watch.keepFreeBytes, 34 * MIB);
});
