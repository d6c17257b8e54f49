import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodeHead, encodeEntries, entriesOf, HEAD_BYTES, isIntact } from './block.ts';

const FROM = { index: 7, clockMs: 1000, digest: '11'.repeat(16), settings: 1 };
const TO = { index: 9, clockMs: 2000, digest: '22'.repeat(16) };
const ENTRIES = [{ index: 9, data: Uint8Array.of(1, 2, 3) }];
const GOLDEN = Buffer.from(
  '514c4831000e0000000700000000000000e803000000000000111111111111111111111111111111' +
    '110900000000000000d0070000000000002222222222222222222222222222222201000000000000' +
    '0000000000000000008390339c5c2f019f28b52ffd20052900000203010203',
  'hex',
);

test('a block of version 1 has these bytes', () => {
  const from = { ...FROM, pageCount: 0, sum: 0 };
  assert.deepEqual(decodeHead(GOLDEN), { kind: 'entries', from, to: TO, bytes: GOLDEN.length });
  const entries = entriesOf(GOLDEN).map(({ index, data }) => ({
    index,
    data: Uint8Array.from(data),
  }));
  assert.deepEqual(entries, ENTRIES);
  // The payload and its checksum depend on the version of zstd.
  const encoded = Buffer.from(encodeEntries(FROM, { ...TO, settings: 0 }, ENTRIES));
  assert.deepEqual(encoded.subarray(9, HEAD_BYTES - 8), GOLDEN.subarray(9, HEAD_BYTES - 8));
});

test('isIntact() notices a change of any byte, and any cut', () => {
  assert(isIntact(GOLDEN));
  for (const [at, byte] of GOLDEN.entries()) {
    assert(!isIntact(GOLDEN.with(at, byte ^ 1)), `byte ${at}`);
    assert(!isIntact(GOLDEN.subarray(0, at)), `length ${at}`);
  }
});
