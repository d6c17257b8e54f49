import assert from 'node:assert/strict';
import { test } from 'node:test';

import { CommitFinder } from './commit-finder.ts';
import type { VolumeContext } from './context.ts';
import type { Inode } from './inode.ts';
import { Outbox } from './outbox.ts';
import { Pauses } from './pauses.ts';
import { PAGE_BYTES } from './protocol.ts';

/** Returns the room for adding many pages to a small database. */
function roomWith(commitPages: number): number {
  const pauses = new Pauses(new Outbox(), () => () => {});
  const context = { pauses, limits: { heldPages: 10, commitPages } } as VolumeContext;
  const finder = new CommitFinder(context, { ino: 2 } as Inode, 2);
  finder.journal = 'hot';
  finder.onMainWritten({ position: 0, length: 1000 * PAGE_BYTES });
  return finder.nextCommitBytes(0);
}

test('a load into a small database needs three times its size, before and after an upgrade', () => {
  assert.equal(roomWith(10), roomWith(Infinity));
  assert(roomWith(Infinity) < 3100 * PAGE_BYTES);
});
