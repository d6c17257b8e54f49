import { pageCountIn } from '../../sqlite/pages/first-page.ts';
import { type DatabaseToken, PAGE_BYTES, PIECE_BYTES } from '../../volume/core/protocol.ts';
import { type NumberedPage, partOf } from './page-parts.ts';

/** Joins small commits of one database that follow each other into one transaction. */
export class CommitBatch {
  readonly token: DatabaseToken;
  /** The size of all its commits. A page counts each time, so that every backlog fills up. */
  bytes = 0;
  /** The newest content of each page. */
  readonly #pages = new Map<number, Uint8Array>();

  constructor(token: DatabaseToken) {
    this.token = token;
  }

  /** Whether a commit of `bytes` to the database `token` can join. */
  accepts(token: DatabaseToken, bytes: number): boolean {
    return token === this.token && this.bytes + bytes <= PIECE_BYTES;
  }

  changesAnyOf(numbers: readonly number[]): boolean {
    return numbers.some((page) => this.#pages.has(page));
  }

  add(pages: readonly NumberedPage[]): void {
    this.bytes += pages.length * PAGE_BYTES;
    for (const [page, content] of pages) this.#pages.set(page, content);
  }

  /** Returns the pages in the form of `PagePart.pages`, without those that a commit has cut off. */
  part(): Uint8Array {
    const first = this.#pages.get(1);
    const pageCount = first === undefined ? Infinity : pageCountIn(first);
    const kept = [...this.#pages].filter(([page]) => page <= pageCount);
    return partOf(kept.sort(([left], [right]) => left - right));
  }
}
