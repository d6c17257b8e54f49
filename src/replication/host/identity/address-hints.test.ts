import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeAddressHint } from './address-hints.ts';

test('encodeAddressHint() writes the golden bytes', () => {
  const body = encodeAddressHint({ incarnation: 'ab', peerAddress: 'c:1' });
  assert.equal(Buffer.from(body).toString('hex'), '02616203633a31');
});
