/**
 * A commit in a WAL changes the database, but the main file must stay as it is until a checkpoint
 * writes it: earlier readers need its pages, and any program may read them. The core copies a few
 * such pages to the scratch file. For more, the store keeps the version that has them.
 *
 * The store keeps one version of a database. If a second large commit precedes the checkpoint, the
 * smaller of the two sets of pages is copied.
 */

import type { VolumeContext } from './context.ts';
import type { MainFile } from './main-file.ts';
import { PageSet, piecesOf } from './page-set.ts';
import { PAGE_BYTES, type Steps } from './protocol.ts';
import { piecePagesOf } from './staged-pages.ts';
import type { WalIndex } from './wal-index.ts';

/** A commit that is about to be sent. */
export interface NextCommit {
  readonly changed: PageSet;
  /** The pages that it cuts off the database, and that the main file must keep. */
  readonly cut: Iterable<number>;
  /** The WAL that has the commit. With null, the store keeps no version afterwards. */
  readonly wal: WalIndex | null;
  /** The disk space that it needs on each node. */
  readonly roomBytes: number;
}

/** Saves the pages of one main file from the commits to its database. */
export class OldPages {
  readonly #context: VolumeContext;
  readonly #main: MainFile;
  readonly #pause: () => Steps;

  /** `pause` lets other calls run. */
  constructor(context: VolumeContext, main: MainFile, pause: () => Steps) {
    this.#context = context;
    this.#main = main;
    this.#pause = pause;
  }

  /** Afterwards no page of the commit is shared, and the scratch files have all that it sends. */
  *saveBefore({ changed, cut, wal, roomBytes }: NextCommit): Steps {
    const main = this.#main;
    const { copiedPages } = this.#context.limits;
    const copied = new PageSet();
    const keepable: number[] = [];
    for (const page of changed) {
      // The header that the file has in page 1 changes with the commit.
      const mayKeep = page > 1 && wal?.has(page) === true;
      if (mayKeep && main.isShared(page)) keepable.push(page);
      if (!mayKeep && !main.isInScratch(page)) copied.add(page);
    }
    for (const page of cut) if (main.isShared(page) && !changed.has(page)) keepable.push(page);
    const keeps = wal !== null && keepable.length > Math.max(copiedPages, main.keptCount);
    const endsVersion = keeps || wal === null || main.keptCount <= copiedPages;
    if (!keeps) copied.addAll(keepable);
    if (endsVersion) copied.addAll(main.keptPages);
    yield* this.#copy(copied, roomBytes);
    if (keeps) yield* main.keep(keepable);
  }

  /** Call it at the end of a WAL. A checkpoint can leave a tail in the file, or not happen. */
  endVersion(): Steps {
    const copied = new PageSet();
    copied.addAll(this.#main.keptPages);
    return this.#copy(copied, 0);
  }

  *#copy(pages: PageSet, roomBytes: number): Steps {
    const { allowance, limits } = this.#context;
    if (pages.size > 0) {
      yield* allowance.clearFor({ mountBytes: pages.size * PAGE_BYTES, eachNodeBytes: roomBytes });
      for (const { numbers, isLast } of piecesOf(pages, () => true, piecePagesOf(limits))) {
        yield* this.#main.preserve(numbers);
        if (!isLast) yield* this.#pause();
      }
    }
    yield* this.#main.releaseUnusedVersion();
  }
}
