import assert from 'node:assert/strict';
import { test } from 'node:test';

import { BUDGET_SECONDS, chooseWithinBudget, TURNS } from './budget.ts';
import { readCpuSeconds, secondsOf } from './cpu-seconds.ts';
import { listTests } from './tiers.ts';

const slow = Array.from({ length: 100 }, (_, at) => `slow-${at}`);
const files = ['short', 'new', ...slow];
const times = new Map([['short', 5], ...slow.map((file, at) => [file, 30 + at] as const)]);
const commits = Array.from({ length: TURNS }, (_, at) => 1000 + at);

test('short and new files always run, and the closest tests of a change before others', () => {
  for (const commit of commits) {
    const chosen = chooseWithinBudget(files, { times, covering: slow.toReversed(), commit });
    assert(chosen.isSupersetOf(new Set(['short', 'new', ...slow.slice(-10)])));
  }
});

test('each run fills the budget, and each file has its turn, also after wide changes', () => {
  for (const covering of [[], slow]) {
    const runs = commits.map((commit) => [
      ...chooseWithinBudget(files, { times, covering, commit }),
    ]);
    assert.deepEqual(new Set(runs.flat()), new Set(files));
    for (const run of runs) {
      const spareSeconds = BUDGET_SECONDS - secondsOf(run, times);
      assert(spareSeconds >= 0 && spareSeconds < 130, `${spareSeconds} s are left`);
    }
  }
});

test('with the stored times, the slowest file fits beside the short files and any turn', () => {
  const stored = readCpuSeconds();
  const all = [...stored.keys()];
  const covering = all
    .filter((file) => stored.get(file) === Math.max(...stored.values()))
    .slice(0, 1);
  for (const commit of commits) {
    const chosen = chooseWithinBudget(all, { times: stored, covering, commit });
    assert(chosen.isSupersetOf(new Set(covering)), `Split ${covering.join()}`);
    assert(secondsOf([...chosen], stored) <= BUDGET_SECONDS, 'Too many files count as short');
  }
});

test('nearly all long files have a stored time, since the others escape the budget', () => {
  const stored = readCpuSeconds();
  const missing = listTests('')
    .filter(({ path, tier }) => tier === 'long' && !stored.has(path))
    .map(({ path }) => path);
  assert(missing.length <= 20, `Run: npm test -- --record ${missing.join(' ')}`);
});
