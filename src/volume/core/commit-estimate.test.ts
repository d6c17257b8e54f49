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

test('CommitEstimate asks for a copy in the mount only of old pages in a WAL', () => {
  const estimate = estimateWith({ copiedPages: PAGE_COUNT });
  assert.deepEqual(copiesInWal(estimate, NEW), [2, 0]);
  assert.deepEqual(copiesInWal(estimate, OLD), [2, 1], 'a rollback leaves no new pages');
});

test('CommitEstimate counts the replaced and cut pages that the mount copies', () => {
  assert.deepEqual(copiesInWal(estimateWith({ copiedPages: PAGE_COUNT }), OLD, PAGES), [2, 10]);
  assert.deepEqual(copiesInWal(estimateWith(), OLD, PAGES), [2, 0]);
});

test('CommitEstimate asks for no copy in the mount under a journal', () => {
  const room = estimateWith().ofMainFile({ pages: PAGES, pageCount: PAGE_COUNT });
  assert.deepEqual(copiesOf(room), [2, 0]);
});

test('beside a node of 0.7, a load into a small database needs three times its size', () => {
  const room = estimateWith({ commitPages: 10 }).ofMainFile({ pages: PAGES, pageCount: 2 });
  assert.deepEqual(copiesOf(room), [3, 0]);
});

test("a standby needs no room for the WAL, or for the mount's copy", () => {
  const commit = { commitBytes: 10, eachNodeBytes: 30, mountBytes: 10 };
  const wish = { use: 'rewrites', bytes: 1, commit } as const;
  const room = { sqliteFiles: 24 * FRAME_BYTES, rewrites: 24 * FRAME_BYTES } as Room;
  assert.equal(neededBytesOf(wish, { surplusBytes: 0 }), 41);
  assert.equal(neededBytesOf(wish, { surplusBytes: 99 }), 31);
  const pagesWith = (surplusBytes: number): number[] => {
    const { addedBytes, changedBytes } = largestCommitsIn(room, { surplusBytes });
    return [addedBytes / PAGE_BYTES, changedBytes / PAGE_BYTES];
  };
  assert.deepEqual(pagesWith(0), [8, 6]);
  assert.deepEqual(pagesWith(99 * FRAME_BYTES), [12, 12]);
});
