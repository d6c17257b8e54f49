import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { DurableCount } from './durable-count.ts';

/** A gate whose shipments are names. `take` puts a message into each of the given shipments. */
function setUp() {
  const ending = new AbortController();
  const shipments = { a: Promise.withResolvers<void>(), b: Promise.withResolvers<void>() };
  const hurried: string[] = [];
  const durableCount = new DurableCount((shipment: 'a' | 'b') => {
    hurried.push(shipment);
    return shipments[shipment].promise;
  }, ending.signal);
  const take = (...names: ('a' | 'b')[]): void => {
    for (const shipment of names) durableCount.onTaken({ shipment, done: shipments[shipment] });
  };
  return { ...shipments, durableCount, take, hurried, ending };
}

function stateOf(wait: Promise<void> | null): Promise<string | undefined> {
  return Promise.race([wait?.then(() => 'open', String), nextTurn('held')]);
}

test('reach() returns null for messages that a majority has, whatever follows them', async () => {
  const { durableCount, take, a, hurried } = setUp();
  assert.equal(durableCount.reach(0), null);
  durableCount.onTaken(null);
  assert.equal(durableCount.reach(1), null);
  take('a', 'a', 'b');
  a.resolve();
  await nextTurn();
  assert.equal(durableCount.reach(3), null);
  assert.deepEqual(hurried, []);
  assert.equal(await stateOf(durableCount.reach(4)), 'held');
});

test('reach() hurries and awaits the shipment of its last message, and no later one', async () => {
  const { durableCount, take, a, hurried } = setUp();
  take('a', 'a', 'b');
  const wait = durableCount.reach(2);
  assert.equal(await stateOf(wait), 'held');
  a.resolve();
  assert.equal(await stateOf(wait), 'open');
  assert.deepEqual(hurried, ['a']);
});

test('reach() waits for messages that the store has not taken yet', async () => {
  const { durableCount, take, a, b } = setUp();
  const wait = durableCount.reach(2);
  take('a');
  a.resolve();
  assert.equal(await stateOf(wait), 'held');
  take('b');
  assert.equal(await stateOf(wait), 'held');
  b.resolve();
  assert.equal(await stateOf(wait), 'open');
});

test('after the end of the store, reach() rejects for all messages that may be lost', async () => {
  const { durableCount, take, a, b, ending } = setUp();
  take('a', 'b');
  a.resolve();
  const waits = [durableCount.reach(2), durableCount.reach(3)];
  ending.abort('deposed');
  b.reject('deposed');
  assert.deepEqual(await Promise.all(waits.map(stateOf)), ['deposed', 'deposed']);
  assert.equal(await stateOf(durableCount.reach(2)), 'deposed');
  assert.equal(durableCount.reach(1), null);
});
