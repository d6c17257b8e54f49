import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Overruns } from './overruns.ts';

/** Runs a text once for each of `outcomes`, and returns how often it was tried. */
function tries(overruns: Overruns, outcomes: readonly boolean[]): number {
  return outcomes.filter((isOverrun) => {
    const isTried = overruns.isWorthTrying('SELECT ?');
    if (isTried) overruns.note('SELECT ?', isOverrun);
    return isTried;
  }).length;
}

test('Overruns seldom tries a text that is always long, and notices when it becomes short', () => {
  const overruns = new Overruns();
  assert.equal(tries(overruns, Array<boolean>(160).fill(true)), 12);
  assert(overruns.isWorthTrying('SELECT 1'));
  assert.equal(tries(overruns, Array<boolean>(100).fill(false)), 100);
});

test('Overruns always tries a text that is only sometimes long', () => {
  const outcomes = Array.from({ length: 90 }, (_, at) => at % 3 > 0);
  assert.equal(tries(new Overruns(), outcomes), 90);
});
