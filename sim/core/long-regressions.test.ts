// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { drawPlan } from './plan.ts';
import { testRegressions } from './regressions.suite.ts';
import { run } from './run.ts';

testRegressions(new URL('regressions/long/', import.meta.url));

for (const [seed, protocol, story] of [
  [160_000_834, 'raft', 'a clock that slows down while its process is blocked does not go back'],
  [162_000_043, 'chain', 'a node that is still joining after the faults may extend its chain'],
  [162_000_128, 'chain', 'periodic reads do not count as one that is stuck'],
  [166_000_021, 'chain', 'a node joins while another is leaving, which waits for it'],
  [166_000_597, 'chain', 'a beat carries the last heartbeat of a leader that steps down'],
] as const)
  test(story, () => {
    const { failure } = run(drawPlan(seed, { protocol }));
    assert.equal(failure, null, failure?.message);
  });
