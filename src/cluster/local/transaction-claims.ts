/**
 * The room that a node has granted to large transactions whose entries are on their way. So the
 * leaders of two databases are not promised the same bytes, and an upload does not take them.
 */

import type { DiskAccount } from '../../base/disk/account.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { type ClaimedRoom, unwrittenBytesOf } from '../../base/pure/disk-balance.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { LEFT_BY_LEADER_BYTES } from '../../database/machine/page-room.ts';
import type { Index } from '../../replication/raft/entry.ts';

/** A claim whose leader has failed ends after this long. The largest request arrives sooner. */
export const CLAIM_MS = 30_000;

/** A leader's wish for room. With 0 bytes, it only ends the group's claim. */
export interface TransactionClaim {
  readonly group: GroupId;
  /** The entries of the transaction follow this one. */
  readonly after: Index;
  readonly bytes: number;
}

/** What `TransactionClaims` uses of its node. */
export interface ClaimParts {
  readonly account: DiskAccount;
  readonly path: string;
  readonly clock: Pick<Clock, 'now'>;
  /** Returns where the last transaction ends that this node has applied, or 0 if it cannot say. */
  readonly completeIndexOf: (group: GroupId) => Index;
}

interface Granted extends ClaimedRoom {
  readonly after: Index;
  readonly expiresAt: number;
}

/** A group runs one transaction at a time, so it has one claim. The methods measure the disk. */
export class TransactionClaims {
  readonly #parts: ClaimParts;
  readonly #granted = new Map<GroupId, Granted>();

  constructor(parts: ClaimParts) {
    this.#parts = parts;
    parts.account.honor(() => this.#current());
  }

  /** Returns the room for a further transaction, if the node deletes nothing for it. */
  freeRoomBytes(): number {
    return Math.max(0, this.#unclaimedBytes() - LEFT_BY_LEADER_BYTES);
  }

  /** Grants a claim if it fits. Returns the room that it has found, with that of the history. */
  claim({ group, after, bytes }: TransactionClaim): number {
    const { account, path, clock } = this.#parts;
    this.#granted.delete(group);
    const unclaimedBytes = this.#unclaimedBytes();
    const { discardableBytes } = account.balance(path);
    const roomBytes = Math.max(0, unclaimedBytes + discardableBytes - LEFT_BY_LEADER_BYTES);
    if (bytes === 0 || bytes > roomBytes) return roomBytes;
    const room = { grantedBytes: bytes, leftBytes: unclaimedBytes - bytes };
    this.#granted.set(group, { ...room, after, expiresAt: clock.now() + CLAIM_MS });
    return roomBytes;
  }

  /** The claims of copies do not count, because a transaction may be a step of such a copy. */
  #unclaimedBytes(): number {
    const unpromisedBytes = this.#parts.account.unpromisedBytes(this.#parts.path);
    return unpromisedBytes - unwrittenBytesOf(this.#current(), unpromisedBytes);
  }

  /** The account knows what the checkpoint of an applied transaction needs. */
  #current(): Granted[] {
    const { clock, completeIndexOf } = this.#parts;
    for (const [group, { after, expiresAt }] of this.#granted)
      if (completeIndexOf(group) > after || expiresAt <= clock.now()) this.#granted.delete(group);
    return [...this.#granted.values()];
  }
}
