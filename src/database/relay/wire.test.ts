import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodeMessage, encodeMessage } from './wire.ts';

test('a message is a text with JSON, followed by its bytes', () => {
  const message = { head: { ticket: 7 }, bytes: Uint8Array.of(1, 2) };
  const body = encodeMessage(message);
  assert.equal(Buffer.from(body).toString('hex'), '0c7b227469636b6574223a377d0102');
  assert.deepEqual(decodeMessage(body), message);
  assert.throws(() => decodeMessage(body.subarray(0, 5)), { code: 'wrong-version' });
});
