/** Assertions for tests that run handwritten scenarios (plans) in the simulator. */
import assert from 'node:assert/strict';

import { addCoverage, type Coverage, noCoverage } from './counters.ts';
import { MUTATIONS } from './mutations.ts';
import type { Plan } from './plan.ts';
import { type Report, run } from './run.ts';

/**
 * Simulates each plan (a test scenario), and asserts that no invariant is violated. Returns the
 * coverage counters, summed over all runs.
 */
export function expectHolds(plans: readonly Plan[]): Coverage {
  const coverage = noCoverage();
  for (const plan of plans) {
    const report = run(plan);
    assert.equal(report.failure, null, `seed ${plan.seed}: ${report.failure?.message}`);
    assert.equal(
      report.unavailable,
      false,
      `seed ${plan.seed}: the cluster lost its majority permanently`,
    );
    addCoverage(coverage, report.coverage);
  }
  return coverage;
}

/**
 * Simulates each plan with the deliberate bug `name` enabled, and asserts that some run detects the
 * bug by an `invariant` of that name. Returns the report of that run.
 */
export function expectFinds(name: string, plans: readonly Plan[], invariant: RegExp = /./): Report {
  const mutation = MUTATIONS.find((candidate) => candidate.name === name);
  assert.ok(mutation !== undefined, `there is no mutation ${name}`);
  for (const plan of plans) {
    const report = run(plan, { mutation });
    if (report.failure === null) continue;
    const { failure } = run(plan);
    assert.equal(
      failure,
      null,
      `seed ${plan.seed} also fails without ${name}: ${failure?.message}`,
    );
    if (invariant.test(report.failure.invariant)) return report;
  }
  return assert.fail(`none of ${plans.length} plans detected the deliberate bug ${name}`);
}

/** Builds `count` plans by calling `plan` with different seeds. */
export function seeds(count: number, plan: (seed: number) => Plan): Plan[] {
  return Array.from({ length: count }, (_unused, at) => plan(at + 1));
}
