import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../base/pure/logger.ts';
import { DatabaseSinks } from './database-sinks.ts';

/** The sink of a sleeping database whose log ends at index 3 on this node. */
function sleeping(out: object) {
  const world = { now: 0, obstacle: null as string | null };
  const groups = { replica: () => null, closedLastIndex: () => 3 };
  const node = { id: 'a', host: { groups }, awake: new Map(), held: new Map([[2, {}]]) };
  const scheduler = {
    parts: { node, clock: { now: () => world.now } },
    surroundings: { rankFor: () => 0 },
    obstacleOf: () => world.obstacle,
  };
  const parts = { scheduler, logger: silentLogger, wakes: { submit() {}, cancel() {} } };
  const record = { id: 2, settings: { sinks: { out } } } as never;
  const sinks = new DatabaseSinks(parts as never, 'shop', record);
  const check = () => sinks.check(record, ['out']);
  check();
  return { world, sinks, check };
}

test('a node without a majority does not report that a sink has everything', () => {
  const { world, sinks, check } = sleeping({ position: '3' });
  assert.equal(sinks.statusOf('out')?.state, 'idle');
  world.now = 1000;
  world.obstacle = 'no majority';
  assert.equal(sinks.statusOf('out')?.state, 'waiting');
  world.now = 5000;
  check();
  assert.partialDeepStrictEqual(sinks.state, { dueSince: 1000, succeededAt: 0 });
  world.obstacle = null;
  assert.equal(sinks.state?.dueSince, null);
});

test('a sink is not due while it may collect a batch', () => {
  const { world, sinks } = sleeping({ position: '2', batchDelayMs: 300_000 });
  world.now = 200_000;
  assert.equal(sinks.state?.dueSince, null);
  world.now = 400_000;
  assert.equal(sinks.state?.dueSince, 300_000);
});
