import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';

import { SwitchedSource } from './switches.ts';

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
