import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ManualClock } from '../../base/pure/manual-clock.ts';
import { FreeLine } from './free-line.ts';

test('FreeLine counts a deleted file as free for as long as the disk may take to free it', () => {
  const clock = new ManualClock();
  const line = new FreeLine(clock);
  line.onLargeFileDeleted(20e9);
  clock.advance(20_000);
  assert.equal(line.freeingBytes, 20e9);
  clock.advance(40_000);
  assert.equal(line.freeingBytes, 0);
});
