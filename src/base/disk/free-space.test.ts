import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkFreeSpace } from './free-space.ts';
import { MemoryDisk } from './memory-disk.ts';

test('checkFreeSpace() rejects a write that would leave too little space for the journal', () => {
  const disk = new MemoryDisk({ capacityBytes: 100 * 1024 * 1024 });
  checkFreeSpace(disk, '/', 36 * 1024 * 1024);
  const error = {
    code: 'disk-full',
    message: '101 MiB of free disk space is needed, but only 100 MiB is available',
  };
  assert.throws(() => {
    checkFreeSpace(disk, '/', 37 * 1024 * 1024);
  }, error);
});
