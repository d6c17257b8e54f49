import assert from 'node:assert/strict';
import { test } from 'node:test';

import { fromHex, toHex } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import {
  decodeForwardedRead,
  decodeForwardedReply,
  decodeForwardedWrite,
  encodeForwardedRead,
  encodeForwardedReply,
  encodeForwardedWrite,
} from './forward.ts';

const WORK = {
  statements: [{ sql: 'S', positional: [], named: [] }],
  transaction: false,
  rows: true,
  format: 1,
};
const COMMON = { work: WORK, timeoutMs: 258, transaction: null, mayStayOpen: false };
const WRITE = { ...COMMON, key: null };
const READ = { ...COMMON, statementTimeoutMs: 3, level: 'weak' } as const;

const WORK_BYTES = toHex(encodeForwardedWrite(WRITE)).slice(12);

test('a forwarded request has a stable encoding', () => {
  assert.equal(toHex(encodeForwardedWrite(WRITE)), `010402010000${WORK_BYTES}`);
  assert.equal(toHex(encodeForwardedRead(READ)), `0109020100000300000001${WORK_BYTES}`);
  assert.deepEqual(decodeForwardedWrite(encodeForwardedWrite(WRITE)), WRITE);
  assert.deepEqual(decodeForwardedRead(encodeForwardedRead(READ)), READ);
});

test('unknown header fields are skipped, but a newer format version is rejected', () => {
  const write = (version: string): Uint8Array =>
    fromHex(`${version}0b020100000000000000ffff${WORK_BYTES}`);
  const read = (version: string): Uint8Array =>
    fromHex(`${version}0f02010000030000000100000000ffff${WORK_BYTES}`);
  assert.deepEqual(
    [decodeForwardedWrite(write('01')), decodeForwardedRead(read('01'))],
    [WRITE, READ].map((request) => ({ ...request, epoch: 0 })),
  );
  for (const refused of [decodeForwardedWrite(write('04')), decodeForwardedRead(read('04'))]) {
    assert(refused instanceof QuorliteError);
    assert.deepEqual(
      [refused.code, /newer version/.test(refused.message)],
      ['wrong-version', true],
    );
  }
});

test('a request to a renamed database carries the epoch, and needs version 3', () => {
  const [write, read] = [
    { ...WRITE, epoch: 5 },
    { ...READ, epoch: 5 },
  ];
  assert.equal(toHex(encodeForwardedWrite(write)), `0309020100000000000005${WORK_BYTES}`);
  assert.equal(toHex(encodeForwardedRead(read)), `030d02010000030000000100000005${WORK_BYTES}`);
  assert.deepEqual(decodeForwardedWrite(encodeForwardedWrite(write)), write);
  const late = { ...read, minIndex: 7 };
  assert.deepEqual(decodeForwardedRead(encodeForwardedRead(late)), late);
});

test('a request in a transaction and its reply have a stable encoding', () => {
  const request = { transaction: 'wX@n1', mayStayOpen: true };
  const write = { ...WRITE, ...request };
  assert.equal(toHex(encodeForwardedWrite(write)), `020b0201000001057758406e31${WORK_BYTES}`);
  assert.deepEqual(decodeForwardedWrite(encodeForwardedWrite(write)), write);
  const key = { client: 'c', number: 5, received: 4, since: 3, digest: 'd' };
  const keyed = { ...WRITE, key };
  assert.equal(
    toHex(encodeForwardedWrite(keyed)),
    `020e02010000000001016305040301 64${WORK_BYTES}`.replace(' ', ''),
  );
  assert.deepEqual(decodeForwardedWrite(encodeForwardedWrite(keyed)), keyed);
  const read = { ...READ, ...request, transaction: null };
  assert.equal(toHex(encodeForwardedRead(read)), `020b0201000003000000010100${WORK_BYTES}`);
  assert.deepEqual(decodeForwardedRead(encodeForwardedRead(read)), read);
  const reply = { index: 9, body: fromHex('7b7d'), transaction: 'wY@n1' };
  const bytes = encodeForwardedReply(reply, request);
  assert.equal(toHex(bytes), '0900000000000000057759406e317b7d');
  assert.deepEqual(decodeForwardedReply(bytes, request), reply);
});

test('a truncated request is rejected as malformed', () => {
  const bytes = encodeForwardedRead(READ);
  for (let length = 0; length < bytes.length; length++) {
    const refused = decodeForwardedRead(bytes.subarray(0, length));
    assert(refused instanceof QuorliteError && refused.code === 'invalid-request');
  }
});

test('the minimum index of a read has a stable encoding', () => {
  const read = { ...READ, minIndex: 7 };
  const bytes = encodeForwardedRead(read);
  assert.equal(toHex(bytes), `02140201000003000000010000010700000000000000${WORK_BYTES}`);
  assert.deepEqual(decodeForwardedRead(bytes), read);
});
