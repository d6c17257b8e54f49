// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ManualClock } from '../../src/base/pure/manual-clock.ts';
import { Cap } from './cap.ts';

/**
 * Simulates 10 seconds at a limit of 1000 messages/s, with senders that pause after each message.
 * Returns [number of client messages handled, number of peer messages handled, idle milliseconds].
 */
function load(pausesMs: Partial<Record<'client' | 'peer', number>>, senders: number) {
  const clock = new ManualClock();
  const cap = new Cap(clock);
  cap.reset(1000);
  const handled = { client: 0, peer: 0 };
  for (const source of ['client', 'peer'] as const) {
    const pauseMs = pausesMs[source];
    if (pauseMs === undefined) continue;
    const send = (): void =>
      cap.take(source, () => {
        handled[source]++;
        clock.after(pauseMs, send);
      });
    for (let count = 0; count < senders; count++) send();
  }
  clock.advance(10_000);
  return [handled.client, handled.peer, cap.reset(0)].map((count) => Math.round(count / 500) * 500);
}

test('Cap counts client and peer messages against the same limit', () => {
  assert.deepEqual(load({ client: 1 }, 10), [10_000, 0, 0]);
  assert.deepEqual(load({ peer: 1 }, 10), [0, 10_000, 0]);
  assert.deepEqual(load({ client: 1, peer: 25 }, 10), [6000, 4000, 0]);
});

test('Cap reports idle time when clients send less than the rate limit', () => {
  assert.deepEqual(load({ client: 4 }, 1), [2500, 0, 7500]);
});
