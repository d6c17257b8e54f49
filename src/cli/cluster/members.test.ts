import assert from 'node:assert/strict';
import { test } from 'node:test';

import { type ErrorCode, QuorliteError } from '../../base/pure/errors.ts';
import { removeWithin } from './members.ts';

test('removeWithin() repeats a removal only after a timeout, and only for its time', async (t) => {
  const said = t.mock.method(console, 'error', () => {});
  const failOnce = (code: ErrorCode, waitMs: number): Promise<void> => {
    const errors = [new QuorliteError(code, 'Failed')];
    const remove = (): Promise<void> => {
      const error = errors.shift();
      return error === undefined ? Promise.resolve() : Promise.reject(error);
    };
    return removeWithin({ remove }, 'n3', waitMs);
  };
  await failOnce('timeout', 3_600_000);
  await assert.rejects(failOnce('timeout', 0), /repeat the command/);
  await assert.rejects(failOnce('no-leader', 3_600_000), /A majority of the voters must run/);
  await assert.rejects(failOnce('membership', 3_600_000), { message: 'Failed' });
  assert.equal(said.mock.callCount(), 1);
});
