import { must } from '../../base/pure/assert.ts';

/** More changed pages than this are not worth listing. */
const PAGES_MAX = 4096;

/** Remembers which pages the latest commits have changed. */
export class RecentCommits {
  /** All commits after this version are known. */
  #since: number;
  readonly #commits: { readonly version: number; readonly pages: readonly number[] }[] = [];
  #pageCount = 0;

  constructor(committed: number) {
    this.#since = committed;
  }

  /** Call for each committed version, in their order. */
  add(version: number, pages: readonly number[]): void {
    if (pages.length === 0) return;
    this.#commits.push({ version, pages });
    this.#pageCount += pages.length;
    while (this.#pageCount > PAGES_MAX) {
      const oldest = must(this.#commits.shift(), () => 'No commit has the counted pages');
      this.#pageCount -= oldest.pages.length;
      this.#since = oldest.version;
    }
  }

  /** Returns the pages that have changed after `version`, or null if they are not all known. */
  changedAfter(version: number): readonly number[] | null {
    if (version < this.#since) return null;
    const first = this.#commits.findLastIndex((commit) => commit.version <= version) + 1;
    return this.#commits.slice(first).flatMap(({ pages }) => pages);
  }
}
