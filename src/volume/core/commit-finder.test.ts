import assert from 'node:assert/strict';
import { test } from 'node:test';

import { CommitFinder } from './commit-finder.ts';
import type { VolumeContext } from './context.ts';
import type { Inode } from './inode.ts';
import { Outbox } from './outbox.ts';
import { Pauses } from './pauses.ts';
import { PAGE_BYTES } from './protocol.ts';

const PAGES = 1000;

/** Returns the room for a transaction, as a multiple of its size. */
function copiesFor(given: Record<'pageCount' | 'heldPages' | 'commitPages', number>): number {
  const { pageCount, ...limits } = given;
  const pauses = new Pauses(new Outbox(), () => () => {});
  const context = { pauses, limits } as VolumeContext;
  const finder = new CommitFinder(context, { ino: 2 } as Inode, pageCount);
  finder.journal = 'hot';
  finder.onMainWritten({ position: 0, length: PAGES * PAGE_BYTES });
  return Number((finder.nextCommitBytes(0) / (PAGES * PAGE_BYTES)).toFixed(1));
}

test('a commit needs two copies of its pages, and up to two more of those that it replaces', () => {
  const usual = { pageCount: 2, heldPages: 10, commitPages: Infinity };
  assert.equal(copiesFor(usual), 2);
  assert.equal(copiesFor({ ...usual, pageCount: PAGES / 2 }), 3);
  assert.equal(copiesFor({ ...usual, pageCount: 10 * PAGES }), 4);
  assert.equal(copiesFor({ ...usual, pageCount: 10 * PAGES, heldPages: 2 * PAGES }), 3);
});

test('beside a node of 0.7, a load into a small database needs three times its size', () => {
  assert.equal(copiesFor({ pageCount: 2, heldPages: 10, commitPages: 10 }), 3);
});
