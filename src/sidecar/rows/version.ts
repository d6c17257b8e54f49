/**
 * Of two versions of a row the one with the later time wins; at equal times the larger hash does.
 * Every file and every shard keeps the winner, so order and repetition do not matter.
 */
export interface Version {
  /**
   * A hybrid logical timestamp: milliseconds since 1970, a 10-bit write counter, and a 10-bit
   * correction counter. A correction wins over the version that it corrects, but not over a later
   * write.
   */
  readonly time: bigint;
  /** The 47-bit hash of the encoded row; 0 for a deleted row. */
  readonly hash: number;
}

/** The timestamp of a row that existed before the capture triggers were created. */
export const UNKNOWN_TIME = 1n;

/** The SQL condition with which an upsert keeps the newer of two row versions. */
export const IS_NEWER = '(excluded.time, excluded.hash) > (time, hash)';

/** The time of a write at `calendarMs` on a node that has seen all times up to `clock`. */
export function nextTime(clock: bigint, calendarMs: number): bigint {
  const physical = BigInt(calendarMs) << 20n;
  return physical > clock ? physical : (clock | 1023n) + 1n;
}

/** Converts a hybrid logical timestamp to milliseconds since 1970. */
export function calendarOf(time: bigint): number {
  return Number(time >> 20n);
}

/** Positive when `left` wins, negative when `right` does, else 0. */
export function compareVersions(left: Version, right: Version): number {
  return left.time === right.time ? left.hash - right.hash : Number(left.time - right.time);
}

/** Computes a 47-bit multiply-and-shift hash. It is stored, so the algorithm must not change. */
export function hashOf(bytes: Uint8Array): number {
  let [low, high] = [0x811c9dc5 | 0, bytes.length];
  for (let at = 0; at < bytes.length; at++) {
    low = Math.imul(low ^ (bytes[at] ?? 0), 0x9e3779b1);
    low ^= low >>> 15;
    high = Math.imul(high ^ low, 0x85ebca6b);
    high ^= high >>> 13;
  }
  return (low >>> 17) * 2 ** 32 + (high >>> 0);
}
