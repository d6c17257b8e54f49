/**
 * What a node remembers for replicas beyond its last checkpoint. All of it may be lost: a replica
 * whose revision is no longer covered gets every page.
 */

import { checksum } from '../../base/disk/crc.ts';
import { ByteReader, ByteWriter, equalBytes } from '../../base/pure/bytes.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { StateMark } from '../../sqlite/pages/state-record.ts';

/** Changes to 256 MiB of a database. They take about 3 MiB of memory. */
export const MARKED_PAGES_MAX = 65_536;

/** Distinct states at which replicas may rest. They take about 2 MiB of memory. */
const REVISIONS_MAX = 16_384;

const FORMAT = 1;

type Checkpoint = Pick<StateMark, 'index' | 'digest'>;

/** The last change of each page, and the digests of the states that replicas have. */
export class PageMarks {
  #since: Index;
  /** The least recently changed page comes first. */
  readonly #pages = new Map<number, Index>();
  readonly #revisions = new Map<Index, { readonly digest: string; holders: number }>();

  constructor(since: Index) {
    this.#since = since;
  }

  /** Returns null unless `bytes` are intact, and were encoded at this very checkpoint. */
  static decode(bytes: Uint8Array, { index, digest }: Checkpoint): PageMarks | null {
    const reader = new ByteReader(bytes);
    if (reader.u32() !== checksum(bytes.subarray(4)) || reader.u8() !== FORMAT) return null;
    if (reader.varint() !== index || !equalBytes(reader.blob(), digest)) return null;
    const marks = new PageMarks(reader.varint());
    for (let left = reader.varint(); left > 0; left--)
      marks.#pages.set(reader.varint(), reader.varint());
    for (let left = reader.varint(); left > 0; left--)
      marks.#revisions.set(reader.varint(), { digest: reader.text(), holders: reader.varint() });
    return marks;
  }

  encode({ index, digest }: Checkpoint): Uint8Array {
    const writer = new ByteWriter().u32(0).u8(FORMAT).varint(index).blob(digest);
    writer.varint(this.#since).varint(this.#pages.size);
    for (const [page, changed] of this.#pages) writer.varint(page).varint(changed);
    writer.varint(this.#revisions.size);
    for (const [at, { digest, holders }] of this.#revisions)
      writer.varint(at).text(digest).varint(holders);
    writer.patchU32(0, checksum(writer.view(4)));
    return writer.view();
  }

  /** Every change between this entry and the last checkpoint is marked. */
  get since(): Index {
    return this.#since;
  }

  /** Records the entry that last changed each of these pages. */
  add(changes: ReadonlyMap<number, Index>): void {
    for (const [page, changed] of changes) {
      this.#pages.delete(page);
      this.#pages.set(page, changed);
    }
    for (const [page, changed] of this.#pages) {
      if (this.#pages.size <= MARKED_PAGES_MAX) break;
      this.#pages.delete(page);
      this.#since = Math.max(this.#since, changed);
    }
  }

  /** Returns the marked pages that changed after `index`. */
  after(index: Index): number[] {
    const pages: number[] = [];
    this.#pages.forEach((changed, page) => {
      if (changed > index) pages.push(page);
    });
    return pages;
  }

  digestAt(index: Index): string | null {
    return this.#revisions.get(index)?.digest ?? null;
  }

  /** Notes that one more replica has this state. */
  hold({ index, digest }: { readonly index: Index; readonly digest: string }): void {
    const holders = (this.#revisions.get(index)?.holders ?? 0) + 1;
    this.#revisions.set(index, { digest, holders });
    for (const oldest of this.#revisions.keys()) {
      if (this.#revisions.size <= REVISIONS_MAX) break;
      this.#revisions.delete(oldest);
    }
  }

  /** Notes that a replica has moved on, so that busy replicas do not displace resting ones. */
  release(index: Index): void {
    const revision = this.#revisions.get(index);
    if (revision !== undefined && --revision.holders === 0) this.#revisions.delete(index);
  }
}
