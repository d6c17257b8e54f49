/**
 * The disk space of the forks, loads and restores that are under way. Nothing here does I/O.
 *
 * Such a copy can be made again, and history cannot. So a copy *claims* free space first. Claimed
 * space counts as free for the history, which therefore gives way only to a complete copy. If the
 * disk fills all the same, the claim is not renewed, and the copy's maker deletes the copy.
 *
 * A claim leaves the reservations of the node's account, and the account keeps new work out of a
 * claim. The steps that write a copy reserve their own room, within the claim.
 */

import { FREE_BYTES, NEARLY_FULL_BYTES } from '../../base/disk/free-space.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { type ClaimedRoom, unwrittenBytesOf } from '../../base/pure/disk-balance.ts';
import type { ForkedPast } from './past-floor.ts';

/** A claim outlasts its last renewal by this long, in which a failed copy leaves the disk. */
export const CLAIM_MS = 15_000;

/** What a copy takes on each node. */
export interface CopySize {
  readonly bytes: number;
  /** What it may take besides, for example in the log. */
  readonly extraBytes: number;
}

/** What a copy must leave, besides the mark of growth. */
export interface CopyLimits {
  /** Marks a new volume. Only release 0.8 uses the number, as the free space to leave. */
  readonly volumeFloorBytes?: number | undefined;
  readonly past?: ForkedPast | undefined;
  /** Whether the copy is that of a restore or of an undone drop. */
  readonly isRestore?: boolean | undefined;
}

/** A disk, as a copy sees it. */
export interface CopySpace {
  /** Includes temporary files, which are deleted or become the copy. */
  readonly freeBytes: number;
  /** What the account has promised to running work, which may be a step of a claimed copy. */
  readonly reservedBytes: number;
  /** Returns the free space that it must leave for the past, or 0. That is costly. */
  readonly pastFloorBytes: () => number;
}

/** Why a node has refused. */
export interface CopyLack {
  readonly neededBytes: number;
  readonly roomBytes: number;
  /** What the node keeps free. */
  readonly floorBytes: number;
}

interface Claim {
  isOfPast: boolean;
  pastFloorBytes: number;
  /** It counts as free even after a refusal, because the other nodes may outvote this one. */
  askedBytes: number;
  grantedBytes: number;
  /** The free space that the complete copy is expected to leave, or Infinity if it has no room. */
  leftBytes: number;
  expiresAt: number;
}

/** The claims on one node. They end with the process, and their makers then renew them. */
export class CopyClaims {
  readonly #clock: Clock;
  readonly #claims = new Map<string, Claim>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get bytes(): number {
    return this.#current().reduce((sum, { askedBytes }) => sum + askedBytes, 0);
  }

  /** The part of `bytes` that is copied from the history. */
  get pastBytes(): number {
    return this.#current().reduce((sum, one) => sum + (one.isOfPast ? one.askedBytes : 0), 0);
  }

  /** The claims of the copies that have room. */
  get granted(): ClaimedRoom[] {
    return this.#current().filter(({ leftBytes }) => leftBytes < Infinity);
  }

  /** Makes, enlarges or renews a claim. Returns null if the copy has room. */
  claim(token: string, size: CopySize & CopyLimits, space: CopySpace): CopyLack | null {
    const unreserved = space.freeBytes - space.reservedBytes;
    const unclaimed = unreserved - unwrittenBytesOf(this.granted, unreserved);
    const claim = this.#claims.get(token) ?? claimIn(space);
    claim.askedBytes = size.bytes + size.extraBytes;
    claim.isOfPast = size.isRestore === true || size.past !== undefined;
    claim.expiresAt = this.#clock.now() + CLAIM_MS;
    this.#claims.set(token, claim);
    // The order in which history goes may have changed, since deleted files are counted late.
    if (claim.grantedBytes > 0 && space.freeBytes < FREE_BYTES.history)
      claim.pastFloorBytes = Math.max(claim.pastFloorBytes, space.pastFloorBytes());

    const neededBytes = claim.pastFloorBytes > 0 ? claim.askedBytes : size.bytes;
    const addedBytes = neededBytes - claim.grantedBytes;
    const isRenewal = addedBytes <= 0;
    const leftBytes = isRenewal ? space.freeBytes : unclaimed - addedBytes;
    const forWrites = isRenewal ? renewalFloorOf(claim) : FREE_BYTES.growth;
    const floorBytes = Math.max(forWrites, claim.pastFloorBytes);
    if (leftBytes < floorBytes) {
      const roomBytes = Math.max(0, neededBytes + leftBytes - floorBytes);
      return { neededBytes, roomBytes, floorBytes };
    }
    if (isRenewal) return null;
    claim.leftBytes = leftBytes;
    claim.grantedBytes = neededBytes;
    return null;
  }

  /** The copy is complete, or was never begun. */
  release(token: string): void {
    this.#claims.delete(token);
  }

  /** The copy has failed, and is being deleted. */
  abandon(token: string): void {
    const claim = this.#claims.get(token);
    if (claim !== undefined) claim.leftBytes = Infinity;
  }

  #current(): Claim[] {
    for (const [token, { expiresAt }] of this.#claims)
      if (expiresAt < this.#clock.now()) this.#claims.delete(token);
    return [...this.#claims.values()];
  }
}

function claimIn(space: CopySpace): Claim {
  const pastFloorBytes = space.pastFloorBytes();
  return {
    isOfPast: false,
    pastFloorBytes,
    askedBytes: 0,
    grantedBytes: 0,
    leftBytes: Infinity,
    expiresAt: 0,
  };
}

/** If others fill a disk that had ample room, the claim must end before volumes refuse writes. */
function renewalFloorOf({ grantedBytes, leftBytes }: Claim): number {
  const wasAmple = grantedBytes > 0 && leftBytes >= FREE_BYTES.history;
  return wasAmple ? NEARLY_FULL_BYTES : FREE_BYTES.growth;
}
