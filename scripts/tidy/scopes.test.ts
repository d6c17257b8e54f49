import assert from 'node:assert/strict';
import { test } from 'node:test';

import { makeRepository } from './repository.ts';
import { checkScopes } from './scopes.ts';

test('checkScopes() reports raw timers and dropped failures in the folders with scopes', () => {
  const text = [
    'this.#clock.after(1, run);',
    'setInterval(run, 1);',
    'work.catch(() => null);',
    'scope.after(1, run); socket.setTimeout(1); // clock.after(1, run)',
    "work.catch(scope.tolerate('timeout'));",
  ].join('\n');
  const files = { 'src/cluster/a.ts': text, 'src/cluster/a.test.ts': text, 'src/sdk/a.ts': text };
  assert.deepEqual(
    checkScopes(makeRepository(files)).map(({ file, line }) => `${file}:${line}`),
    ['src/cluster/a.ts:1', 'src/cluster/a.ts:2', 'src/cluster/a.ts:3'],
  );
});
