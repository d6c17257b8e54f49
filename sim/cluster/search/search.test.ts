import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';

import { ALL_BUGS } from './bug-sources.ts';
import { BugFinder, selectBugs } from './search.ts';
import { SwitchedSource } from './switches.ts';

test('selectBugs() puts each bug into exactly one turn', () => {
  const names = [1, 2, 3, 4, 5, 6, 7].flatMap((turn) => [
    ...selectBugs({ text: '', turn, turns: 7 }).keys(),
  ]);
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
