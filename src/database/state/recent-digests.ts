import type { Index } from '../../replication/raft/entry.ts';

/** Digests of this many entries are remembered. */
const COUNT = 16_384;

const DIGEST_BYTES = 16;

/** Initial size of the digest buffer. It starts small, because most databases get few writes. */
const FIRST_BYTES = 1024;

/** Remembers the state digest at each recent log index, so that nodes can be compared. */
export class RecentDigests {
  /** A ring buffer that holds the log index of each digest in `#digests`. */
  readonly #indexes: number[] = [];
  #digests = Buffer.alloc(FIRST_BYTES);
  #next = 0;

  /** Records the state digest as of log entry `index`. Indexes must be added in rising order. */
  add(index: Index, digest: string): void {
    const at = this.#next++ % COUNT;
    this.#indexes[at] = index;
    if (at * DIGEST_BYTES === this.#digests.length)
      this.#digests = Buffer.concat([this.#digests, this.#digests]);
    this.#digests.write(digest, at * DIGEST_BYTES, 'hex');
  }

  /**
   * Returns the hexadecimal state digest at log index `index`, or null if that entry is too old.
   * No-op and configuration entries have no digest of their own, and get that of the entry before.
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
