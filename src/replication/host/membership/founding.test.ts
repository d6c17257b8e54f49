import assert from 'node:assert/strict';
import { test } from 'node:test';

import { foundersOf } from './founding.ts';

test('foundersOf() ignores the order of the addresses, and whether a node lists itself', () => {
  const join = ['b:1', 'a:1', 'c:1'];
  assert.equal(foundersOf({ self: 'b:1', join, expect: 3 }), 'a:1,b:1,c:1');
  assert.equal(foundersOf({ self: 'c:1', join: ['a:1', 'b:1'], expect: 3 }), 'a:1,b:1,c:1');
  assert.equal(foundersOf({ self: 'a:1', join: [], expect: 1 }), 'a:1');
});

test('foundersOf() is empty for a node that joins an existing cluster', () => {
  assert.equal(foundersOf({ self: 'd:1', join: ['a:1'], expect: 0 }), '');
});

test('foundersOf() throws if the number of addresses is unexpected, and lists them', () => {
  const join = ['a:1', 'b:1', 'c:1', 'd:1'];
  const refused = { code: 'configuration', message: /is 4 \(a:1, b:1, c:1, d:1\)/ };
  assert.throws(() => foundersOf({ self: 'a:1', join, expect: 2 }), refused);
  assert.throws(() => foundersOf({ self: 'a:1', join, expect: 5 }), refused);
  assert.throws(() => foundersOf({ self: 'x:1', join, expect: 4 }), /is 5 /);
});
