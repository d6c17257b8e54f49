/** The node's side of `DirectReader`: tells another process what it can read from `main.db`. */

import { resolve } from 'node:path';

import { BLOCK_PAGES, type ChecksumBlock, type StalePages } from './direct-reader.ts';
import type { MainFile } from './main-file.ts';
import { PageIndex } from './page-index.ts';
import { PageSums } from './page-sums.ts';
import type { State } from './readers.ts';
import { RecentCommits } from './recent-commits.ts';
import type { PageVersions } from './versions.ts';

/** Serves one reader of one database, as it moves from snapshot to snapshot. */
export class DirectAccess {
  readonly #versions: PageVersions;
  readonly #index: PageIndex;
  readonly #path: string;
  readonly #sums: PageSums;
  /** The snapshot and the checkpoint of the reader's oldest block, or null if it has none. */
  #given: { readonly version: number; readonly saved: number } | null = null;

  constructor({ share }: MainFile, versions: PageVersions) {
    this.#versions = versions;
    this.#index = new PageIndex(versions.share);
    this.#path = resolve(share.path);
    this.#sums = new PageSums(share.sums);
  }

  /** Returns the block with that number for `snapshot`, which must be pinned. */
  block(snapshot: State, number: number): ChecksumBlock {
    const versions = this.#versions;
    const { version } = snapshot;
    const first = number * BLOCK_PAGES;
    const last = Math.min(first + BLOCK_PAGES - 1, snapshot.pageCount, this.#sums.pageCount);
    const sums = new Uint32Array(BLOCK_PAGES);
    // Page 1 has another header in the file.
    for (let page = Math.max(first, 2); page <= last; page++) {
      const slot = this.#index.find(page, version);
      if (slot === 0 || this.#index.isSaved(slot)) sums[page - first] = this.#sums.get(page);
    }
    versions.recent ??= new RecentCommits(versions.committed);
    this.#given ??= { version, saved: versions.saved };
    return { path: this.#path, stamp: this.#sums.firstPage.stamp, sums };
  }

  /** Returns the pages whose checksums the reader must forget, now that it reads `snapshot`. */
  moveTo({ version }: State): StalePages {
    const versions = this.#versions;
    const given = this.#given;
    this.#given = null;
    // A checkpoint has brought more pages into the file, or has replaced it.
    if (given?.saved !== versions.saved) return 'all';
    const changed = versions.recent?.changedAfter(given.version) ?? null;
    if (changed === null) return 'all';
    this.#given = { version, saved: given.saved };
    return changed;
  }
}
