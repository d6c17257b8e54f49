import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';

import { NO_BYTES, toHex } from '../../../base/pure/bytes.ts';
import { EMPTY_CONFIG } from '../../raft/config-codec.ts';
import { applyPatch, makePatch, pageHashesOf, PATCHED_BYTES_MAX } from './snapshot-patch.ts';
import { decodePiece, encodePiece } from './snapshot-wire.ts';

const PAGE = 4096;
const PIECE = {
  mark: { index: 7, term: 2, config: EMPTY_CONFIG },
  hash: '0'.repeat(64),
  size: 9,
  offset: 0,
  bytes: NO_BYTES,
};

/** Checks that the receiver gets the chunk, and returns how many pages were sent. */
function pagesSent(chunk: Buffer, basis: Buffer): number {
  const patch = makePatch(chunk, pageHashesOf(basis));
  assert(chunk.equals(applyPatch(patch, basis.subarray(0, chunk.length)) ?? NO_BYTES));
  return Math.round(patch.packed.length / PAGE);
}

test('makePatch() leaves out the pages of a basis of any length', () => {
  const file = randomBytes(8 * PAGE);
  assert.equal(pagesSent(file, file), 0);
  assert.equal(pagesSent(file, file.subarray(0, 5 * PAGE + 100)), 3);
  assert.equal(pagesSent(file, file.subarray(0, 0)), 8);
  assert.equal(pagesSent(file.subarray(0, 3 * PAGE - 1), file), 1);
});

test('makePatch() sends a page that differs, although its CRC is the same', () => {
  const basis = Buffer.concat([Buffer.alloc(5), randomBytes(PAGE - 5)]);
  // Adding the generator polynomial does not change a CRC.
  const chunk = Buffer.concat([Buffer.from('410671db01', 'hex'), basis.subarray(5)]);
  assert.equal(crc32(chunk), crc32(basis));
  assert.equal(pagesSent(chunk, basis), 1);
});

test('applyPatch() gives no chunk from a changed basis, or one that is longer than stated', () => {
  const file = randomBytes(2 * PAGE);
  assert.equal(applyPatch(makePatch(file, pageHashesOf(file)), file.toReversed()), null);
  assert.throws(() => applyPatch({ ...makePatch(file, NO_BYTES), length: 1 }, NO_BYTES));
});

test('a patch keeps its bytes on the wire', () => {
  const start = encodePiece({ ...PIECE, nextBytes: 5 }).subarray(0, -4);
  assert.equal(start[0], 1);
  const patch = { length: 9, hash: new Uint8Array(32).fill(0xaa), packed: Uint8Array.of(0xbb) };
  const body = encodePiece({ ...PIECE, nextBytes: 5, patch });
  const end = `0500000009000000${'aa'.repeat(32)}01bb`;
  assert.equal(toHex(body), `02${toHex(start.subarray(1))}${end}`);
  assert.equal(decodePiece(body)?.patch?.length, 9);
  assert.equal(decodePiece(body.subarray(0, -1)), null);
  assert.equal(decodePiece(encodePiece({ ...PIECE, nextBytes: PATCHED_BYTES_MAX + 1 })), null);
});
