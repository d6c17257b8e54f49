import { assert } from '../../base/pure/assert.ts';
import { pageCountIn } from '../../sqlite/pages/first-page.ts';
import { type DatabaseToken, PAGE_BYTES, PIECE_BYTES } from '../core/protocol.ts';
import { type NumberedPage, partOf } from '../tables/page-parts.ts';

/** One transaction of a file's database: a commit, or small ones that follow each other. */
export class CommitBatch {
  readonly token: DatabaseToken;
  /** The size of all its commits. A page counts each time, so that every backlog fills up. */
  bytes = 0;
  /** The newest content of each page. */
  readonly #pages = new Map<number, Uint8Array>();
  #isTaken = false;
  /** How many of its commits may have returned to the application. */
  #returned = 0;

  constructor(token: DatabaseToken) {
    this.token = token;
  }

  /** Whether a later change may depend on one of its commits. */
  get hasReturned(): boolean {
    return this.#returned > 0;
  }

  /**
   * Whether `later` may survive without this batch. SQLite shows a commit to nobody before its call
   * returns, so nothing can depend on it. A batch of several parts also changes the metadata.
   */
  mayOverlap(later: CommitBatch): boolean {
    const isSmall = Math.max(this.bytes, later.bytes) <= PIECE_BYTES;
    return this.token !== later.token && isSmall && this.#returned + later.#returned === 0;
  }

  /** The call of the last commit waits until a majority has the batch. */
  onCallWaiting(): void {
    this.#returned--;
  }

  changesAnyOf(numbers: readonly number[]): boolean {
    return this.#isTaken || numbers.some((page) => this.#pages.has(page));
  }

  add(pages: readonly NumberedPage[]): void {
    this.#returned++;
    this.bytes += pages.length * PAGE_BYTES;
    for (const [page, content] of pages) this.#pages.set(page, content);
  }

  /** Like `takeParts`, for a batch of at most one piece. */
  takeOnlyPart(): Uint8Array {
    const [part, ...others] = this.takeParts();
    assert(part !== undefined && others.length === 0, () => `${this.bytes} bytes are not one part`);
    return part;
  }

  /**
   * Returns the pages in the form of `PagePart.pages`, without those that a commit has cut off.
   * Call it once: a large commit frees its pages as it copies them.
   */
  takeParts(): Uint8Array[] {
    const first = this.#pages.get(1);
    const pageCount = first === undefined ? Infinity : pageCountIn(first);
    const kept = [...this.#pages].filter(([page]) => page <= pageCount);
    kept.sort(([left], [right]) => left - right);
    this.#isTaken = this.bytes > PIECE_BYTES;
    if (this.#isTaken) this.#pages.clear();
    const parts: Uint8Array[] = [];
    while (kept.length > 0) parts.push(partOf(kept.splice(0, PIECE_BYTES / PAGE_BYTES)));
    return parts;
  }
}
