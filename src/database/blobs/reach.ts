/**
 * Which blobs a node must keep. The decision follows from what names a blob, and never from its
 * age. Nothing here does I/O. A blob stays while one of these names it:
 *
 * - a state of a folder's database that the node can rebuild, or is sending to another node;
 * - an entry in the log of such a database, or in a file that is kept for a follower;
 * - a *claim*: a transaction that may yet enter that log.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { BlobId } from './format.ts';
import type { BlobRow } from './rows.ts';
import type { BlobUse } from './use.ts';

/** The states of a database that a node keeps, as log indexes. The rows are those of `newest`. */
export interface KeptStates {
  readonly oldest: Index;
  readonly newest: Index;
}

/** A use in the entry `index`. */
export interface LoggedUse extends BlobUse {
  readonly index: Index;
}

/** Whether one of the states may have an extent in the blob. */
export function isNamedBy({ live, died }: BlobRow, { oldest, newest }: KeptStates): boolean {
  // A transaction does not know its own index, so a later one notes the death.
  return live > 0 || (died ?? newest) > oldest;
}

/**
 * Returns the index through which a log should be compacted, or null. An entry is tiny beside its
 * blobs. So a log that alone keeps blobs counts their content in its `trailingBytes`.
 */
export function compactionPointOf(
  uses: readonly LoggedUse[],
  isKeptAnyway: (id: BlobId) => boolean,
  trailingBytes: number,
): Index | null {
  const trailing = new Set<BlobId>();
  let laterBytes = 0;
  for (const { index, refs, bytes } of uses.toReversed()) {
    const ids = refs.map(({ id }) => id);
    if (laterBytes < trailingBytes) for (const id of ids) trailing.add(id);
    else if (ids.some((id) => !trailing.has(id) && !isKeptAnyway(id))) return index;
    laterBytes += bytes;
  }
  return null;
}

/** The claims on the blobs of one volume. They end with the process, as its requests do. */
export class BlobClaims {
  readonly #claims = new Map<BlobId, { readonly group: GroupId; readonly after: Index }>();
  /** The highest `after` that each group is known to have applied. */
  readonly #applied = new Map<GroupId, Index>();

  has(id: BlobId): boolean {
    return this.#claims.has(id);
  }

  /** Call it before looking whether the blobs are there. */
  add(group: GroupId, { after, refs }: Pick<BlobUse, 'after' | 'refs'>): void {
    for (const { id } of refs)
      if (after >= (this.#claims.get(id)?.after ?? 0)) this.#claims.set(id, { group, after });
  }

  noteApplied(group: GroupId, uses: readonly Pick<BlobUse, 'after'>[]): void {
    for (const { after } of uses)
      if (after > (this.#applied.get(group) ?? -1)) this.#applied.set(group, after);
  }

  /**
   * Ends the claims whose transactions are applied, or have been overtaken. Each term begins with a
   * use, which overtakes those of earlier terms. Call it in the turn in which the log is read.
   */
  settle(group: GroupId): void {
    const highest = this.#applied.get(group) ?? -1;
    for (const [id, claim] of this.#claims)
      if (claim.group === group && claim.after <= highest) this.#claims.delete(id);
  }

  /** Ends all claims for a group whose log is gone, or was replaced by a snapshot. */
  forget(group: GroupId): void {
    this.#applied.delete(group);
    for (const [id, claim] of this.#claims) if (claim.group === group) this.#claims.delete(id);
  }
}
