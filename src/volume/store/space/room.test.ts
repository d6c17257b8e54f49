import assert from 'node:assert/strict';
import { test } from 'node:test';

import { fitsAtOnce, placementOf, type RoomFacts, roomOf } from './room.ts';

const MIB = 1_048_576;

function factsOf({ disk = 1000, used = 1, free = 0 }): RoomFacts {
  const metadata = { usedBytes: used * MIB, freeBytes: free * MIB };
  return {
    ownBytes: disk * MIB,
    sharedBytes: disk * MIB,
    backlogBytes: 0,
    spareBytes: 0,
    metadata,
  };
}

test('roomOf() leaves room for deleting rows on a disk that takes no growth', () => {
  const { files, local, sqliteFiles, rewrites, changes } = roomOf(factsOf({ disk: 64 }));
  assert.deepEqual([files, local, sqliteFiles], [0, 0, 0]);
  assert.deepEqual([rewrites / MIB, changes / MIB], [24, 32]);
});

test('fitsAtOnce() lets one piece cross the mark of growth, and the next one wait', () => {
  const wish = { use: 'files', bytes: 8 * MIB, commit: null } as const;
  const answers = [65, 64, 63.9].map((disk) => fitsAtOnce(wish, factsOf({ disk })));
  assert.deepEqual(answers, [true, true, false]);
  assert.equal(fitsAtOnce(wish, { ...factsOf({ disk: 64 }), backlogBytes: 24 * MIB }), false);
});

test('a large folder sends writes to blobs, and refuses them before its database is full', () => {
  const results = [31, 32, 56]
    .map((gibibytes) => factsOf({ used: gibibytes * 1024 }))
    .map((facts) => `${placementOf(facts)}: ${roomOf(facts).files / MIB}`);
  assert.deepEqual(results, ['by size: 936', 'blobs: 936', 'blobs: 0']);
});
