/**
 * Decides whether work gets room on a disk. Nothing here does I/O.
 *
 * The work that a node has accepted comes first: its log and its checkpoints. New work gets what
 * those and all earlier reservations leave.
 */

/** The state of one disk at one moment. */
export interface DiskBalance {
  /** What the file system has free. */
  readonly freeBytes: number;
  /** What the checkpoints of applied entries have yet to take. */
  readonly owedBytes: number;
  /** What running work has been promised, and has yet to take. */
  readonly reservedBytes: number;
  /** What the node may delete, such as history. */
  readonly discardableBytes: number;
}

/** A wish for room. */
export interface RoomRequest {
  /** `accepted` work is in a log already, so the reservations of other work do not hold it up. */
  readonly work: 'accepted' | 'new';
  readonly bytes: number;
  /** The free space that the work must leave. */
  readonly markBytes: number;
}

/** The answer to a `RoomRequest`. */
export type RoomVerdict =
  | { readonly kind: 'fits' }
  /** The work fits once the node has deleted `lackingBytes` of what it may discard. */
  | { readonly kind: 'fits after discarding'; readonly lackingBytes: number }
  /** The work would lack `lackingBytes` even then, so nothing should be deleted for it. */
  | { readonly kind: 'refused'; readonly lackingBytes: number };

/** Returns the space that no earlier work needs. It is negative if the disk is overdrawn. */
export function unpromisedBytesOf(balance: DiskBalance, work: RoomRequest['work']): number {
  const reservedBytes = work === 'new' ? balance.reservedBytes : 0;
  return balance.freeBytes - balance.owedBytes - reservedBytes;
}

/** Judges a request, without counting it. */
export function verdictOn(request: RoomRequest, balance: DiskBalance): RoomVerdict {
  const roomBytes = unpromisedBytesOf(balance, request.work) - request.markBytes;
  const lackingBytes = request.bytes - roomBytes;
  if (lackingBytes <= 0) return { kind: 'fits' };
  if (lackingBytes <= balance.discardableBytes)
    return { kind: 'fits after discarding', lackingBytes };
  return { kind: 'refused', lackingBytes: lackingBytes - balance.discardableBytes };
}

/** The room of a fork, load or restore, which many steps on this node fill. */
export interface ClaimedRoom {
  readonly grantedBytes: number;
  /** The free space that the complete copy is expected to leave. */
  readonly leftBytes: number;
}

/**
 * Returns how much of `unpromisedBytes` the claimed copies have yet to take. What their steps have
 * written or reserved is not in that figure, and so does not count twice. Nobody knows which copy a
 * step serves, so other work that began after a claim counts as such a step too.
 */
export function unwrittenBytesOf(claims: readonly ClaimedRoom[], unpromisedBytes: number): number {
  if (claims.length === 0) return 0;
  const grantedBytes = claims.reduce((sum, one) => sum + one.grantedBytes, 0);
  const leftBytes = Math.min(...claims.map((one) => one.leftBytes));
  return Math.min(grantedBytes, Math.max(0, unpromisedBytes - leftBytes));
}
