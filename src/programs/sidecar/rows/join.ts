// Decides what remains of two versions of a row. The result does not depend on which one is local.

import type { Cell } from './cell.ts';
import { compareDots, hasSeen, type Lineage, type Parent, type Stamp, stampOf } from './lineage.ts';
import { isCorrection } from './version.ts';

/** A version of a row that is not deleted. */
export interface Side {
  readonly lineage: Lineage;
  /** Whether the row carried no lineage. Its birth is then only the time of its last write. */
  readonly isImplied: boolean;
  readonly cells: readonly Cell[];
}

/** Values that were replaced by a write that had not seen them. */
export interface Loss {
  readonly side: Side;
  /** The positions of the lost columns; null if the whole row is lost. */
  readonly places: readonly number[] | null;
  /** Whether the other write had the same values. Two increments of a counter are such writes. */
  readonly isEqual: boolean;
}

/** The result of `join`. */
export interface Joined {
  /** One of the arguments, or a new row with columns of both. */
  readonly result: Side;
  readonly losses: readonly Loss[];
}

/** Joins two versions. `newer` has the later version, and `ids` are the ids of the columns. */
export function join(newer: Side, older: Side, ids: readonly number[]): Joined {
  const order = compareDots(newer.lineage.birth, older.lineage.birth);
  if (order === 0) return byColumn(newer, older, ids);
  const isByTime = newer.isImplied || older.isImplied;
  const [result, side] = order > 0 || isByTime ? [newer, older] : [older, newer];
  const unseen = ids.flatMap((id, at) =>
    hasSeen(result.lineage.birth, stampOf(side.lineage, id)) ? [] : [at],
  );
  const isEqual = unseen.every((at) => isSameCell(result.cells[at], side.cells[at]));
  // An equal row without a lineage is a copy of the other, not a second write.
  const isLost = unseen.length > 0 && !(isEqual && isByTime);
  return { result, losses: isLost ? [{ side, places: null, isEqual }] : [] };
}

/** Whether two cells have the same type and value. */
export function isSameCell(left: Cell | undefined, right: Cell | undefined): boolean {
  if (left instanceof Uint8Array && right instanceof Uint8Array)
    return Buffer.compare(left, right) === 0;
  return Object.is(left, right);
}

function byColumn(newer: Side, older: Side, ids: readonly number[]): Joined {
  const updates = new Map<number, Stamp>();
  const parents = new Map<number, Parent>();
  const lost = new Map<Side, number[]>();
  const equal: Loss[] = [];
  let isMixed = false;
  const cells = ids.map((id, at) => {
    const isOlder = compareDots(stampOf(older.lineage, id), stampOf(newer.lineage, id)) > 0;
    const [winner, loser] = isOlder ? [older, newer] : [newer, older];
    const [kept, replaced] = [winner.lineage.updates.get(id), loser.lineage.updates.get(id)];
    isMixed ||= isOlder;
    if (kept !== undefined) updates.set(id, kept);
    const parent = winner.lineage.parents.get(id);
    if (parent !== undefined) parents.set(id, parent);
    const isConcurrent = kept !== undefined && replaced !== undefined && !hasSeen(kept, replaced);
    if (isConcurrent && !isSameCell(winner.cells[at], loser.cells[at]))
      lost.set(loser, [...(lost.get(loser) ?? []), at]);
    // Two nodes that run one migration, or resolve one conflict, make equal corrections.
    else if (isConcurrent && !(isCorrection(kept.time) && isCorrection(replaced.time)))
      equal.push({ side: loser, places: [at], isEqual: true });
    return winner.cells[at] ?? null;
  });
  const lineage = { ...newer.lineage, updates, parents };
  return {
    result: isMixed ? { lineage, isImplied: false, cells } : newer,
    losses: [...[...lost].map(([side, places]) => ({ side, places, isEqual: false })), ...equal],
  };
}
