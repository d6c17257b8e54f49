// Tier: service

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkOneWriter, checkRecords, type ProbeWrite } from './writers.ts';

/** Each letter is one record of that writer, after the previous record. */
function writesOf(writers: string): ProbeWrite[] {
  return writers.split('').map((writer, offset) => {
    const beganMs = 10 * offset;
    return { volume: 'shop', writer, record: writer, offset, beganMs, endedMs: beganMs + 5 };
  });
}

test('the checks of the trials notice a second writer, and a lost record', () => {
  checkOneWriter(writesOf('aabbc'));
  assert.throws(() => checkOneWriter(writesOf('aabac')));
  checkRecords(writesOf('aab'), 'aab');
  assert.throws(() => checkRecords(writesOf('aab'), 'abb'));
});
