import type { Disk } from '../../base/disk/disk.ts';
import { decodeText } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { Random } from '../../base/pure/prng.ts';
import { DataDirectory } from '../journal/directory.ts';
import { Journal, JOURNAL_DEFAULTS } from '../journal/journal.ts';
import { discardEntries } from '../raft/stored-entries.ts';
import type { DirectoryPort, RestoredGroup } from './node-ports.ts';

/** Options of `openStorage`. The caller must hold the lock on the data directory. */
export interface StorageOptions {
  readonly disk: Disk;
  readonly path: string;
  /** The node id. If null, the stored id is used. If none is stored, `defaultId` is used. */
  readonly id: NodeId | null;
  readonly defaultId: NodeId;
  readonly version: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Overrides of journal settings, such as the simulator's small segments. */
  readonly journal: Partial<typeof JOURNAL_DEFAULTS>;
  readonly onFatal: (error: QuorliteError) => void;
  readonly onSpace: (low: boolean) => void;
}

/** The persistent state of a node. */
export interface NodeStorage {
  readonly directory: DataDirectory;
  readonly journal: Journal;
  readonly port: DirectoryPort;
  /** The groups that had a log when the storage was opened. */
  readonly groups: readonly GroupId[];
  /** The log of a group; null when there is none. */
  restored(group: GroupId): RestoredGroup | null;
  /** Frees what `restored` holds of a group that is removed. */
  readonly discard: (group: GroupId) => void;
}

/**
 * Opens a data directory and recovers its journal.
 *
 * @throws {QuorliteError} as `DataDirectory.open` and `Journal.open` do
 */
export function openStorage(options: StorageOptions): NodeStorage {
  const { disk, clock, random, logger, path, version } = options;
  const node = options.id ?? storedId(disk, path) ?? options.defaultId;
  const directory = DataDirectory.open({
    disk,
    path,
    node,
    cluster: null,
    random,
    createdBy: version,
  });
  const { cluster, incarnation } = directory;
  const { journal, groups, report } = Journal.open({
    ...JOURNAL_DEFAULTS,
    ...options.journal,
    disk,
    clock,
    directory: directory.journalPath,
    metaPath: directory.metaPath,
    identity: { cluster, node, incarnation },
    onFatal: options.onFatal,
    onSpace: options.onSpace,
  });
  for (const finding of report.findings) {
    logger.warn?.(`Journal: ${finding.message}`, { ...finding });
  }
  const isIntact =
    report.findings.every(({ verdict }) => verdict === 'torn' || verdict === 'harmless') &&
    groups.values().every(({ recovering }) => recovering === null);
  return {
    directory,
    journal,
    port: {
      isIntact,
      position: () => journal.status().durableSeq,
      notes: () => directory.notes,
      note: (notes) => directory.note(notes),
    },
    groups: [...groups.keys()],
    discard: (group) => discardEntries(groups.get(group)?.entries),
    restored: (group) => {
      const known = groups.get(group);
      if (known !== undefined || report.unknownGroups === null) return known ?? null;
      const hardState = { term: 0, vote: null };
      return { hardState, mark: null, entries: [], commit: 0, recovering: report.unknownGroups };
    },
  };
}

/** Returns the node id stored in a data directory, or null if there is none. */
function storedId(disk: Disk, path: string): NodeId | null {
  const file = `${path}/quorlite.json`;
  if (!disk.exists(file)) return null;
  try {
    const stored: unknown = JSON.parse(decodeText(disk.readAll(file)));
    const id = typeof stored === 'object' && stored !== null && 'nodeId' in stored && stored.nodeId;
    return typeof id === 'string' ? id : null;
  } catch {
    // Ignore the error here. `DataDirectory.open` reads the file next, and reports the problem.
    return null;
  }
}
