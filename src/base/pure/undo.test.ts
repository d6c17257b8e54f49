import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Undo } from './undo.ts';

test('run() runs all steps even if some fail, and throws the first error', async ({ mock }) => {
  const undo = new Undo();
  const last = mock.fn(() => {});
  undo.defer(last);
  undo.defer(() => Promise.reject(new Error('second')));
  undo.defer(() => Promise.reject(new Error('first')));
  await assert.rejects(undo.run(), /first/);
  assert.equal(last.mock.callCount(), 1);
});

test('onFailure() throws the original error even if a cleanup step fails', async () => {
  const opening = Undo.onFailure((undo) => {
    undo.defer(() => Promise.reject(new Error('cleanup')));
    return Promise.reject(new Error('original'));
  });
  await assert.rejects(opening, /original/);
});
