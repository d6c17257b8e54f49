/** Works out the room for a transaction from its writes so far. */

import { type CommitSize, loggedRoomFor, rewrittenRoomFor } from './commit-room.ts';
import type { MainFile } from './main-file.ts';
import { type CommittedWal, OpenFrames, type WalWrite } from './open-frames.ts';
import { lastPageOf, PageSet } from './page-set.ts';
import type { ByteRange } from './ports.ts';
import { type CommitRoom, PAGE_BYTES, type VolumeLimits } from './protocol.ts';

/** The estimate for one SQLite file. A page counts as replaced unless it is known to be new. */
export class CommitEstimate {
  readonly #main: MainFile;
  readonly #limits: VolumeLimits;
  readonly #frames = new OpenFrames();
  /** The pages after the end of the database that were written under the present journal. */
  #added = new PageSet();

  constructor(main: MainFile, limits: VolumeLimits) {
    this.#main = main;
    this.#limits = limits;
  }

  /** Call it for a write to the main file under a hot journal. */
  onJournaledWrite(range: ByteRange, pageCount: number): void {
    if (lastPageOf(range) > pageCount) this.#added.add(lastPageOf(range));
  }

  onJournalEnded(): void {
    if (this.#added.size > 0) this.#added = new PageSet();
  }

  /** Returns the room for a transaction that has written `pages` to the main file. */
  ofMainFile({ pages, pageCount }: Record<'pages' | 'pageCount', number>): CommitRoom {
    const bytes = (pages + 1) * PAGE_BYTES;
    const replacedBytes = Math.min(bytes - this.#added.size * PAGE_BYTES, pageCount * PAGE_BYTES);
    return this.#roomFor({ bytes, replacedBytes, preservedBytes: 0 }, pageCount);
  }

  /** Returns the room for the transaction in the WAL, with a write that is about to be made. */
  ofWal(write: WalWrite, committed: CommittedWal): CommitRoom {
    const { pageCount } = committed;
    const open = this.#frames.measure(write, committed);
    const bytes = open.bytes + PAGE_BYTES;
    const replacedBytes = Math.min(bytes - open.addedPages * PAGE_BYTES, pageCount * PAGE_BYTES);
    // The main file also keeps the pages that the commit cuts off, as `VACUUM` does.
    const cutPages = this.#main.countShared({ after: open.pageCount, last: pageCount });
    const oldBytes = Math.min(replacedBytes + cutPages * PAGE_BYTES, pageCount * PAGE_BYTES);
    // See `OldPages` for what is copied.
    const copiedPages = Math.max(this.#limits.copiedPages, this.#main.keptCount);
    const preservedBytes = Math.min(oldBytes, copiedPages * PAGE_BYTES);
    return this.#roomFor({ bytes, replacedBytes, preservedBytes }, pageCount);
  }

  /** Returns the room that a complete commit needs on each node. */
  ofCommit(
    changed: PageSet,
    { before, pageCount }: Record<'before' | 'pageCount', number>,
  ): number {
    const bytes = changed.size * PAGE_BYTES;
    const replacedBytes = bytes - Math.max(0, pageCount - before) * PAGE_BYTES;
    return loggedRoomFor({ bytes, replacedBytes, preservedBytes: 0 }, this.#limits).eachNodeBytes;
  }

  #roomFor(size: CommitSize, pageCount: number): CommitRoom {
    const { bytes } = size;
    if (bytes <= this.#limits.commitPages * PAGE_BYTES) return loggedRoomFor(size, this.#limits);
    return rewrittenRoomFor({ bytes, databaseBytes: pageCount * PAGE_BYTES });
  }
}
