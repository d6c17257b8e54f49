import assert from 'node:assert/strict';
import { test } from 'node:test';

import { sourceOrBuilt } from './source-or-built.ts';

test('sourceOrBuilt() uses the file extension of the calling module', () => {
  assert.equal(sourceOrBuilt('./worker.ts', 'file:///src/machine/threads.ts'), './worker.ts');
  assert.equal(sourceOrBuilt('./worker.ts', 'file:///dist/machine/threads.js'), './worker.js');
});
