// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { findMutation } from './mutation-proof.ts';
import { beatMutations } from './mutations/beats.ts';
import { drawPlan } from './plan.ts';
import { run } from './run.ts';

for (const beats of ['all', 'mixed'] as const) {
  test(`run() reports no violation when heartbeats travel together: ${beats}`, () => {
    let quiet = 0;
    for (let seed = 1; seed <= 3; seed++) {
      const plan = drawPlan(seed, { nodes: 3, safetyMs: 10_000 });
      const { failure, coverage } = run({ ...plan, setup: { ...plan.setup, groups: 2, beats } });
      assert.equal(failure, null, `seed ${seed}: ${failure?.message}`);
      quiet += coverage.quietFollowers;
    }
    if (beats === 'all') assert.ok(quiet > 0);
  });
}

for (const mutation of beatMutations) {
  test(`run() finds the deliberate bug ${mutation.name}`, () => {
    assert.notEqual(findMutation(mutation).found, null);
  });
}
