import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Work } from '../../sqlite/request/command.ts';
import { requestKey } from './idempotency.ts';

const WORK: Work = { statements: [], transaction: false, rows: false, format: 1 };

test('requestKey() does not let a request acknowledge its own or later responses', () => {
  const { received } = requestKey('quorlite:c:5:9:0', WORK);
  assert.equal(received, 5);
  assert.equal(requestKey('quorlite:c:5:4:0', WORK).received, 4);
});

test('requestKey() computes different digests for different table rights', () => {
  const keyFor = (...reads: string[]): string =>
    requestKey('quorlite:c:5:4:0', { ...WORK, rights: { reads, writes: [] } }).digest;
  assert.equal(requestKey('quorlite:c:5:4:0', WORK).digest, '');
  assert.equal(keyFor('city'), keyFor('city'));
  assert.equal(new Set(['', keyFor('city'), keyFor('city', 'secret')]).size, 3);
});

test('requestKey() distinguishes the same key in different transactions', () => {
  const digests = ['', 'w1@n1', 'w2@n1'].map(
    (transaction) => requestKey('order', WORK, { number: 0, transaction }).digest,
  );
  assert.equal(new Set(digests).size, 3);
});
