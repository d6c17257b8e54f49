/** Which ranges of blobs an archive has, and which it should get next. Nothing here does I/O. */

import type { BlobId, BlobRef, BlobSpan } from '../../../database/blobs/format.ts';
import { BlobRefSet } from './ref-set.ts';

/** The content of one object. */
export interface BlobRange extends BlobSpan {
  readonly id: BlobId;
}

/** A range is in memory as a whole while it is uploaded or read. */
export const RANGE_BYTES_MAX = 4_194_304;

/** A blob with so many ranges grows slowly. Its next range takes in the small ones before it. */
const UNMERGED_MAX = 16;
const SMALL_BYTES = 524_288;

/** A set of ranges, which may overlap. */
export class BlobRanges {
  size = 0;
  /** One range from the start of each blob. Most blobs have no other. */
  readonly #first = new BlobRefSet();
  readonly #others = new Map<BlobId, readonly BlobSpan[]>();

  has({ id, from, to }: BlobRange): boolean {
    return this.#of(id).some((one) => one.from === from && one.to === to);
  }

  add(range: BlobRange): void {
    if (this.has(range)) return;
    const { id, from, to } = range;
    this.size++;
    if (from === 0 && this.#first.lengthOf(id) === 0) this.#first.add({ id, length: to, sum: 0 });
    else this.#others.set(id, [...(this.#others.get(id) ?? []), { from, to }]);
  }

  delete(range: BlobRange): void {
    if (!this.has(range)) return;
    const { id, from, to } = range;
    this.size--;
    if (from === 0 && this.#first.lengthOf(id) === to) this.#first.delete(id);
    const rest = this.#others.get(id)?.filter((one) => one.from !== from || one.to !== to) ?? [];
    if (rest.length === 0) this.#others.delete(id);
    else this.#others.set(id, rest);
  }

  /** Returns the range that has the byte at `position` and reaches furthest, or null. */
  at(id: BlobId, position: number): BlobRange | null {
    let best: BlobSpan | null = null;
    for (const one of this.#of(id))
      if (one.from <= position && one.to > (best?.to ?? position)) best = one;
    return best && { id, ...best };
  }

  /** Whether a larger range contains this one. */
  isSuperseded({ id, from, to }: BlobRange): boolean {
    const isAround = (one: BlobSpan): boolean => one.from <= from && to <= one.to;
    return this.#of(id).some((one) => isAround(one) && one.to - one.from > to - from);
  }

  /** Returns the first range that a reference needs and the set lacks, or null. */
  gapOf(ref: BlobRef): BlobRange | null {
    const from = this.#chainOf(ref.id).at(-1)?.to ?? 0;
    return from >= ref.length ? null : this.gapAt(ref, from);
  }

  /** Returns the missing range with the byte at `position`, which no range of the set has. */
  gapAt({ id, length }: BlobRef, position: number): BlobRange {
    let from = 0;
    for (const one of this.#of(id)) if (one.to <= position) from = Math.max(from, one.to);
    from = position - ((position - from) % RANGE_BYTES_MAX);
    let to = Math.min(length, from + RANGE_BYTES_MAX);
    for (const one of this.#of(id)) if (one.from > from) to = Math.min(to, one.from);
    return { id, from, to };
  }

  /**
   * Widens a result of `gapOf`, so that slow appends leave few objects. A byte is uploaded again
   * only when its range grows by half.
   */
  merged({ id, from, to }: BlobRange): BlobRange {
    let start = from;
    for (const one of this.#chainOf(id).slice(UNMERGED_MAX).reverse()) {
      const isSmall = one.to - one.from <= Math.min(SMALL_BYTES, 2 * (to - start));
      if (!isSmall || to - one.from > RANGE_BYTES_MAX) break;
      start = one.from;
    }
    return { id, from: start, to };
  }

  *[Symbol.iterator](): Generator<BlobRange> {
    for (const { id, length } of this.#first) yield { id, from: 0, to: length };
    for (const [id, spans] of this.#others) for (const span of spans) yield { id, ...span };
  }

  /** Returns the fewest ranges that lead from the start of a blob to its first gap. */
  #chainOf(id: BlobId): BlobRange[] {
    const chain: BlobRange[] = [];
    for (let next = this.at(id, 0); next !== null; next = this.at(id, next.to)) chain.push(next);
    return chain;
  }

  #of(id: BlobId): readonly BlobSpan[] {
    const to = this.#first.lengthOf(id);
    const others = this.#others.get(id) ?? [];
    return to === 0 ? others : [{ from: 0, to }, ...others];
  }
}
