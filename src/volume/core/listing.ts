/**
 * The order in which readers see a directory. The kernel shares one cached listing among them, and
 * a reader remembers only the offset of its last entry.
 *
 * - A name keeps its offset while it exists, so no reader misses or repeats a name.
 * - New names come first, so a reader that renames each file comes to an end.
 */

import { must } from '../../base/pure/assert.ts';
import type { Inode } from './inode.ts';
import type { Attributes } from './protocol.ts';

/** An entry of a directory. A reader continues after it with its `offset`. */
export interface ListedEntry {
  readonly name: string;
  readonly offset: number;
  readonly inode: Pick<Attributes, 'ino' | 'mode'>;
}

const OFFSET = { start: 0, dot: 1, dotDot: 2 } as const;

/** The offsets of one loaded directory. */
export class DirectoryListing {
  readonly #directory: Inode;
  readonly #entries: ReadonlyMap<string, Inode>;
  /** The names at the start of the latest reader, by descending offset. */
  #rows: readonly Omit<ListedEntry, 'inode'>[] = [];
  #lastOffset: number = OFFSET.dotDot;

  constructor(directory: Inode, entries: ReadonlyMap<string, Inode>) {
    this.#directory = directory;
    this.#entries = entries;
  }

  /** Returns the entries after the one with `offset`, even if that is gone. 0 is the start. */
  *after(offset: number): Generator<ListedEntry> {
    const directory = this.#directory;
    const parent = directory.slot?.parent ?? directory;
    if (offset === OFFSET.start) {
      this.#renew();
      yield { name: '.', offset: OFFSET.dot, inode: directory };
    }
    if (offset <= OFFSET.dot) yield { name: '..', offset: OFFSET.dotDot, inode: parent };
    const first = offset <= OFFSET.dotDot ? 0 : this.#firstBelow(offset);
    for (let at = first; at < this.#rows.length; at++) {
      const row = this.#rowAt(at);
      const inode = this.#entries.get(row.name);
      if (inode !== undefined) yield { name: row.name, offset: row.offset, inode };
    }
  }

  #renew(): void {
    const kept = this.#rows.filter(({ name }) => this.#entries.has(name));
    const known = new Set(kept.map(({ name }) => name));
    const added = [...this.#entries.keys()].filter((name) => !known.has(name));
    this.#lastOffset += added.length;
    this.#rows = added.map((name, at) => ({ name, offset: this.#lastOffset - at })).concat(kept);
  }

  #firstBelow(offset: number): number {
    let low = 0;
    for (let high = this.#rows.length; low < high;) {
      const middle = (low + high) >> 1;
      if (this.#rowAt(middle).offset < offset) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  #rowAt(at: number): Omit<ListedEntry, 'inode'> {
    return must(this.#rows[at], () => `The listing has no row ${at}`);
  }
}
