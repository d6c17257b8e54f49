import type { BlobId } from './format.ts';

/** The blobs of a *shard* differ only in so many last digits of their ids, and share a folder. */
const SHARD_DIGITS = 3;

/** Returns the shard of a blob. */
export function shardOf(id: BlobId): string {
  return id.slice(0, -SHARD_DIGITS);
}

/** A set of blobs that takes a bit for each, because a volume may have millions. */
export class BlobSet {
  size = 0;
  readonly #shards = new Map<string, Uint8Array>();

  add(id: BlobId): void {
    if (this.has(id)) return;
    const shard = shardOf(id);
    const bits = this.#shards.get(shard) ?? new Uint8Array(16 ** SHARD_DIGITS / 8);
    const number = numberOf(id);
    bits[number >> 3] = (bits[number >> 3] as number) | (1 << (number & 7));
    this.#shards.set(shard, bits);
    this.size++;
  }

  addAll(other: BlobSet): void {
    for (const [shard, added] of other.#shards) {
      const bits = this.#shards.get(shard) ?? new Uint8Array(added.length);
      for (const [at, byte] of added.entries()) {
        const known = bits[at] as number;
        // Each step clears the lowest of the new bits.
        for (let fresh = byte & ~known; fresh !== 0; fresh &= fresh - 1) this.size++;
        bits[at] = known | byte;
      }
      this.#shards.set(shard, bits);
    }
  }

  has(id: BlobId): boolean {
    const bits = this.#shards.get(shardOf(id));
    const number = numberOf(id);
    return bits !== undefined && ((bits[number >> 3] as number) & (1 << (number & 7))) !== 0;
  }
}

function numberOf(id: BlobId): number {
  return Number.parseInt(id.slice(-SHARD_DIGITS), 16);
}
