import assert from 'node:assert/strict';
import { test } from 'node:test';

import { type Neighbors, type Place, placeStamp, type Readings } from './readings.ts';

const MINUTE_MS = 60_000;

type Pair = readonly [number, number];

/** Returns a function that places stamps. All times are in minutes, and it is now minute 1000. */
function placer(stretches: readonly Pair[], strays: readonly Pair[] = []) {
  const inMs = ([a, b]: Pair): Pair => [a * MINUTE_MS, b * MINUTE_MS];
  const readings: Readings[] = [{ stretches: stretches.map(inMs), strays: strays.map(inMs) }];
  const clocks = { nowMs: 1000 * MINUTE_MS, readings };
  return (stamp: number, time: number, neighbors: Neighbors = {}): Place =>
    placeStamp({ ...neighbors, stampMs: stamp * MINUTE_MS }, time * MINUTE_MS, clocks);
}

const BEFORE: Pair = [500, 600];
const CORRECTED: Pair = [700, 701];

test('placeStamp() places the stamps whose readings a power failure has lost', () => {
  const place = placer([BEFORE, [0, 2], CORRECTED], [[600.5, 1]]);
  const places = [599, 600.3, 600.6].map((time) =>
    [600.5, 1].map((one) => place(one, time)).join(),
  );
  assert.deepEqual(places, ['after,after', 'after,after', 'before,after']);
});

test('placeStamp() leaves open a time at which the clock may have been wrong', () => {
  assert.equal(placer([BEFORE, [0, 2], CORRECTED])(1, 650), 'unknown');
  assert.equal(placer([BEFORE, [0, 100], CORRECTED])(0.05, 600.1), 'unknown');
});

test('placeStamp() does not take a clock that was ahead for the correction of one behind', () => {
  for (const ahead of [0.01, 50]) {
    const place = placer([BEFORE, [0, 0.1], [5000, 5000 + ahead], [600.1 + ahead, 999]]);
    assert.equal(place(0.01, 600.05), 'unknown');
  }
});

test('placeStamp() tells by its neighbors when a stamp of a repeated time was made', () => {
  const place = placer([BEFORE, [540, 550], CORRECTED]);
  assert.equal(place(545, 590, { previousMs: 530 * MINUTE_MS }), 'unknown');
  assert.equal(place(545, 590, { previousMs: 580 * MINUTE_MS }), 'after');
  assert.equal(place(545, 590, { nextMs: 595 * MINUTE_MS }), 'before');
  assert.equal(place(545, 590, { nextMs: 541 * MINUTE_MS }), 'before');
});
