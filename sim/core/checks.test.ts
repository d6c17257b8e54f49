/** Tests that the simulator's checks fail when they should. */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { planOf } from './handwritten.ts';
import type { Mutation } from './mutations.ts';
import { run } from './run.ts';

const SHORT = planOf(1, { nodes: 1, safetyMs: 100, livenessMs: 4000 }, []);

function failureWith(hooks: Partial<Mutation>): string {
  const mutation = { name: 'test', what: '', seeds: 1, ...hooks };
  return run(SHORT, { mutation }).failure?.message ?? 'no failure';
}

test('run() fails if a healthy cluster completes no write', () => {
  const message = failureWith({
    replica: (replica) => {
      replica.propose = ({ done }) => done({ kind: 'unknown', reason: 'test' });
    },
  });
  assert.match(message, /none of \d+ writes succeeded/);
});

test('run() fails if a node finds corruption that no fault caused', () => {
  const message = failureWith({
    machine: (machine) =>
      Object.assign(machine, {
        apply: () => {
          machine.onDamaged();
          return false;
        },
      }),
  });
  assert.match(message, /no fault corrupted/);
});

test('run() does not count reads on the leader as follower reads', () => {
  assert.equal(run(SHORT).coverage.followerReads, 0);
});
