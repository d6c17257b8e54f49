/**
 * The version of a row. A shard keeps the version with the later time, and the larger hash breaks a
 * tie. So versions may arrive in any order or more than once.
 */
export interface Version {
  /**
   * A hybrid logical timestamp. From high to low bits, it holds milliseconds since 1970, a 10-bit
   * write counter, and a 10-bit correction counter.
   *
   * The sidecar increments the correction counter when it creates a row version itself, for example
   * on finding a change that was never recorded. That counter is in the lowest bits, so the new
   * version wins over the previous one but loses to any later write by the application.
   */
  readonly time: bigint;
  /** The 47-bit hash of the encoded values. For a deleted row, see tombstone.ts. */
  readonly hash: number;
}

/** The timestamp of a row that existed before the sidecar began to record changes to its table. */
export const UNKNOWN_TIME = 1n;

/** The SQL condition with which an upsert keeps the newer of two row versions. */
export const IS_NEWER = '(excluded.time, excluded.hash) > (time, hash)';

/**
 * Returns the timestamp for a write made at the wall-clock time `calendarMs`. The result is always
 * greater than `clock`, the highest timestamp that this node has seen.
 */
export function nextTime(clock: bigint, calendarMs: number): bigint {
  const physical = BigInt(Math.floor(calendarMs)) << 20n;
  return physical > clock ? physical : (clock | 1023n) + 1n;
}

/** Converts a hybrid logical timestamp to milliseconds since 1970. */
export function calendarOf(time: bigint): number {
  return Number(time >> 20n);
}

/** Returns a timestamp without its correction counter. */
export function tickOf(time: bigint): number {
  return Number(time >> 10n);
}

/** Whether the sidecar has made up a timestamp, because no trigger has logged the write. */
export function isCorrection(time: bigint): boolean {
  return (time & 1023n) > 0n;
}

/** Returns a positive number if `left` is newer, a negative one if `right` is, and 0 if equal. */
export function compareVersions(left: Version, right: Version): number {
  return left.time === right.time ? left.hash - right.hash : Number(left.time - right.time);
}

/** Computes a 47-bit multiply-and-shift hash. It is stored, so the algorithm must not change. */
export function hashOf(bytes: Uint8Array, start = 0, end: number = bytes.length): number {
  let [low, high] = [0x811c9dc5 | 0, end - start];
  for (let at = start; at < end; at++) {
    low = Math.imul(low ^ (bytes[at] ?? 0), 0x9e3779b1);
    low ^= low >>> 15;
    high = Math.imul(high ^ low, 0x85ebca6b);
    high ^= high >>> 13;
  }
  return (low >>> 17) * 2 ** 32 + (high >>> 0);
}
