import assert from 'node:assert/strict';
import { test } from 'node:test';

import { parseRemove, parseStepdown } from './body-json.ts';

test('parseRemove() and parseStepdown() reject large documents', () => {
  const idOf = (bytes: number): Buffer => Buffer.from(`{"id":"n1"${' '.repeat(bytes - 11)}}`);
  assert.equal(parseRemove(idOf(4096)), 'n1');
  assert.equal(parseRemove(idOf(4097)), null);
  assert.match(parseStepdown(idOf(4097), 'application/json').error ?? '', /^invalid JSON/);
});
