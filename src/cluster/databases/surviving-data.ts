/** Describes the data of a stopped node, for a comparison with the archive. */

import { must } from '../../base/pure/assert.ts';
import type { QuorliteError } from '../../base/pure/errors.ts';
import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import type { DatabaseMachine } from '../../database/machine/machine.ts';
import type { Position } from '../../database/state/runs.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import type { KeptDatabase } from '../../replication/host/survivor.ts';
import { isWitnessIn } from '../../replication/raft/config.ts';
import { ALL_NOTES, type Notes } from '../catalog/archive-notes.ts';
import { ALL_ENDS, endsIn } from '../catalog/log-ends.ts';
import { CatalogReader } from '../catalog/reader.ts';
import type { Catalog } from '../catalog/records.ts';
import { hashOfUsers, type Survived, survivedIn, type SurvivedLog } from '../catalog/survived.ts';
import { READ_MS } from '../catalog/table.ts';
import { isOnAllNodes } from '../control/first-copies.ts';
import { CATALOG_NAME, type LogCopy, type NodeLogs } from '../local/node-logs.ts';
import type { Recovery } from './recovery.ts';

const NO_LOG = { term: 0, index: 0 };

/** The catalog of a stopped node. Its databases include those that are still being made. */
export interface SurvivingCatalog {
  readonly catalog: Catalog;
  readonly notes: Notes;
  /** See `log-ends.ts`. Only the catalog of a stopped node has it. */
  readonly ends?: ReadonlyMap<GroupId, Position>;
}

/** Reads a catalog that has applied its whole log. */
export async function readSurvivingCatalog(machine: DatabaseMachine): Promise<SurvivingCatalog> {
  const reader = new CatalogReader(
    (work) =>
      new Promise((resolve, reject: (error: QuorliteError) => void) => {
        machine.query({ work, statementTimeoutMs: 0, timeoutMs: READ_MS }, { resolve, reject });
      }),
  );
  const [rows = []] = await reader.select([[ALL_NOTES]]);
  const [ends = []] = await reader.select([[ALL_ENDS]]);
  const notes = Object.fromEntries(rows.map(({ key, value }) => [String(key), String(value)]));
  return { catalog: await reader.read(), notes, ends: endsIn(ends) };
}

/** Describes a stopped node as `logsOf` does a running one. */
export function remainsOf(
  node: Pick<NodeLogs, 'id' | 'incarnation' | 'cluster' | 'config'>,
  catalog: Catalog,
  databases: readonly KeptDatabase[],
): { readonly own: NodeLogs; readonly isBareWitness: boolean } {
  const { id, incarnation, cluster, config } = node;
  const isWitness = isWitnessIn(config, id);
  const ends = Object.fromEntries(databases.map((kept) => [kept.group, logCopyOf(kept).end]));
  const lastWriteMs = databases.reduce((ms, one) => Math.max(ms, one.lastWriteMs), 0);
  const onAll = databases.filter(
    ({ group }) => group === CLUSTER_GROUP || isOnAllNodes(catalog, group),
  );
  const copies = Object.fromEntries(onAll.map((kept) => [kept.group, logCopyOf(kept)]));
  return {
    own: { id, incarnation, cluster, config, isWitness, lastWriteMs, ends, copies },
    isBareWitness:
      isWitness && (catalog.volumes.size > 0 || databases.some((one) => one.isUnusable)),
  };
}

/** What a stopped node has. `cluster` is the one that has written its data. */
export interface SurvivingData {
  readonly cluster: ClusterId | null;
  readonly found: SurvivingCatalog;
  readonly databases: readonly KeptDatabase[];
  readonly unfinished: Recovery | null;
}

/**
 * Returns what an archive is compared with. `writer` is the cluster that last wrote the archive, or
 * null if the command has read none. The node may still find one at its start.
 */
export function survivedForWriter(data: SurvivingData, writer: ClusterId | null): Survived | null {
  const { cluster, found, databases, unfinished } = data;
  const noted = survivedOf(found, databases, unfinished);
  if (noted?.cluster === writer) return { ...noted, isPresumed: false };
  if (cluster === null || (noted !== null && writer !== cluster)) return noted;
  const own = survivedOf(asArchiveOwner(found, cluster), databases, unfinished);
  return own && { ...own, isPresumed: writer !== cluster };
}

/** Returns null if the node knows of no archive that its cluster has written. */
export function survivedOf(
  { catalog, notes }: SurvivingCatalog,
  databases: readonly KeptDatabase[],
  unfinished: Recovery | null,
): Survived | null {
  // The catalog does not yet have the owner that an interrupted recovery has found.
  if (unfinished?.survived && (!unfinished.isNoted || unfinished.survived.isPresumed === true))
    return unfinished.survived;
  const { cluster, number: restoredAt = '' } = notes;
  if (cluster === undefined || restoredAt !== '') return null;
  // An earlier recovery has moved the ends of the logs.
  const earlier = [unfinished?.survived, survivedIn(notes)].find((one) => one?.cluster === cluster);
  if (earlier) return earlier;
  const logs: Record<GroupId, SurvivedLog> = {};
  for (const { group, name, last, lastWriteMs, isUnusable } of databases) {
    const end = isUnusable ? { index: 0, clockMs: 0 } : { index: last.index, clockMs: lastWriteMs };
    const record = catalog.databases.get(group);
    if (record === undefined) continue;
    const hasCopy = !isUnusable && last.index >= record.begins;
    logs[group] = { name, lineage: record.lineage, hasCopy, ...end };
  }
  const own = databases.find(({ group }) => group === CLUSTER_GROUP);
  return {
    cluster,
    logs,
    newestId: catalog.newestId,
    catalogMs: must(own, () => 'The node has no catalog').lastWriteMs,
    usersHash: hashOfUsers(catalog.users.entries()),
    archive: 'optional',
    takenThrough: null,
  };
}

/**
 * Returns the catalog as it was after `cluster` began to write its archive. A survivor that was
 * away then has no note of the archive, or that of an earlier cluster.
 */
export function asArchiveOwner(found: SurvivingCatalog, cluster: ClusterId): SurvivingCatalog {
  return { ...found, notes: { ...found.notes, cluster, number: '' } };
}

function logCopyOf({ name, last, damage, isUnusable }: KeptDatabase): LogCopy {
  const end = isUnusable ? NO_LOG : last;
  return {
    name: name ?? CATALOG_NAME,
    hasState: end.index > 0,
    after: end.index,
    end,
    lastWrite: end,
    commit: 0,
    isRecovering: damage !== null,
    keptBytes: 0,
    hasGivenUp: false,
  };
}
