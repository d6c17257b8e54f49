import assert from 'node:assert/strict';
import { test } from 'node:test';

import { toHex } from '../../base/pure/bytes.ts';
import { decodeGossip, encodeGossip } from './gossip.ts';

const BYTES = encodeGossip([['a:1', 300]], 'key');

test('encodeGossip() writes the golden bytes', () => {
  assert.equal(
    toHex(BYTES),
    'cf00bab77e84b398c53cd41b7cfcafc390729a66e92104a85847a4fc719388aa010103613a31ac02',
  );
  assert.deepEqual(decodeGossip(BYTES, 'key'), [['a:1', 300]]);
});

test('decodeGossip() ignores wrong keys, corrupted data and invalid addresses', () => {
  assert.deepEqual(decodeGossip(BYTES, 'other'), []);
  assert.deepEqual(
    decodeGossip(
      encodeGossip(
        [
          ['a:0', 0],
          ['b', 0],
        ],
        'key',
      ),
      'key',
    ),
    [],
  );
  for (const [at, byte] of BYTES.entries()) {
    assert.deepEqual(decodeGossip(BYTES.subarray(0, at), 'key'), []);
    assert.deepEqual(decodeGossip(BYTES.with(at, byte ^ 1), 'key'), []);
  }
});
