/** Records every state that a database has had, to judge restores by. */

import { checksum } from '../../src/base/disk/crc.ts';
import { Recorder } from '../../src/database/history/recorder.ts';
import type { State } from '../../src/database/state/sequence.ts';
import { type BaseFile, DamagedPage, PAGE_BYTES } from '../../src/sqlite/pages/base-file.ts';
import { toPlain } from '../../src/sqlite/pages/first-page.ts';
import { PinnedPages } from '../../src/sqlite/pages/versioned-pages.ts';
import { PageVersions } from '../../src/sqlite/pages/versions.ts';

/** A committed state: the digest of its log, and a checksum of all its pages. */
export interface Seen {
  readonly index: number;
  readonly digest: string;
  readonly sum: number;
  /** The checksum of the file that a replica in a client has. */
  readonly plainSum: number;
}

/** Returns a checksum of all pages. */
export function sumOf(pages: BaseFile): number {
  return sumsOf(pages).sum;
}

function sumsOf(pages: BaseFile): Pick<Seen, 'sum' | 'plainSum'> {
  const bytes = new Uint8Array(pages.pageCount * PAGE_BYTES);
  for (let page = 1; page <= pages.pageCount; page++)
    pages.read(page, bytes, (page - 1) * PAGE_BYTES);
  const sum = checksum(bytes);
  if (bytes.length > 0) toPlain(bytes, true);
  return { sum, plainSum: checksum(bytes) };
}

/** The states of all groups, as the first node that reached each one had it. */
export class States {
  #groups = new Map<number, Map<number, Seen>>();

  /** Returns the states of a group, oldest first. */
  of(group: number): Seen[] {
    return [...(this.#groups.get(group)?.values() ?? [])].sort((a, b) => a.index - b.index);
  }

  /** Returns a test of whether a file with this checksum is a state of now, or of a later time. */
  fromNow(): (plainSum: number) => boolean {
    const newest = new Map([...this.#groups].map(([id, all]) => [id, Math.max(...all.keys())]));
    return (sum) =>
      [...this.#groups].some(([id, all]) =>
        [...all.values()].some(
          ({ index, plainSum }) => plainSum === sum && index >= (newest.get(id) ?? 0),
        ),
      );
  }

  /** Forgets all states, because a new cluster uses the same group ids. */
  clear(): void {
    this.#groups = new Map();
  }

  /** Starts recording. Returns a function that ends it. */
  watch(): () => void {
    const [recorder, versions] = [Recorder.prototype, PageVersions.prototype];
    const [take, begin] = [Reflect.get(recorder, 'take'), Reflect.get(recorder, 'begin')];
    const commit = Reflect.get(versions, 'commit');
    const committed: PageVersions[] = [];
    const note = this.#note.bind(this);
    versions.commit = function (this: PageVersions, version: number): void {
      committed[0] = this;
      commit.call(this, version);
    };
    recorder.take = function (this: Recorder, entry, state): void {
      take.call(this, entry, state);
      if (!state.ends) return;
      const pages = new PinnedPages(committed[0] as PageVersions, { cancelled: false });
      note(this.group, state, pages);
      pages.release();
    };
    recorder.begin = function (this: Recorder, state): void {
      begin.call(this, state);
      note(this.group, state, this.main);
    };
    return () => {
      Object.assign(recorder, { take, begin });
      Object.assign(versions, { commit });
    };
  }

  #note(group: number, { index, digest }: State, pages: BaseFile): void {
    const states = this.#groups.get(group) ?? new Map<number, Seen>();
    this.#groups.set(group, states);
    try {
      if (!states.has(index)) states.set(index, { index, digest, ...sumsOf(pages) });
    } catch (error) {
      // Another node records the state.
      if (!(error instanceof DamagedPage)) throw error;
    }
  }
}
