import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { WatchedProblems } from '../../base/pure/problems/list.suite.ts';
import { Scope } from '../../base/system/scope.ts';
import type { VolumeParts } from '../tables/group.ts';
import { Departures } from './departures.ts';

test('a node that fails no longer waits for the end of a connected node', async () => {
  const { logger, clock } = new WatchedProblems();
  using scope = new Scope({ logger, clock });
  let checks = 0;
  // The connection ends at last, so that a loop without pauses fails the test instead of hanging.
  const node = { members: [{ id: 'b', incarnation: 'b1' }], isConnected: () => ++checks < 1000 };
  const parts = { node, scope } as unknown as VolumeParts;
  const departures = new Departures(parts, { stores: new Map(), reachMajority: async () => {} });
  await departures.drain('b');
  scope.stop();
  await nextTurn();
  assert.equal(checks, 1);
});
