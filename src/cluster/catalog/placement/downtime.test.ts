import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Downtime } from './downtime.ts';

/** Each character is one millisecond: `+` present, `-` absent. The limit is five. */
function isLostAfter(course: string): boolean {
  const downtime = new Downtime(5);
  for (const state of course) downtime.note(new Map([['a', state === '+']]), 1);
  return downtime.isLost('a', course.endsWith('+'));
}

test('Downtime finds a node that stays absent, or keeps failing', () => {
  for (const course of ['------', '--+--+--', '--+--+--+++'])
    assert.ok(isLostAfter(course), course);
});

test('Downtime excuses short absences, a restart after an outage, and an old series', () => {
  for (const course of ['-----', '-+-+-+', '------+', '------+--', '--+--+--++++++-'])
    assert.ok(!isLostAfter(course), course);
});
