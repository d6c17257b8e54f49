/** Finds the writes that only one branch has. Nothing here does I/O. */

import { timeText } from '../../../database/history/moment.ts';
import { type Ancestry, contains } from '../../../database/state/runs.ts';
import { volumeOf } from '../../catalog/volume-rules.ts';
import {
  ancestryInArchive,
  type Archived,
  isAsRestored,
  lastSpanOf,
  type Manifest,
} from '../manifest.ts';

/** A database or a volume, and the time of its last write in a branch. */
export interface ExclusiveWrites {
  readonly kind: 'database' | 'volume';
  readonly name: string;
  readonly clockMs: number;
}

/** A text names at most so many. */
const NAMES_MAX = 5;

/** Answers for many states at once whether any of them contains another. */
export class KnownStates {
  readonly #lasts = new Map<string, number>();

  constructor(states: Iterable<Ancestry>) {
    for (const ancestry of states)
      for (const [id, last] of ancestry)
        this.#lasts.set(id, Math.max(last, this.#lasts.get(id) ?? 0));
  }

  /** Returns the states that some branches have, or have begun with. */
  static of(manifests: readonly Manifest[]): KnownStates {
    const rows = manifests.flatMap(({ databases }) => Object.values(databases));
    return new KnownStates(rows.flatMap((row) => [ancestryInArchive(row), row.inherited ?? []]));
  }

  contain(state: Ancestry): boolean {
    return contains(this.#runsIn(state), state);
  }

  /** Whether one of the states has some earlier part of the same log. */
  continue(state: Ancestry): boolean {
    return state.length === 0 || this.#runsIn(state).length > 0;
  }

  #runsIn(state: Ancestry): Ancestry {
    return state.flatMap(([id]) => {
      const last = this.#lasts.get(id);
      return last === undefined ? [] : [[id, last] as const];
    });
  }
}

/** Returns the living databases and volumes of a branch whose last state is not `isKept`. */
export function writesOnlyIn(
  manifest: Manifest,
  isKept: (state: Ancestry, kind: ExclusiveWrites['kind']) => boolean,
): ExclusiveWrites[] {
  const { databases } = manifest;
  const found = new Map<string, ExclusiveWrites>();
  for (const rows of Map.groupBy(Object.values(databases), ({ lineage }) => lineage).values()) {
    const living = rows.find(({ endedMs }) => endedMs === null);
    const stored = rows.findLast(({ spans }) => spans.length > 0);
    if (living === undefined || stored === undefined) continue;
    const subject = subjectOf(living);
    if (isKept(lastWriteOf(manifest, stored), subject.kind)) continue;
    const key = `${subject.kind} ${subject.name}`;
    const clockMs = Math.max(lastSpanOf(stored).end.clockMs, found.get(key)?.clockMs ?? 0);
    found.set(key, { ...subject, clockMs });
  }
  return [...found.values()];
}

/** Summarizes a result of `writesOnlyIn` that is not empty. The last writes come first. */
export function writesText(writes: readonly ExclusiveWrites[]): string {
  const nameOf = ({ kind, name }: ExclusiveWrites): string =>
    kind === 'volume' ? `the volume ${name}` : name;
  const newestFirst = writes.toSorted((a, b) => b.clockMs - a.clockMs);
  const names = newestFirst.slice(0, NAMES_MAX).map(nameOf).join(', ');
  const more = writes.length > NAMES_MAX ? ` and ${writes.length - NAMES_MAX} more` : '';
  const lastMs = writes.reduce((last, { clockMs }) => Math.max(last, clockMs), 0);
  return `writes to ${names}${more} until ${timeText(lastMs)}`;
}

/** An empty database has no write, and the state that a restore gives to a database is none. */
function lastWriteOf(manifest: Manifest, row: Archived): Ancestry {
  const { point, end, pageCount } = lastSpanOf(row);
  if (pageCount === 0 && end.index === point.index) return [];
  const ancestry = ancestryInArchive(row);
  return isAsRestored(manifest, row) ? ancestry.filter(([, last]) => last < row.begins) : ancestry;
}

function subjectOf(row: Archived): Pick<ExclusiveWrites, 'kind' | 'name'> {
  const volume = volumeOf(row);
  return volume === null ? { kind: 'database', name: row.name } : { kind: 'volume', name: volume };
}
