import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ManualClock } from '../../base/pure/manual-clock.ts';
import { CLAIM_MS, CopyClaims, type CopySize, type CopySpace } from './copy-claims.ts';

const MIB = 1_048_576;

const NEED: CopySize = { bytes: 100 * MIB, extraBytes: 0 };

function spaceOf(freeMebibytes: number, pastMebibytes = 256): CopySpace {
  const pastFloorBytes = (): number => pastMebibytes * MIB;
  return { freeBytes: freeMebibytes * MIB, reservedBytes: 0, pastFloorBytes };
}

test('CopyClaims.claim() leaves the free space that writes and a forked past need', () => {
  const cases: [CopySpace, extraBytes: number, roomMebibytes: number | null][] = [
    [spaceOf(356), 0, null],
    [spaceOf(355), 0, 99],
    [spaceOf(356), MIB, 100],
    [spaceOf(164, 0), MIB, null],
    [spaceOf(163, 0), 0, 99],
  ];
  for (const [space, extraBytes, expected] of cases) {
    const lack = new CopyClaims(new ManualClock()).claim('a', { ...NEED, extraBytes }, space);
    assert.equal(lack && lack.roomBytes / MIB, expected, JSON.stringify([space, extraBytes]));
  }
});

test('CopyClaims.claim() ends a claim early only on a disk that had ample room', () => {
  for (const [free, floor] of [
    [256, 64],
    [356, 112],
  ] as const) {
    const claims = new CopyClaims(new ManualClock());
    claims.claim('a', NEED, spaceOf(free, 0));
    assert.equal(claims.claim('a', NEED, spaceOf(floor, 0)), null);
    assert.equal(claims.claim('a', NEED, spaceOf(floor - 1, 0))?.floorBytes, floor * MIB);
  }
});

test('CopyClaims.claim() gives no space twice, and counts no written byte twice', () => {
  const claims = new CopyClaims(new ManualClock());
  assert.equal(claims.claim('a', NEED, spaceOf(460)), null);
  assert.equal(claims.claim('b', NEED, spaceOf(400)), null);
  assert.equal(claims.claim('c', NEED, spaceOf(400))?.roomBytes, 4 * MIB);
  claims.release('b');
  assert.equal(claims.claim('c', NEED, spaceOf(400)), null);
});

test('CopyClaims counts a failed copy as free space until its claim expires', () => {
  const clock = new ManualClock();
  const claims = new CopyClaims(clock);
  claims.claim('a', NEED, spaceOf(400));
  assert.notEqual(claims.claim('a', NEED, spaceOf(200)), null);
  claims.abandon('a');
  clock.advance(CLAIM_MS);
  assert.equal(claims.bytes, NEED.bytes);
  clock.advance(1);
  assert.equal(claims.bytes, 0);
});

test('CopyClaims.claim() ends a fork whose moment has become the next to go', () => {
  const claims = new CopyClaims(new ManualClock());
  assert.equal(claims.claim('a', NEED, spaceOf(300, 0)), null);
  assert.equal(claims.claim('a', NEED, spaceOf(200))?.floorBytes, 256 * MIB);
});

test('CopyClaims.claim() leaves reserved room, but a renewal does not mind its own steps', () => {
  const claims = new CopyClaims(new ManualClock());
  const busy = { ...spaceOf(200, 0), reservedBytes: NEED.bytes };
  assert.equal(claims.claim('a', NEED, busy)?.roomBytes, 36 * MIB);
  assert.deepEqual(claims.granted, []);
  assert.equal(claims.claim('a', NEED, spaceOf(200, 0)), null);
  assert.equal(claims.claim('a', NEED, busy), null);
  assert.equal(claims.granted.length, 1);
  claims.abandon('a');
  assert.deepEqual(claims.granted, []);
});

test('CopyClaims.claim() gives out the space that came free after an earlier claim', () => {
  const huge = { bytes: 1000 * MIB, extraBytes: 0 };
  const claims = new CopyClaims(new ManualClock());
  assert.equal(claims.claim('a', NEED, spaceOf(167, 0)), null);
  assert.equal(claims.claim('b', huge, spaceOf(700, 0))?.roomBytes, 536 * MIB);
  const enlarged = { bytes: 636 * MIB, extraBytes: 0 };
  assert.equal(claims.claim('a', enlarged, spaceOf(700, 0)), null);
});

test('CopyClaims.claim() gives out the room of an earlier claim that was released', () => {
  const claims = new CopyClaims(new ManualClock());
  assert.equal(claims.claim('a', NEED, spaceOf(264, 0)), null);
  assert.equal(claims.claim('b', NEED, spaceOf(264, 0)), null);
  claims.release('a');
  assert.equal(claims.claim('c', NEED, spaceOf(264, 0)), null);
  assert.equal(claims.claim('d', NEED, spaceOf(264, 0))?.roomBytes, 0);
});
