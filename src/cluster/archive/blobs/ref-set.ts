import type { BlobId, BlobRef } from '../../../database/blobs/format.ts';

/** The blobs of one array differ only in so many last digits of their ids. */
const DIGITS = 2;

/** The longest reference to each of many blobs. It takes about ten bytes for each. */
export class BlobRefSet {
  /** Pairs of a length and a sum. The length 0 means that the blob is not in the set. */
  readonly #arrays = new Map<string, Uint32Array>();

  constructor(refs: Iterable<BlobRef> = []) {
    this.addAll(refs);
  }

  lengthOf(id: BlobId): number {
    return this.#arrays.get(id.slice(0, -DIGITS))?.[placeOf(id)] ?? 0;
  }

  add({ id, length, sum }: BlobRef): void {
    if (length <= this.lengthOf(id)) return;
    const prefix = id.slice(0, -DIGITS);
    const array = this.#arrays.get(prefix) ?? new Uint32Array(2 * 16 ** DIGITS);
    array.set([length, sum], placeOf(id));
    this.#arrays.set(prefix, array);
  }

  addAll(refs: Iterable<BlobRef>): void {
    for (const ref of refs) this.add(ref);
  }

  delete(id: BlobId): void {
    this.#arrays.get(id.slice(0, -DIGITS))?.set([0], placeOf(id));
  }

  *[Symbol.iterator](): Generator<BlobRef> {
    for (const [prefix, array] of this.#arrays)
      for (let at = 0; at < array.length; at += 2) {
        const length = array[at] as number;
        if (length === 0) continue;
        const id = prefix + (at / 2).toString(16).padStart(DIGITS, '0');
        yield { id, length, sum: array[at + 1] as number };
      }
  }
}

function placeOf(id: BlobId): number {
  return 2 * Number.parseInt(id.slice(-DIGITS), 16);
}
