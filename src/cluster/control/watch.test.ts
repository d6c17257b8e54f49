import assert from 'node:assert/strict';
import { test } from 'node:test';

import { APPLICATION } from '../catalog/tenures.ts';
import { decodeClaims, encodeClaims } from './watch.ts';

test('encodeClaims() keeps its bytes on the wire, which decodeClaims() reads', () => {
  const golden = {
    '00': [],
    '01': [APPLICATION],
    '002f61': ['a'],
    '012f612fc3a4': [APPLICATION, 'a', 'ä'],
  };
  for (const [hex, claims] of Object.entries(golden)) {
    assert.equal(Buffer.from(encodeClaims(claims)).toString('hex'), hex);
    assert.deepEqual(decodeClaims(Buffer.from(hex, 'hex')), claims);
  }
});
