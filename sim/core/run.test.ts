// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { findMutation } from './mutation-proof.ts';
import { MUTATIONS } from './mutations.ts';
import { drawPlan, type Plan } from './plan.ts';
import { run } from './run.ts';
import { shrink } from './shrink.ts';

/**
 * Mutations (deliberately injected bugs) that the simulator detects within a few random seeds. To
 * test every mutation, run the simulator with `--mutations`.
 */
const QUICK = [
  'promise-before-durable',
  'lose-hard-state',
  'execute-before-own-entry',
  'reader-moves',
  'read-here-and-now',
  'free-read-pages',
];

test('run() reports no violation for the first seeds', () => {
  for (let seed = 1; seed <= 12; seed++) {
    const { failure } = run(drawPlan(seed));
    assert.equal(failure, null, `seed ${seed}: ${failure?.message}`);
  }
});

test('run() produces the same trace for equal seeds, and different traces otherwise', () => {
  const plan = drawPlan(2);
  assert.equal(run(plan).hash, run(plan).hash);
  assert.notEqual(run(plan).hash, run(drawPlan(3)).hash);
});

test('run() produces the same trace after its plan is saved as JSON and loaded again', () => {
  const plan = drawPlan(12);
  const saved = JSON.parse(JSON.stringify(plan)) as Plan;
  assert.equal(run(saved).hash, run(plan).hash);
});

test('run() reports no violation with the SQLite state machine', () => {
  for (let seed = 14; seed <= 15; seed++) {
    const { failure } = run(drawPlan(seed, { machine: 'sqlite' }));
    assert.equal(failure, null, `seed ${seed}: ${failure?.message}`);
  }
});

for (const name of QUICK) {
  test(`run() finds the deliberate bug ${name}`, () => {
    const mutation = MUTATIONS.find((candidate) => candidate.name === name);
    assert.ok(mutation !== undefined);
    assert.notEqual(findMutation(mutation).found, null);
  });
}

test('shrink() returns a short plan with the same failure', () => {
  const mutation = MUTATIONS.find(({ name }) => name === 'forget-term-at-restart');
  assert.ok(mutation !== undefined);
  const plan = drawPlan(findMutation(mutation).found ?? 0);
  const before = run(plan, { mutation });
  assert.ok(before.failure !== null);
  const { plan: small, report } = shrink(plan, { mutation }, 60);
  assert.equal(report.failure?.invariant, before.failure.invariant);
  assert.ok(small.faults.length <= 4, `${small.faults.length} faults remain after shrinking`);
});

test('shrink() accepts a plan that violates the same invariant on another node or entry', () => {
  const mutation = MUTATIONS.find(({ name }) => name === 'acknowledge-before-sync');
  assert.ok(mutation !== undefined);
  const plan = drawPlan(2, { nodes: 3 });
  const { plan: small, report } = shrink(plan, { mutation });
  assert.equal(report.failure?.invariant, 'I8');
  assert.ok(
    small.faults.length <= 3,
    `${small.faults.length} of ${plan.faults.length} faults remain after shrinking`,
  );
});
