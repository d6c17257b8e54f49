/**
 * A load, a restore or a change of protocol replaces the group of a database. The groups that one
 * database has had form its *lineage*. Their log indexes ascend, and never overlap.
 */

import type { Moment } from '../../database/history/moment.ts';
import type { Index } from '../../replication/raft/entry.ts';

/** A group that is or was a database. */
export interface Holder {
  /** Its present or last name. */
  readonly name: string | null;
  readonly lineage: number | string;
  /** The log index of the copy from which it started, or 0. */
  readonly begins: Index;
  /** When it was dropped or replaced, or null. */
  readonly endedMs: number | null;
}

/**
 * Returns the lineages that have the name, or had it when they were dropped. The newest comes
 * first. `all` and each lineage are in the order in which the groups were made.
 */
export function lineagesOf<T extends Holder>(all: readonly T[], name: string): T[][] {
  const endOf = (lineage: readonly T[]): number => lineage.at(-1)?.endedMs ?? Number.MAX_VALUE;
  return [...Map.groupBy(all, ({ lineage }) => lineage).values()]
    .filter((lineage) => lineage.at(-1)?.name === name)
    .sort((a, b) => endOf(b) - endOf(a));
}

/**
 * Returns the groups that may have the state at `moment`, the likeliest first. A time can be from
 * before the database was dropped and created again. A log index belongs to the newest lineage.
 */
export function holdersAt<T extends Holder>(lineages: readonly T[][], moment: Moment): T[] {
  const { index, clockMs } = moment;
  const [newest = []] = lineages;
  if (clockMs === Infinity) {
    const holder = newest.findLast(({ begins }) => begins <= index) ?? newest[0];
    return holder === undefined ? [] : [holder];
  }
  const alive = lineages.flatMap(
    (lineage) => lineage.find(({ endedMs }) => clockMs < (endedMs ?? Infinity)) ?? [],
  );
  return alive.length > 0 ? alive : newest.slice(-1);
}
