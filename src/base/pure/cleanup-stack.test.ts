import assert from 'node:assert/strict';
import { test } from 'node:test';

import { CleanupStack } from './cleanup-stack.ts';

test('dispose() runs each step once and newest first, also after a step has thrown', () => {
  const ran: string[] = [];
  const stack = new CleanupStack();
  stack.use({ [Symbol.dispose]: () => void ran.push('oldest') });
  stack.defer(() => assert.fail('second error'));
  stack.defer(() => assert.fail('first error'));
  stack.defer(() => ran.push('newest'));
  assert.throws(() => stack.dispose(), /first error/);
  stack.dispose();
  assert.deepEqual(ran, ['newest', 'oldest']);
});

test('move() hands the steps to the new stack', () => {
  const ran: string[] = [];
  const stack = new CleanupStack();
  stack.defer(() => ran.push('step'));
  const moved = stack.move();
  stack[Symbol.dispose]();
  assert.deepEqual(ran, []);
  moved[Symbol.dispose]();
  assert.deepEqual(ran, ['step']);
});
