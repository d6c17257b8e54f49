/**
 * Finds the latest point in the order of a volume's commits at which the state of every wanted
 * SQLite file is known. The commits follow one state of the metadata. Nothing here does I/O.
 */

import type { Index } from '../../replication/raft/entry.ts';
import type { LabelledCommit } from './label-scan.ts';

/** What is kept of a database from its position on. */
export interface Scanned {
  /** The position, or a later index that the moment includes. Null if neither is kept. */
  readonly index: Index | null;
  /** Whether commits that are not listed may lie between the position and `index`. */
  readonly startsLate: boolean;
  readonly commits: readonly LabelledCommit[];
  /** Why commits of the moment may be missing after the listed ones, or null. */
  readonly lack: string | null;
}

/** A scan in a search. The commits of an unwanted file only show that no other is missing. */
export interface ScannedFile extends Scanned {
  readonly isWanted: boolean;
}

/** A commit, and the file that it has changed. */
export type FileCommit<F> = LabelledCommit & { readonly file: F };

/** The commits before a point in the order, and those after it. */
export interface Cut<F> {
  readonly included: readonly FileCommit<F>[];
  readonly omitted: readonly FileCommit<F>[];
}

/** Returns the latest complete point, or null if there is none. */
export function latestCut<F extends ScannedFile>(files: readonly F[]): Cut<F> | null {
  const commits = files
    .flatMap((file) => file.commits.map((commit, at) => ({ ...commit, file, at })))
    .sort((a, b) => a.metadataIndex - b.metadataIndex || a.number - b.number);
  const unknown = new Set(files.filter(({ isWanted, index }) => isWanted && index === null));
  // A commit that no scan has found can only belong to a file in one of these two sets.
  const inGap = new Set(files.filter((file) => hasGapBefore(file, 0)));
  const late = new Set(files.filter(({ startsLate }) => startsLate));
  let count = unknown.size === 0 ? 0 : null;
  let expected = 0;
  for (const [place, { file, at, metadataIndex, number, isBeyond }] of commits.entries()) {
    if (isBeyond || metadataIndex !== commits[0]?.metadataIndex) break;
    if (number !== expected) {
      if (inGap.size + late.size === 0) break;
      for (const one of inGap) if (one.isWanted) unknown.add(one);
    }
    expected = number + 1;
    unknown.delete(file);
    late.delete(file);
    if (hasGapBefore(file, at + 1)) inGap.add(file);
    else inGap.delete(file);
    if (unknown.size === 0) count = place + 1;
  }
  if (count === null) return null;
  return { included: commits.slice(0, count), omitted: commits.slice(count) };
}

function hasGapBefore({ commits, lack }: Scanned, at: number): boolean {
  return commits[at]?.followsGap ?? lack !== null;
}
