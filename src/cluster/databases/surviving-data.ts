/** Describes the data of a stopped node, for a comparison with the archive. */

import { must } from '../../base/pure/assert.ts';
import type { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { DatabaseMachine } from '../../database/machine/machine.ts';
import { decodeEntry } from '../../database/state/entry.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import type { KeptDatabase } from '../../replication/host/survivor.ts';
import type { Entry } from '../../replication/raft/entry.ts';
import { ALL_NOTES, type Notes } from '../catalog/archive-notes.ts';
import { CatalogReader } from '../catalog/reader.ts';
import type { Catalog } from '../catalog/records.ts';
import { hashOfUsers, type Survived, survivedIn, type SurvivedLog } from '../catalog/survived.ts';
import { READ_MS } from '../catalog/table.ts';
import type { Recovery } from './recovery.ts';

/** The catalog of a stopped node. Its databases include those that are still being made. */
export interface SurvivingCatalog {
  readonly catalog: Catalog;
  readonly notes: Notes;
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
  const notes = Object.fromEntries(rows.map(({ key, value }) => [String(key), String(value)]));
  return { catalog: await reader.read(), notes };
}

/** Returns the time of the last write in a database or in its log, or 0 if there is none. */
export function lastWriteMsOf(machine: DatabaseMachine | null, log: readonly Entry[]): number {
  const applied = machine?.applied ?? 0;
  const last = log.findLast(({ kind, index }) => kind === 'normal' && index > applied);
  const entry = last === undefined ? null : decodeEntry(last.data);
  return entry === null || entry === 'newer' ? (machine?.lastCommitMs ?? 0) : entry.clockMs;
}

/** Returns null if the node knows of no archive that its cluster has written. */
export function survivedOf(
  { catalog, notes }: SurvivingCatalog,
  databases: readonly KeptDatabase[],
  unfinished: Recovery | null,
): Survived | null {
  const { cluster, number: restoredAt = '' } = notes;
  if (cluster === undefined || restoredAt !== '') return null;
  // An earlier recovery has moved the ends of the logs.
  const earlier = [unfinished?.survived, survivedIn(notes)].find((one) => one?.cluster === cluster);
  if (earlier) return earlier;
  const logs: Record<GroupId, SurvivedLog> = {};
  for (const { group, name, last, lastWriteMs, isUnusable } of databases) {
    const end = isUnusable ? { index: 0, clockMs: 0 } : { index: last.index, clockMs: lastWriteMs };
    if (catalog.databases.has(group)) logs[group] = { name, ...end };
  }
  const own = databases.find(({ group }) => group === CLUSTER_GROUP);
  return {
    cluster,
    logs,
    newestId: catalog.newestId,
    catalogMs: must(own, () => 'The node has no catalog').lastWriteMs,
    usersHash: hashOfUsers(catalog.users.entries()),
    acceptsLoss: false,
  };
}
