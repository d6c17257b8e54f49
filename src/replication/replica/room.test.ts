import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { CoreMessage } from './core.ts';
import { ReplicaRoom, type ReplicaRoomParts } from './room.ts';

const COMMIT = 20;

const ENTRY = { kind: 'normal', data: new Uint8Array(100) };

/** A follower at the index 10, whose journal and state machine a test controls. */
function follower() {
  const disk = { hasRoom: true };
  const applier = { applied: 10, resume: () => {} };
  const core = { protocol: 'raft', givenUpEnd: null, last: 10, commit: 10 };
  const pages = { isWaiting: false, resume: () => !(pages.isWaiting = !disk.hasRoom) };
  const room = new ReplicaRoom({
    core,
    applier,
    machine: { room: pages },
    clock: { now: () => 0 },
    port: { admitsToLog: () => disk.hasRoom, schedule: () => {} },
    isIntact: () => true,
    onShortage: () => {},
  } as unknown as ReplicaRoomParts);
  return { disk, applier, core, pages, room };
}

test('a replica whose journal has room again is behind until it has the refused commits', () => {
  const { disk, applier, room } = follower();
  disk.hasRoom = false;
  const append = { kind: 'append', entries: [ENTRY], commit: COMMIT } as unknown as CoreMessage;
  assert.equal(room.admits(append), false);
  disk.hasRoom = true;
  room.retry();
  assert.deepEqual([room.isShort, room.isBehind], [false, true]);
  applier.applied = COMMIT;
  assert.equal(room.isBehind, false);
});

test('a replica that has refused blobs is behind until it has the refused commits', () => {
  const { applier, core, room } = follower();
  room.onRefusal(COMMIT);
  core.last++;
  assert.deepEqual([room.isRefusing, room.isBehind], [false, true]);
  applier.applied = COMMIT;
  assert.equal(room.isBehind, false);
});

test('a replica that tries a transaction again is behind until it has applied it', () => {
  const { applier, core, pages, room } = follower();
  core.commit = COMMIT;
  pages.isWaiting = true;
  room.retry();
  assert.deepEqual([room.isShort, room.isBehind], [false, true]);
  applier.applied = COMMIT;
  assert.equal(room.isBehind, false);
});
