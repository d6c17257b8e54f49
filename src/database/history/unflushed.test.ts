import assert from 'node:assert/strict';
import { test } from 'node:test';

import { memoryShare } from '../../base/system/memory.ts';
import { UnflushedEntries } from './unflushed.ts';

test('UnflushedEntries flushes the recorders that have waited longest, until the rest fits', () => {
  const unflushed = new UnflushedEntries();
  const flushed: number[] = [];
  for (let group = 0; group < 5; group++) {
    const flush = (): void => {
      flushed.push(group);
      unflushed.remove(recorder);
    };
    const recorder = { flush };
    unflushed.add(recorder, Math.floor(memoryShare('history') / 3));
  }
  assert.deepEqual(flushed, [0, 1]);
});
