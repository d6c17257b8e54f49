/** Says what a restore or a recovery has got of a branch. Nothing here does I/O. */

import type { Ancestry } from '../../../database/state/runs.ts';
import { type Notes, restoreLossesIn } from '../../catalog/archive-notes.ts';
import { type Survived, survivedIn } from '../../catalog/survived.ts';
import type { Comparison } from '../../databases/recovery-plan.ts';
import type { Manifest } from '../manifest.ts';
import { subjectsWithoutBase } from './borrow.ts';
import { type ExclusiveWrites, type KnownStates, writesOnlyIn } from './exclusive.ts';
import { type Branch, isReadable, type ReadableBranch } from './read.ts';
import { ROOT, writerOf } from './records.ts';

/** The branch that an operator has restored or recovered from, as far as it was read then. */
export interface Taken {
  readonly branch: ReadableBranch;
  readonly through: number;
  /** Whether the cluster has got all that a restore of it gives. */
  readonly isWhole: boolean;
  /** Whether it has taken the last state, with what the branch borrows, and has met no damage. */
  readonly isLatest: boolean;
}

/** Returns null if the cluster has taken no branch, or that is not in this place. */
export function takenBy(all: readonly Branch[], notes: Notes): Taken | null {
  const survived = survivedIn(notes);
  const isRestored = (notes.number ?? '') !== '';
  const id = (isRestored ? notes.source : survived?.branch) ?? ROOT;
  const through = isRestored ? Number(notes.number) : (survived?.takenThrough ?? null);
  const branch = all.filter(isReadable).find((one) => one.id === id);
  if (branch === undefined || through === null || writerOf(branch) !== notes.cluster) return null;
  const isWhole = isRestored ? notes.whole === 'true' : survived?.hasTakenAll === true;
  const isIntact = restoreLossesIn(notes, 0).length === 0;
  const isLatest = isRestored ? Number(notes.at ?? Infinity) === Infinity && isIntact : isWhole;
  return { branch, through, isWhole, isLatest };
}

/**
 * Whether the cluster has all writes of the branch. Runs prove that for a database. The last
 * entries of a volume may belong to no complete moment, so a whole restore may leave them out.
 */
export function isKept({ branch, isWhole, isLatest }: Taken, states: KnownStates): boolean {
  const hasBorrowed = isLatest ? continuesBorrowed : containsBorrowed;
  if (!hasBorrowed(branch.manifest, states)) return false;
  const isKnown = (state: Ancestry, kind: ExclusiveWrites['kind']): boolean =>
    isWhole && kind === 'volume' ? states.continue(state) : states.contain(state);
  return branch.reader.damage === null && writesOnlyIn(branch.manifest, isKnown).length === 0;
}

/**
 * Whether the cluster has the databases that have no base in a branch. Their last states lie in
 * branches that this one has settled, and would be deleted with those.
 */
export function containsBorrowed(manifest: Manifest, states: KnownStates): boolean {
  const rows = subjectsWithoutBase(manifest).flat();
  return rows.every(([, { inherited = [] }]) => states.contain(inherited));
}

/**
 * Whether the cluster has some state of each such database or volume. Its lender may lack the last
 * entries, but one that could not be read has given nothing.
 */
function continuesBorrowed(manifest: Manifest, states: KnownStates): boolean {
  return subjectsWithoutBase(manifest).every((rows) =>
    rows.some(([, { inherited }]) => inherited !== undefined && states.continue(inherited)),
  );
}

/**
 * Whether a recovery has got all that a restore of the compared branch gives. `losses` are those of
 * the cluster, because damage shows only while the plan is executed.
 */
export function hasTakenAll(
  { through, choices, losses: lacks }: Pick<Comparison, 'through' | 'choices' | 'losses'>,
  earlier: Pick<Survived, 'takenThrough' | 'hasTakenAll'>,
  losses: readonly { readonly kind: string }[],
): boolean {
  // A repeated recovery does not compare what an earlier one has passed over.
  if (earlier.takenThrough === through && earlier.hasTakenAll !== true) return false;
  if (losses.some(({ kind }) => kind === 'restore-loss')) return false;
  return lacks.length === 0 && choices.every(({ otherPast }) => otherPast === null);
}
