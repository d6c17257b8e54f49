import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { memoryShare } from '../../base/system/memory.ts';
import { Scope } from '../../base/system/scope.ts';
import { PIECE_BYTES } from '../core/protocol.ts';
import { Shipper } from './shipper.ts';

/** A shipper whose shipments reach a majority only when the test says so. */
function setUp(clock = new ManualClock()) {
  const scope = new Scope({ clock, logger: silentLogger });
  const sent: string[] = [];
  let sending = Promise.withResolvers<void>();
  const send = ({ name }: { name: string; bytes: number }): Promise<void> => {
    sent.push(name);
    sending = Promise.withResolvers();
    return sending.promise;
  };
  const shipper = new Shipper({ scope, send, mayOverlap: () => false });
  const add = (name: string, bytes = 1): void => shipper.add({ name, bytes });
  const commit = (): Promise<void> => {
    sending.resolve();
    return nextTurn();
  };
  return {
    clock,
    scope,
    shipper,
    sent,
    add,
    commit,
    fail: (error: Error) => sending.reject(error),
  };
}

function isResolved(promise: Promise<void>): Promise<boolean> {
  return Promise.race([promise.then(() => true), nextTurn(false)]);
}

test('a shipment for which nobody waits stays open for 50 ms', async () => {
  const { clock, shipper, sent, add, commit } = setUp();
  add('a');
  clock.advance(49);
  assert.deepEqual([sent, shipper.open?.name], [[], 'a']);
  clock.advance(1);
  assert.deepEqual([sent, shipper.open, shipper.newest?.shipment.name], [['a'], null, 'a']);
  await commit();
  assert.equal(shipper.newest, null);
});

test('durable() sends shipments one at a time, and waits for the last that matters', async () => {
  const { shipper, sent, add, commit } = setUp();
  for (const name of ['a', 'b', 'c']) add(name);
  const two = shipper.durable(({ name }) => name !== 'c');
  const all = shipper.durable();
  assert.deepEqual(sent, ['a']);
  await commit();
  assert.deepEqual([sent, await isResolved(two)], [['a', 'b'], false]);
  await commit();
  assert.deepEqual([await isResolved(two), await isResolved(all)], [true, false]);
  await commit();
  assert.deepEqual([sent, await isResolved(all)], [['a', 'b', 'c'], true]);
});

test('room() waits while the queue has too many shipments, or too many bytes', async () => {
  for (const sizes of [Array<number>(16).fill(1), [12 * PIECE_BYTES]]) {
    const { shipper, add, commit } = setUp();
    for (const bytes of sizes) add('fits', bytes);
    assert.equal(await isResolved(shipper.room()), true);
    add('exceeds');
    const room = shipper.room();
    assert.equal(await isResolved(room), false);
    await commit();
    assert.equal(await isResolved(room), true);
  }
});

test('a failed shipment fails all later ones, and none of them is sent', async () => {
  const { clock, scope, shipper, sent, add, fail } = setUp();
  add('a');
  add('b');
  const durable = shipper.durable();
  fail(new Error('deposed'));
  await assert.rejects(durable, /deposed/);
  await assert.rejects(shipper.durable(), /deposed/);
  assert.throws(() => add('c'), /deposed/);
  clock.advance(1000);
  assert.deepEqual([sent, scope.isStopped], [['a'], true]);
});

test('pause() waits for the shipment on its way, and holds the next one back', async () => {
  const { clock, shipper, sent, add, commit } = setUp();
  add('a');
  add('b');
  const paused = shipper.pause(200);
  assert.equal(await isResolved(paused), false);
  await commit();
  clock.advance(199);
  assert.deepEqual([sent, await isResolved(paused)], [['a'], true]);
  clock.advance(1);
  assert.deepEqual(sent, ['a', 'b']);
});

test('a shipment stays open for its own 50 ms, also soon after another one', async () => {
  const { clock, shipper, sent, add, commit } = setUp();
  add('a');
  await Promise.all([shipper.durable(), commit()]);
  clock.advance(40);
  add('b');
  clock.advance(49);
  assert.deepEqual(sent, ['a']);
  clock.advance(1);
  assert.deepEqual(sent, ['a', 'b']);
});

test('a long queue is full sooner while all queues of its node exceed their limit', () => {
  const other = setUp();
  const { shipper, add } = setUp(other.clock);
  other.add('a', memoryShare('backlogs'));
  add('b', 3 * PIECE_BYTES);
  assert.equal(shipper.isFull, false);
  add('c');
  assert.equal(shipper.isFull, true);
  other.scope.stop();
  assert.equal(shipper.isFull, false);
});
