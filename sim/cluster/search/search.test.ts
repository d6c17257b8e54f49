import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';

import { listTests } from '../../../scripts/testing/tiers.ts';
import { ALL_BUGS } from './bug-sources.ts';
import { BugFinder } from './search.ts';
import { SwitchedSource } from './switches.ts';

test('each bug is in a table that has a test file beside it', async () => {
  const names = [];
  for (const { path } of listTests('sim').filter((file) => file.path.endsWith('bugs.test.ts'))) {
    const tables = await import(`../../../${path.replace('.test', '')}`);
    names.push(...Object.values<object>(tables).flatMap((table) => Object.keys(table)));
  }
  assert.deepEqual(names.sort(), Object.keys(ALL_BUGS).sort());
});

test('BugFinder does not count a seed that also fails without the bug', async () => {
  const finder = new BugFinder(({ bug, from }) =>
    Promise.resolve(bug !== null || from < 3 ? { seed: from, message: 'lost' } : null),
  );
  assert.equal(await finder.find({ story: 'a', bug: 'b', from: 1, seeds: 2 }), null);
  assert.equal((await finder.find({ story: 'a', bug: 'b', from: 1, seeds: 3 }))?.seed, 3);
});

test('SwitchedSource runs the edits of the bug that is on, and no others', () => {
  const source = new SwitchedSource(`const results = ['größe'];
    function add() { const base = 10; results.push(...[1].map((one) => base + one)); }
    add();
    results.join();`);
  assert.equal(source.canSwitch(['', 'größe', '']), false);
  source.add('inner', [['', '+ one', '- one']]);
  source.add('both', [
    ['', '10', '20'],
    ['', '+ one', '* one'],
  ]);
  const results = [null, 'inner', 'both'].map((deliberateBug): unknown =>
    runInNewContext(source.text, { deliberateBug }),
  );
  assert.deepEqual(results, ['größe,11', 'größe,9', 'größe,20']);
});
