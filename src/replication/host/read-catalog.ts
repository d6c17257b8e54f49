import { copyFile } from '../../base/disk/copy-file.ts';
import type { Disk } from '../../base/disk/disk.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { SnapshotStore } from '../journal/snapshots.ts';
import type { Machine } from '../replica/machine.ts';
import { reconcile } from './groups/make-replica.ts';
import { CLUSTER_GROUP } from './node-ports.ts';
import type { NodeStorage } from './open-storage.ts';

const DAMAGED_PAGE = 'a page of the database file is damaged';

/** The opened data directory of a stopped node. */
export interface StoredNode {
  readonly disk: Disk;
  readonly storage: NodeStorage;
  readonly snapshots: SnapshotStore;
}

/** An empty directory for a copy of the catalog, and what opens that copy. */
export interface CatalogCopy<M> {
  readonly disk: Disk;
  readonly directory: string;
  readonly open: () => Promise<M>;
}

/**
 * Reads a stopped node's catalog (its list of databases). All entries in the catalog's Raft log are
 * applied first. Some entries may not be committed, so this is done on a copy.
 *
 * @throws {QuorliteError} `corrupt` if this node's catalog is damaged or incomplete
 */
export async function readCatalog<M extends Machine, T>(
  stored: StoredNode,
  { disk, directory, open }: CatalogCopy<M>,
  read: (catalog: M) => Promise<T>,
): Promise<T> {
  const copy = (path: string, name: string): string => {
    copyFile({ disk: stored.disk, path }, { disk, path: `${directory}/${name}` });
    return `${directory}/${name}`;
  };
  const own = stored.storage.directory.databasePath(CLUSTER_GROUP);
  for (const name of stored.disk.list(own))
    if (name.startsWith('main.')) copy(`${own}/${name}`, name);
  const machine = await open();
  try {
    // The copy would take over the node's own snapshot, and change it.
    const problem = await applyLog(machine, stored, CLUSTER_GROUP, (path) =>
      copy(path, 'snapshot'),
    );
    if (problem !== null) throw incomplete(problem);
    return await read(machine);
  } finally {
    await machine.close();
  }
}

/**
 * Applies all entries of a group's log, committed or not. Returns the damage that prevents that, or
 * null.
 *
 * @throws {QuorliteError} `disk`, `disk-full`
 */
export async function applyLog(
  machine: Machine,
  { storage, snapshots }: StoredNode,
  group: GroupId,
  fileOf: (snapshot: string) => string = (snapshot) => snapshot,
): Promise<string | null> {
  const start = reconcile(storage.restored(group), machine.applied, snapshots.list(group));
  const { restored, unfinished, lost } = start;
  if (lost !== null) return lost;
  if (unfinished !== null) {
    await new Promise((resolve, reject) => {
      machine.onFatal = reject;
      machine.restore(fileOf(unfinished.path), resolve);
    });
  }
  const entries = restored.entries.filter(({ index }) => index > machine.applied);
  const through = entries.at(-1)?.index ?? machine.applied;
  const normal = entries.filter(({ kind }) => kind === 'normal');
  return await new Promise((resolve, reject) => {
    machine.onFatal = reject;
    resolve(machine.apply(normal, through) ? null : DAMAGED_PAGE);
  });
}

/** Returns the damage that `applyLog` would meet, or null. The machine must then be closed. */
export function tryLog(
  machine: Machine,
  { storage, snapshots }: StoredNode,
  group: GroupId,
): string | null {
  const start = reconcile(storage.restored(group), machine.applied, snapshots.list(group));
  // A snapshot will replace all pages.
  if (start.unfinished !== null) return null;
  const entries = start.restored.entries.filter(
    ({ index, kind }) => index > machine.applied && kind === 'normal',
  );
  return machine.tryEntries?.(entries) === false ? DAMAGED_PAGE : null;
}

function incomplete(reason: string): QuorliteError {
  return new QuorliteError(
    'corrupt',
    'Cannot recover this node: its list of databases is incomplete ' +
      `(${reason}). Run the recovery on another node instead`,
  );
}
