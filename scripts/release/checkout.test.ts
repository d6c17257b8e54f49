import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MissingCommitError, checkout } from './checkout.ts';

test('checkout() names the commit and the remedy when the clone lacks it', async () => {
  await assert.rejects(checkout('0123456789'.repeat(4)), (error) => {
    assert.ok(error instanceof MissingCommitError);
    assert.match(error.message, /commit 0123456789.*git fetch --unshallow/);
    return true;
  });
});
