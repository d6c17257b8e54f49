import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkJson } from './json-text.ts';

test('checkJson() hashes a key once, however many colons follow it', (t) => {
  const add = t.mock.method(Set.prototype, 'add');
  checkJson(`"key"${':'.repeat(100)}`.padEnd(70_000));
  add.mock.restore();
  assert.equal(add.mock.callCount(), 1);
});
