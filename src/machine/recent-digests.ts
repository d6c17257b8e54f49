import type { Index } from '../raft/entry.ts';

/** Digests of this many entries are remembered. */
const COUNT = 16_384;

const DIGEST_BYTES = 16;

/** Initial buffer size. Most databases receive few entries while they are open. */
const FIRST_BYTES = 1024;

/** The digests after the most recent entries, used to compare nodes. */
export class RecentDigests {
  /** Ring buffer of up to `COUNT` log indexes, parallel to `#digests`. */
  readonly #indexes: number[] = [];
  #digests = Buffer.alloc(FIRST_BYTES);
  #next = 0;

  /** Remembers the digest after `index`, which must be greater than all earlier indexes. */
  add(index: Index, digest: string): void {
    const at = this.#next++ % COUNT;
    this.#indexes[at] = index;
    if (at * DIGEST_BYTES === this.#digests.length)
      this.#digests = Buffer.concat([this.#digests, this.#digests]);
    this.#digests.write(digest, at * DIGEST_BYTES, 'hex');
  }

  /**
   * The digest after `index`, hexadecimal; null when that entry is too old. Entries without changes
   * (a membership, a new leader's first one) have no digest of their own.
   */
  at(index: Index): string | null {
    for (let number = this.#next - 1; number >= Math.max(0, this.#next - COUNT); number--) {
      const at = number % COUNT;
      if ((this.#indexes[at] ?? 0) > index) continue;
      return this.#digests.toString('hex', at * DIGEST_BYTES, (at + 1) * DIGEST_BYTES);
    }
    return null;
  }
}
