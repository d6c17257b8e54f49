/**
 * Each state of a database says by itself which states it contains, without history or a clock.
 *
 * A *run* is a stretch of one log with a unique id. A leader continues a run only from the very
 * entry that its process wrote last, and otherwise begins a new one. Memory does not survive a
 * set-back of the disks, so two pasts never give one run different entries.
 *
 * A state whose last entry belongs to no run, such as one of release 0.8, is named by its digest.
 * Nothing here does I/O.
 */

import { type ByteReader, ByteWriter, toHex } from '../../base/pure/bytes.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { FIRST_DIGEST, RUN_ID_BYTES } from './entry.ts';

/** A run, and the last log index that a state has of it. */
export type Run = readonly [id: string, last: Index];

/** The runs of a state, oldest first. It is empty for the state before the first entry. */
export type Ancestry = readonly Run[];

/** What all states within one run share. `id` is null if the last entry belongs to no run. */
export interface Runs {
  readonly earlier: Ancestry;
  readonly id: string | null;
}

/** A state, without its content. */
export interface Position {
  readonly index: Index;
  readonly digest: string;
  readonly runs: Runs;
}

/** The runs of a log that has none. */
export const NO_RUNS: Runs = { earlier: [], id: null };

/** Besides its first run, a state keeps so many of the last ones. */
export const EARLIER_RUNS_MAX = 64;

/** Whether a state has all the writes of an `earlier` one. Unknown means no. */
export function contains(later: Ancestry, earlier: Ancestry): boolean {
  const end = earlier.at(-1);
  if (end === undefined) return true;
  return later.some(([id, last]) => id === end[0] && last >= end[1]);
}

/** Returns the ancestry of the last state that both are known to contain. */
export function sharedAncestry(one: Ancestry, other: Ancestry): Ancestry {
  const lasts = new Map(other);
  const shared = one.findLast(([id]) => lasts.has(id));
  if (shared === undefined) return [];
  const [id, last] = shared;
  return ancestryUpTo(one, Math.min(last, lasts.get(id) ?? last));
}

/** Returns the ancestry of a state. */
export function ancestryOf({ index, digest, runs }: Position): Ancestry {
  if (runs.id !== null) return [...runs.earlier, [runs.id, index]];
  if (digest === FIRST_DIGEST) return runs.earlier;
  return [...runs.earlier, [digest.slice(0, 2 * RUN_ID_BYTES), index]];
}

/**
 * Returns the ancestry of an earlier state of the same log. If its run is no longer listed, the
 * next one names it, because whoever has a part of that run has the state too.
 */
export function ancestryUpTo(ancestry: Ancestry, index: Index): Ancestry {
  const at = ancestry.findIndex(([, last]) => last >= index);
  const run = ancestry[at];
  return run === undefined ? ancestry : [...ancestry.slice(0, at), [run[0], index]];
}

/** Like `ancestryUpTo`, for runs. */
export function runsUpTo(runs: Runs, index: Index): Runs {
  const at = runs.earlier.findIndex(([, last]) => last >= index);
  const run = runs.earlier[at];
  return run === undefined ? runs : { earlier: runs.earlier.slice(0, at), id: run[0] };
}

/** Returns the runs of the states that follow `ancestry` in the run `id`, or in none. */
export function runsAfter(ancestry: Ancestry, id: string | null): Runs {
  const excess = Math.max(0, ancestry.length - 1 - EARLIER_RUNS_MAX);
  return { earlier: ancestry.toSpliced(1, excess), id };
}

/** Whether a list has anything to store. */
export function hasRuns({ earlier, id }: Runs): boolean {
  return id !== null || earlier.length > 0;
}

/** Encodes the number of earlier runs, the id and the last index of each, and any own id. */
export function encodeRuns({ earlier, id }: Runs): Uint8Array {
  const writer = new ByteWriter(16 * (earlier.length + 1)).varint(earlier.length);
  for (const [one, last] of earlier) writer.raw(Buffer.from(one, 'hex')).varint(last);
  return writer.blob(Buffer.from(id ?? '', 'hex')).view();
}

/** Reverses `encodeRuns`. The caller checks `reader.failed`. */
export function readRuns(reader: ByteReader): Runs {
  const earlier: Run[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left--)
    earlier.push([toHex(reader.raw(RUN_ID_BYTES)), reader.varint()]);
  const id = reader.blob();
  return { earlier, id: id.length === 0 ? null : toHex(id) };
}
