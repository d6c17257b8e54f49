import assert from 'node:assert/strict';
import { test } from 'node:test';

import { CommitEstimate } from './commit-estimate.ts';
import { largestCommitsIn, neededBytesOf } from './commit-room.ts';
import type { Inode } from './inode.ts';
import { MainFile } from './main-file.ts';
import { pagesAfter } from './page-set.ts';
import type { Scratch } from './ports.ts';
import { type CommitRoom, PAGE_BYTES, type Room, type VolumeLimits } from './protocol.ts';
import { viewOf, WAL } from './sqlite-format.ts';

const PAGES = 1000;
const PAGE_COUNT = 10 * PAGES;
const FRAME_BYTES = WAL.frameHeaderBytes + PAGE_BYTES;

const OLD = [...pagesAfter({ after: 0, last: PAGES })];
const NEW = OLD.map((page) => PAGE_COUNT + page);

function estimateWith(given: Partial<VolumeLimits> = {}): CommitEstimate {
  const limits = {
    heldPages: 10,
    copiedPages: 10,
    commitPages: Infinity,
    ...given,
  } as VolumeLimits;
  return new CommitEstimate(new MainFile({ ino: 2 } as Inode, {} as Scratch, PAGE_COUNT), limits);
}

/** Returns the room on each node and in the mount, as multiples of the transaction's size. */
function copiesOf({ eachNodeBytes, mountBytes }: CommitRoom): number[] {
  return [eachNodeBytes, mountBytes].map((bytes) => Math.round(bytes / (PAGES * PAGE_BYTES)));
}

/** Writes the headers of a transaction. The last one announces `pageCount`. */
function copiesInWal(estimate: CommitEstimate, pages: number[], pageCount = 0): number[] {
  const committed = { walBytes: WAL.headerBytes + 7 * FRAME_BYTES, pageCount: PAGE_COUNT };
  const copies = pages.map((page, frame) => {
    const data = new Uint8Array(WAL.frameHeaderBytes);
    viewOf(data).setUint32(0, page);
    viewOf(data).setUint32(4, frame === pages.length - 1 ? pageCount : 0);
    const position = committed.walBytes + frame * FRAME_BYTES;
    return copiesOf(estimate.ofWal({ position, data }, committed));
  });
  return copies.at(-1) ?? [];
}

test('CommitEstimate asks for two copies of new pages in a WAL, and three of old ones', () => {
  const estimate = estimateWith();
  assert.deepEqual(copiesInWal(estimate, NEW), [2, 0]);
  assert.deepEqual(copiesInWal(estimate, OLD), [3, 0], 'a rollback leaves no new pages');
  assert.deepEqual(copiesInWal(estimateWith({ heldPages: 4 * PAGES }), OLD), [2, 0]);
});

test('CommitEstimate counts the replaced and the cut pages, as far as the mount copies them', () => {
  assert.deepEqual(copiesInWal(estimateWith({ copiedPages: PAGE_COUNT }), OLD, PAGES), [3, 10]);
  assert.deepEqual(copiesInWal(estimateWith(), OLD, PAGES), [3, 0]);
});

test('CommitEstimate asks for no copy in the mount under a journal', () => {
  const estimate = estimateWith();
  const size = { pages: PAGES, pageCount: PAGE_COUNT };
  for (const page of NEW)
    estimate.onJournaledWrite(
      { position: (page - 1) * PAGE_BYTES, length: PAGE_BYTES },
      PAGE_COUNT,
    );
  assert.deepEqual(copiesOf(estimate.ofMainFile(size)), [2, 0]);
  estimate.onJournalEnded();
  assert.deepEqual(copiesOf(estimate.ofMainFile(size)), [3, 0]);
});

test('beside a node of 0.7, a load into a small database needs three times its size', () => {
  const room = estimateWith({ commitPages: 10 }).ofMainFile({ pages: PAGES, pageCount: 2 });
  assert.deepEqual(copiesOf(room), [3, 0]);
});

test("a standby needs no room for the WAL, or for the mount's copy", () => {
  const commit = { commitBytes: 10, eachNodeBytes: 30, mountBytes: 10 };
  const wish = { use: 'rewrites', bytes: 1, commit } as const;
  const room = { sqliteFiles: 30, rewrites: 30 } as Room;
  assert.equal(neededBytesOf(wish, { surplusBytes: 0 }), 41);
  assert.equal(neededBytesOf(wish, { surplusBytes: 99 }), 31);
  assert.deepEqual(largestCommitsIn(room, { surplusBytes: 0 }), {
    addedBytes: 10,
    changedBytes: 6,
  });
  const largest = largestCommitsIn(room, { surplusBytes: 99 });
  assert.deepEqual(largest, { addedBytes: 15, changedBytes: 10 });
});
