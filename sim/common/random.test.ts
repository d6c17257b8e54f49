import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Randomness, STREAM } from './random.ts';

test('roll() depends on nothing but the seed and its keys', () => {
  const one = new Randomness(4711);
  const other = new Randomness(4711);
  other.stream(STREAM.client, 3).uint32();
  assert.equal(one.roll(STREAM.link, 5, 6), other.roll(STREAM.link, 5, 6));
  assert.notEqual(one.roll(STREAM.link, 5, 6), one.roll(STREAM.link, 6, 5));
  assert.notEqual(one.roll(STREAM.link, 5, 6), new Randomness(4712).roll(STREAM.link, 5, 6));
});

test('stream() produces uniformly distributed numbers', () => {
  const draw = new Randomness(1).stream(STREAM.plan, 0);
  const counts = Array.from({ length: 10 }, () => 0);
  for (let i = 0; i < 10_000; i++) {
    const at = draw.below(10);
    counts[at] = (counts[at] ?? 0) + 1;
  }
  assert.ok(
    counts.every((count) => count > 850 && count < 1150),
    counts.join(' '),
  );
});

test('seeds that differ only above bit 32 produce different numbers', () => {
  const low = new Randomness(7).roll(STREAM.link, 0, 0);
  assert.notEqual(low, new Randomness(7 + 2 ** 32).roll(STREAM.link, 0, 0));
});
