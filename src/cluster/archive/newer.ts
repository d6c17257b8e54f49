/** Compares an archive with the survivor of its cluster. Nothing here does I/O. */

import { must } from '../../base/pure/assert.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { type Moment, timeText } from '../../database/history/moment.ts';
import { metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import type { LostSince } from '../catalog/lost-periods.ts';
import { hashOfUsers, type Survived, type SurvivedLog } from '../catalog/survived.ts';
import { volumeOf } from '../catalog/volume-rules.ts';
import { type Archived, groupOf, keyOf, lastWritten, type Manifest } from './manifest.ts';

/** A change that only the archive has. */
export interface NewerInArchive {
  readonly kind: 'writes' | 'drop' | 'name' | 'users';
  /** The name of a database in the archive, or `(users)`. A volume has the name of its folder. */
  readonly name: string;
  readonly volume: string | null;
  /** The first group of the database, or 0 for the users. */
  readonly lineage: GroupId;
  /** The time up to which the archive has changes. */
  readonly timeMs: number;
}

/** A group that the survivor's cluster has archived. */
export type ArchivedGroup = Archived & { readonly id: GroupId };

type OwnLog = SurvivedLog & { readonly id: GroupId };

/** A message names at most so many databases. */
const NAMES_MAX = 5;

/** Returns what an archive of `survived.cluster` has, and the survivor lacks. */
export function newerInArchive(manifest: Manifest, survived: Survived): NewerInArchive[] {
  if (survived.takenThrough === lastWritten(manifest)) return [];
  const isLater = hasLaterCatalog(manifest, survived);
  const logs = namedLogsOf(survived);
  const compared = [...lineagesIn(manifest, survived)].map(([lineage, groups]) => {
    const last = must(groups.at(-1), () => `The lineage ${lineage} is empty`);
    const own = logs.get(lineage);
    const isRenamed = isLater && own !== undefined && own.name !== last.name;
    const kind = changeOf(groups, own, survived) ?? (isRenamed ? ('name' as const) : null);
    return { kind, lineage, last, isOwn: own !== undefined };
  });
  const changed = compared.filter(({ kind }) => kind !== null);
  const byVolume = Map.groupBy(changed, ({ last }) => volumeOf(last));
  const newer: NewerInArchive[] = [];
  for (const { kind, lineage, last, isOwn } of compared) {
    const volume = metadataVolumeOf(last.settings);
    // The files of a volume count as one database with its folder.
    if (volume !== volumeOf(last)) continue;
    const parts = volume === null ? [] : (byVolume.get(volume) ?? []);
    if (kind === null && !(isOwn && parts.length > 0)) continue;
    const timeMs = parts.reduce((ms, one) => Math.max(ms, lastMsOf(one.last)), lastMsOf(last));
    newer.push({ kind: kind ?? 'writes', name: last.name, volume, lineage, timeMs });
  }
  const { users, timeMs } = manifest;
  if (isLater && hashOfUsers(users) !== survived.usersHash)
    newer.push({ kind: 'users', name: '(users)', volume: null, lineage: 0, timeMs });
  return newer;
}

/** Returns the survivor's groups that lack a change of their content or name, and since when. */
export function missedBy(survived: Survived, manifest: Manifest): LostSince[] {
  const lineages = lineagesIn(manifest, survived);
  const missed: LostSince[] = [];
  for (const [lineage, own] of namedLogsOf(survived)) {
    const archived = lineages.get(lineage)?.find(({ id }) => id >= own.id);
    if (archived === undefined) continue;
    const end = archived.spans.at(-1)?.end;
    const lacksWrites = !own.hasCopy || (end && lacksState(survived, archived.id, end));
    if (lacksWrites) missed.push([own.id, own.clockMs]);
    const changes = [...archived.renames.map(({ untilMs }) => untilMs), archived.endedMs ?? 0];
    const changedMs = changes.find((ms) => ms > survived.catalogMs);
    if (changedMs !== undefined) missed.push([own.id, changedMs - 1]);
  }
  return missed;
}

/** Whether the archive is right about names, settings and users. These have no log position. */
export function hasLaterCatalog(manifest: Manifest, survived: Survived): boolean {
  const groups = [...lineagesIn(manifest, survived).values()].flat();
  const newestId = groups.reduce((newest, { id }) => Math.max(newest, id), 0);
  if (newestId > survived.newestId) return true;
  const knowsAll = [...namedLogsOf(survived).values()].every(({ id }) => id <= newestId);
  return knowsAll && manifest.timeMs > survived.catalogMs;
}

/** Returns the groups of each database of the survivor's cluster, oldest first. */
export function lineagesIn(
  { databases }: Manifest,
  { cluster }: Survived,
): Map<GroupId, ArchivedGroup[]> {
  const groups = Object.entries(databases)
    .filter(([key]) => key === keyOf(cluster, groupOf(key)))
    .map(([key, archived]) => ({ ...archived, id: groupOf(key) }))
    .sort((a, b) => a.id - b.id);
  return Map.groupBy(groups, ({ lineage }) => groupOf(lineage));
}

/** Whether the survivor has never reached a state of a group. */
export function lacksState({ logs, newestId }: Survived, id: GroupId, state: Moment): boolean {
  const own = logs[id];
  if (own === undefined) return id > newestId;
  if (own.name === null || state.index > own.index) return true;
  // A deposed leader can have a longer log of uncommitted entries, so the time matters too. But the
  // archive gives a database without writes the time of its own copy.
  return own.clockMs > 0 && state.clockMs > own.clockMs;
}

/** Summarizes a result of `newerInArchive` that is not empty. */
export function newerText(newer: readonly NewerInArchive[]): string {
  const names = newer.slice(0, NAMES_MAX).map(({ name }) => name);
  const more = newer.length > NAMES_MAX ? ` and ${newer.length - NAMES_MAX} more` : '';
  const lastMs = newer.reduce((last, { timeMs }) => Math.max(last, timeMs), 0);
  return `changes to ${names.join(', ')}${more} until ${timeText(lastMs)}`;
}

/** Returns the survivor's databases by lineage. */
function namedLogsOf({ logs }: Survived): Map<GroupId, OwnLog> {
  const named = Object.entries(logs).filter(([, { name }]) => name !== null);
  return new Map(named.map(([id, log]) => [log.lineage, { ...log, id: Number(id) }]));
}

function changeOf(
  groups: readonly ArchivedGroup[],
  own: OwnLog | undefined,
  survived: Survived,
): 'writes' | 'drop' | null {
  const last = must(groups.at(-1), () => 'A lineage is empty');
  if (last.endedMs !== null) return own !== undefined && own.id <= last.id ? 'drop' : null;
  const stored = groups.findLast(({ spans }) => spans.length > 0);
  const end = stored?.spans.at(-1)?.end;
  if (stored === undefined || end === undefined) return null;
  // Even content that a load has replaced is better than none.
  return own?.hasCopy === false || lacksState(survived, stored.id, end) ? 'writes' : null;
}

function lastMsOf({ spans, endedMs, sinceMs }: Archived): number {
  return endedMs ?? (spans.at(-1)?.end.clockMs || sinceMs);
}
