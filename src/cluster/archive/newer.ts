/** Compares an archive with the survivor of its cluster. Nothing here does I/O. */

import { must } from '../../base/pure/assert.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { timeText } from '../../database/history/moment.ts';
import { metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import type { LostSince } from '../catalog/lost-periods.ts';
import {
  hashOfUsers,
  type NewerInArchive,
  type Survived,
  type SurvivedLog,
} from '../catalog/survived.ts';
import { volumeOf } from '../catalog/volume-rules.ts';
import type { LogPoint } from '../databases/recovery-plan.ts';
import type { SurvivingCatalog } from '../databases/surviving-data.ts';
import { catalogOrderOf } from './catalog-order.ts';
import {
  ancestryInArchive,
  type Archived,
  groupOf,
  keyOf,
  lastWritten,
  type Manifest,
} from './manifest.ts';

/** A group that the survivor's cluster has archived. */
export type ArchivedGroup = Archived & { readonly id: GroupId };

/** Whether a survivor's log of a group is known to contain a state. */
export type HasState = (group: GroupId, state: LogPoint) => boolean;

/** Which side has the later names, settings and users. With `two pasts`, either may. */
export type LaterCatalog = 'node' | 'archive' | 'two pasts';

/** What is compared with an archive. */
export interface ComparedNode {
  readonly survived: Survived;
  readonly hasState: HasState;
  readonly laterCatalog: LaterCatalog;
}

type OwnLog = SurvivedLog & { readonly id: GroupId };

/** A message names at most so many databases. */
const NAMES_MAX = 5;

/** Returns what an archive of `survived.cluster` has, and the survivor is not known to have. */
export function newerInArchive(manifest: Manifest, node: ComparedNode): NewerInArchive[] {
  const { survived } = node;
  if (survived.takenThrough === lastWritten(manifest)) return [];
  const isLater = node.laterCatalog !== 'node';
  const logs = namedLogsOf(survived);
  const compared = [...lineagesIn(manifest, survived)].map(([lineage, groups]) => {
    const last = must(groups.at(-1), () => `The lineage ${lineage} is empty`);
    const own = logs.get(lineage);
    const isRenamed = isLater && own !== undefined && own.name !== last.name;
    const kind = changeOf(groups, own, node) ?? (isRenamed ? ('name' as const) : null);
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
    const lacksWrites =
      !own.hasCopy || (end !== undefined && (archived.id > own.id || end.index > own.index));
    if (lacksWrites) missed.push([own.id, own.clockMs]);
    const changes = [...archived.renames.map(({ untilMs }) => untilMs), archived.endedMs ?? 0];
    const changedMs = changes.find((ms) => ms > survived.catalogMs);
    if (changedMs !== undefined) missed.push([own.id, changedMs - 1]);
  }
  return missed;
}

/** Compares the names, settings and users of an archive with those of the survivor's catalog. */
export function laterCatalogOf(
  manifest: Manifest,
  survived: Survived,
  found: SurvivingCatalog,
): LaterCatalog {
  const order = catalogOrderOf(manifest, found);
  if (order === 'unknown') return seemsLater(manifest, survived) ? 'archive' : 'node';
  return order === 'same' ? 'node' : order;
}

/** Release 0.7 gave these changes no marks, so only the newest group and the time are left. */
function seemsLater(manifest: Manifest, survived: Survived): boolean {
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

/** Returns the last state that the archive has of a group, if it has any. */
export function lastPointOf(archived: Archived | undefined): LogPoint | undefined {
  const end = archived?.spans.at(-1)?.end;
  return archived && end && { ...end, run: ancestryInArchive(archived).at(-1) };
}

function lacksState({ survived, hasState }: ComparedNode, id: GroupId, end: LogPoint): boolean {
  const own = survived.logs[id];
  // The survivor may have ended the group in another past, so only its history proves anything.
  if (own === undefined) return id > survived.newestId || !hasState(id, end);
  if (own.name === null || end.index > own.index) return true;
  return end.digest !== own.digest && !hasState(id, end);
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
  node: ComparedNode,
): 'writes' | 'drop' | null {
  const last = must(groups.at(-1), () => 'A lineage is empty');
  if (last.endedMs !== null) return own !== undefined && own.id <= last.id ? 'drop' : null;
  const stored = groups.findLast(({ spans }) => spans.length > 0);
  const end = lastPointOf(stored);
  if (stored === undefined || end === undefined) return null;
  // Even content that a load has replaced is better than none.
  return own?.hasCopy === false || lacksState(node, stored.id, end) ? 'writes' : null;
}

function lastMsOf({ spans, endedMs, sinceMs }: Archived): number {
  return endedMs ?? (spans.at(-1)?.end.clockMs || sinceMs);
}
