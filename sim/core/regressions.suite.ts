import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

import type { Plan } from './plan.ts';
import { run } from './run.ts';

/** A simulation scenario that once violated an invariant, with a description of the bug. */
interface Regression {
  readonly story: string;
  readonly plan: Plan;
}

/** Adds a test for each scenario in a directory. */
export function testRegressions(directory: URL): void {
  const names = readdirSync(directory).filter((name) => name.endsWith('.json'));
  for (const name of names.sort()) {
    const text = readFileSync(new URL(name, directory), 'utf8');
    const { story, plan } = JSON.parse(text) as Regression;
    test(`regression ${name}: ${story}`, () => {
      const { failure } = run(plan);
      assert.equal(failure, null, failure?.message);
    });
  }
}
