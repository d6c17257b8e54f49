/** The timeline of an archive, across all clusters that have written it. Nothing here does I/O. */

import type { Holder } from '../history/timeline.ts';
import { type Archived, clusterOf, type Manifest } from './manifest.ts';

/** A group of a manifest, with its key. */
export interface Keyed
  extends Omit<Archived, 'namedMs' | 'order'>, Pick<Holder, 'namedMs' | 'order'> {
  readonly key: string;
  /** Whether its cluster had it from the start, because that cluster continues another one. */
  readonly isInherited: boolean;
}

/** The `order` of one cluster stays below this. */
const ORDERS_PER_CLUSTER = 2 ** 40;

/** Returns all groups of an archive. Those of one lineage are oldest first. */
export function groupsIn({ databases, takenMs }: Manifest): Keyed[] {
  const entries = Object.entries(databases);
  // A manifest lists the groups in the order in which it has learnt of them.
  const clusters = [...new Set(entries.map(([key]) => clusterOf(key)))];
  const endedIn = new Map(
    entries.map(([key, { endedMs }]) => [endedMs, clusterOf(key)] as const).reverse(),
  );
  const endOf = new Map<string, number | null>();
  const groups = entries
    .sort(([, a], [, b]) => a.begins - b.begins)
    .map(([key, archived]): Keyed => {
      const cluster = clusterOf(key);
      // At a takeover, the groups of one cluster end, and those of the next begin.
      const startMs = archived.namedMs ?? archived.sinceMs;
      const isInherited = startMs === takenMs || (endedIn.get(startMs) ?? cluster) !== cluster;
      const previousMs = endOf.get(archived.lineage) ?? null;
      endOf.set(archived.lineage, archived.endedMs);
      const namedMs =
        archived.namedMs ?? previousMs ?? (isInherited ? startMs : firstMsOf(archived));
      const order = clusters.indexOf(cluster) * ORDERS_PER_CLUSTER + (archived.order ?? 0);
      return { ...archived, key, isInherited, namedMs, order };
    });
  return withEarlyRenames(groups);
}

/** Release 0.3 recorded no time of a creation, but the very first state of a group has one. */
function firstMsOf({ spans, begins, sinceMs }: Archived): number | null {
  const point = spans[0]?.point;
  return point?.index === begins && begins <= 1 ? Math.min(sinceMs, point.clockMs) : null;
}

/** Release 0.3 recorded a rename when it learnt of it, maybe with the name's next holder. */
function withEarlyRenames(groups: readonly Keyed[]): Keyed[] {
  const learnt = Map.groupBy(
    groups,
    ({ sinceMs, renames, name }) => `${sinceMs} ${renames[0]?.name ?? name}`,
  );
  return groups.map((group) => ({
    ...group,
    renames: group.renames.map(({ name, untilMs }, at) => {
      // The writer may also have learnt of an earlier holder at that time.
      const sinceMs = group.renames[at - 1]?.untilMs ?? group.namedMs ?? -Infinity;
      const isLater = (one: Keyed): boolean => one !== group && (one.namedMs ?? untilMs) > sinceMs;
      const next = learnt.get(`${untilMs} ${name}`)?.find(isLater);
      return { name, untilMs: Math.min(untilMs, next?.namedMs ?? untilMs) };
    }),
  }));
}
