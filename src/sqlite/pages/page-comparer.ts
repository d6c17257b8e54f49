import { PAGE_BYTES } from './base-file.ts';
import { BodyWriter } from './body.ts';
import { copyCounters, toPlain } from './first-page.ts';

/** The pages that a `BodyWriter` compares. Slot 0 has zeros. */
const SLOT = { zeros: 0, old: 1, new: 2 } as const;

/** Serves all commits, because allocating it would cost more than a small one. */
let shared: PageComparer | null = null;

/** Turns the pages of another SQLite into a body. Fill `newPage` and `oldPage` before each call. */
export class PageComparer {
  /** What the database has. It does not count for a page beyond the database's end. */
  readonly oldPage: Buffer;
  readonly newPage: Buffer;
  readonly body: BodyWriter;

  constructor() {
    const memory = new SharedArrayBuffer(Object.keys(SLOT).length * PAGE_BYTES);
    this.oldPage = Buffer.from(memory, SLOT.old * PAGE_BYTES, PAGE_BYTES);
    this.newPage = Buffer.from(memory, SLOT.new * PAGE_BYTES, PAGE_BYTES);
    this.body = new BodyWriter(memory);
  }

  /** Adds a page's changes to `body`, and returns whether it has any. The numbers must ascend. */
  add(page: number, isNew: boolean): boolean {
    if (page === 1) {
      // The other SQLite's journal mode and change counter are its own, so the stored ones stay.
      toPlain(this.newPage, false);
      if (!isNew) copyCounters(this.oldPage, this.newPage);
    }
    return this.body.add(page, isNew ? SLOT.zeros : SLOT.old, SLOT.new);
  }
}

/** Returns this thread's comparer, with an empty body. The next call takes it away. */
export function borrowComparer(): PageComparer {
  shared ??= new PageComparer();
  // A commit that has failed may have left pages in it.
  if (shared.body.length > 0) shared.body.take();
  return shared;
}
