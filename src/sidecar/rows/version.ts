/**
 * Of two versions of a row the one with the later time wins; at equal times the larger hash does.
 * Every file and every shard keeps the winner, so order and repetition do not matter.
 */
export interface Version {
  /**
   * By a hybrid logical clock: milliseconds since 1970, then 10 bits that count writes, then 10
   * bits that count corrections. A correction beats the version that it corrects, but no write.
   */
  readonly time: bigint;
  /** Of the encoded row, below 2^47; 0 for a deleted one. */
  readonly hash: number;
}

/** The time of a row that was in its table before the triggers were. */
export const UNKNOWN_TIME = 1n;

/** An upsert with this condition keeps the winner. */
export const IS_NEWER = '(excluded.time, excluded.hash) > (time, hash)';

/** The time of a write at `calendarMs` on a node that has seen all times up to `clock`. */
export function nextTime(clock: bigint, calendarMs: number): bigint {
  const physical = BigInt(calendarMs) << 20n;
  return physical > clock ? physical : (clock | 1023n) + 1n;
}

/** Milliseconds since 1970. */
export function calendarOf(time: bigint): number {
  return Number(time >> 20n);
}

/** Positive when `left` wins, negative when `right` does, else 0. */
export function compareVersions(left: Version, right: Version): number {
  return left.time === right.time ? left.hash - right.hash : Number(left.time - right.time);
}

/** A hash of 47 bits: two lanes that multiply and shift. It is part of the format. */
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
