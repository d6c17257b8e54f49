/** Works out the room for a transaction from its writes so far. */

import {
  type CommitSize,
  loggedRoomFor,
  rewrittenRoomFor,
  STORED_PAGE_BYTES,
} from './commit-room.ts';
import type { MainFile } from './main-file.ts';
import { type CommittedWal, OpenFrames, type WalWrite } from './open-frames.ts';
import { type CommitRoom, PAGE_BYTES, type VolumeLimits } from './protocol.ts';

/** The estimate for one SQLite file. A page counts as replaced unless it is known to be new. */
export class CommitEstimate {
  readonly #main: MainFile;
  readonly #limits: VolumeLimits;
  readonly #frames = new OpenFrames();

  constructor(main: MainFile, limits: VolumeLimits) {
    this.#main = main;
    this.#limits = limits;
  }

  /** Returns the room for a transaction that has written `pages` to the main file. */
  ofMainFile({ pages, pageCount }: Record<'pages' | 'pageCount', number>): CommitRoom {
    return this.#roomFor({ bytes: (pages + 1) * STORED_PAGE_BYTES, preservedBytes: 0 }, pageCount);
  }

  /** Returns the room for the transaction in the WAL, with a write that is about to be made. */
  ofWal(write: WalWrite, committed: CommittedWal): CommitRoom {
    const { pageCount } = committed;
    const open = this.#frames.measure(write, committed);
    const bytes = open.bytes + PAGE_BYTES;
    const replacedBytes = bytes - open.addedPages * STORED_PAGE_BYTES;
    // The main file also keeps the pages that the commit cuts off, as `VACUUM` does.
    const cutPages = this.#main.countShared({ after: open.pageCount, last: pageCount });
    const oldBytes = Math.min(replacedBytes + cutPages * PAGE_BYTES, pageCount * PAGE_BYTES);
    // See `OldPages` for what is copied.
    const copiedPages = Math.max(this.#limits.copiedPages, this.#main.keptCount);
    const preservedBytes = Math.min(oldBytes, copiedPages * PAGE_BYTES);
    return this.#roomFor({ bytes, preservedBytes }, pageCount);
  }

  #roomFor(size: CommitSize, pageCount: number): CommitRoom {
    const { bytes } = size;
    if (bytes <= this.#limits.commitPages * PAGE_BYTES) return loggedRoomFor(size);
    return rewrittenRoomFor({ bytes, databaseBytes: pageCount * PAGE_BYTES });
  }
}
