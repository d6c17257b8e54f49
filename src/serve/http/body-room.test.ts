import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ArrivingBody, BodyRoom, UNCOUNTED_BYTES } from './body-room.ts';

const MEBIBYTE = 1024 * 1024;

test('BodyRoom evicts only clients that are too slow', (t) => {
  let now = 0;
  t.mock.method(performance, 'now', () => now);
  const room = new BodyRoom(40 * MEBIBYTE);
  const givenUp: string[] = [];
  const begin = (name: string): ArrivingBody => {
    const body = new ArrivingBody(() => {
      givenUp.push(name);
      room.release(body);
    });
    return body;
  };
  const [stalled, steady, next] = [begin('stalled'), begin('steady'), begin('next')];
  assert.ok(room.hold(stalled, UNCOUNTED_BYTES + 20 * MEBIBYTE));
  assert.ok(room.hold(steady, UNCOUNTED_BYTES + MEBIBYTE));
  for (let seconds = 0; seconds < 8; seconds++) {
    now += 1000;
    assert.ok(room.hold(steady, 2 * MEBIBYTE));
  }
  // Slow clients are not evicted while enough memory is free.
  assert.deepEqual(givenUp, []);
  assert.ok(room.hold(next, UNCOUNTED_BYTES + 20 * MEBIBYTE));
  assert.deepEqual(givenUp, ['stalled']);
  assert.equal(room.hold(next, 10 * MEBIBYTE), false);
  assert.deepEqual(givenUp, ['stalled']);
  room.release(steady);
  assert.ok(room.hold(next, 10 * MEBIBYTE));
});
