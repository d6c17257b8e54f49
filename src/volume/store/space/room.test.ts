import assert from 'node:assert/strict';
import { test } from 'node:test';

import { placementOf, type RoomFacts, roomOf, shouldShrink } from './room.ts';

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

test('shouldShrink() keeps the free pages that the reserve of the disk would swallow', () => {
  const decisions = [500, 127, 110, 96].map((disk) => shouldShrink(factsOf({ disk, free: 20 })));
  assert.deepEqual(decisions, [false, true, false, true]);
});

test('a large folder sends writes to blobs, and refuses them before its database is full', () => {
  const results = [31, 32, 56]
    .map((gibibytes) => factsOf({ used: gibibytes * 1024 }))
    .map((facts) => `${placementOf(facts)}: ${roomOf(facts).files / MIB}`);
  assert.deepEqual(results, ['by size: 872', 'blobs: 872', 'blobs: 0']);
});
