import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkpointDelayMsOf, type DueCheckpoint } from './checkpoint-delay.ts';

function delayMsOf(due: Partial<DueCheckpoint>): number {
  const usual = { isOfVolume: true, unsavedBytes: 8192, fileBytes: 1e9, bytes: 1e9 };
  return checkpointDelayMsOf({ ...usual, windowMs: Infinity, ...due });
}

test('checkpointDelayMsOf() puts off only the small checkpoints of a volume', () => {
  assert.equal(delayMsOf({}), 900_000);
  assert.equal(delayMsOf({ windowMs: 3_600_000 }), 75_000);
  assert.equal(delayMsOf({ isOfVolume: false }), 0);
  assert.equal(delayMsOf({ unsavedBytes: 5e6 }), 0);
  assert.equal(delayMsOf({ bytes: 1e9 - 5e6 }), 0);
  assert.equal(delayMsOf({ fileBytes: 1e6, bytes: 5e5 }), 0);
});
