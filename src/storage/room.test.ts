import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryDisk } from './memory-disk.ts';
import { keepRoom } from './room.ts';

test('keepRoom() rejects a write that would leave too little space for the journal', () => {
  const disk = new MemoryDisk({ capacityBytes: 100 * 1024 * 1024 });
  keepRoom(disk, '/', 36 * 1024 * 1024);
  const error = { code: 'disk-full', message: '101 MiB of free space needed, 100 MiB available' };
  assert.throws(() => {
    keepRoom(disk, '/', 37 * 1024 * 1024);
  }, error);
});
