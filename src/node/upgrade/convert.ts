/**
 * Converts a data directory of release 0.1, before its node starts. `formatVersion` in
 * `quorlite.json` says how far this has come, so a call after a crash continues safely:
 *
 * - 1: release 0.1 can still use the directory. New files are prepared in `WORK`, from scratch.
 * - `MOVING`: no release opens it. The old files move to `KEPT`, and the new ones take their place.
 * - 2: the node can start. The cluster still has to agree on its database (upgrade.ts).
 */

import { accountOf } from '../../base/disk/account.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { ClusterId } from '../../base/pure/ids.ts';
import { endOf } from '../../replication/host/groups/sleep.ts';
import type { RecoveredGroup } from '../../replication/journal/conclude.ts';
import type { Config } from '../../replication/raft/config.ts';
import type { Position } from '../../replication/raft/entry.ts';
import { type Place, writeCatalogLog } from './catalog-log.ts';
import {
  copyFile,
  moveData,
  moveFile,
  readJson,
  removeFolder,
  withFile,
  writeJson,
} from './files.ts';
import { GROUP, newestConfig, readLog } from './old-node.ts';
import { CANDIDATE, KEPT, PLAN, WORK } from './paths.ts';
import type { Replayed, Tail } from './replay/replay.ts';

/** What a node had when it stopped running release 0.1. */
export interface Plan {
  readonly cluster: ClusterId | null;
  /** The newest configuration in its log. */
  readonly config: Config;
  /** The end of its log; null if the log may have lost acknowledged entries. */
  readonly last: Position | null;
  /** Whether it has made the file `CANDIDATE`. */
  readonly database: Replayed;
}

/** Options of `convert`. `path` is the data directory, which the caller must have locked. */
export interface ConvertOptions extends Place {
  readonly replay: (path: string, tail: Tail) => Replayed;
  /** Called before anything is changed, with the members and this node's id. It may throw. */
  readonly check: (config: Config, self: string) => Promise<void>;
}

/** The fields of `quorlite.json` that the conversion needs. */
export interface Identification {
  readonly formatVersion: number | typeof MOVING;
  readonly clusterId: ClusterId | null;
  readonly nodeId: string;
  readonly incarnation: string;
}

const MOVING = 'upgrading';

/** The original `quorlite.json` waits in `WORK` under this name until all old files have moved. */
const OLD_IDENTIFICATION = 'quorlite-0.1.json';

/**
 * Converts the directory, unless that has been done.
 *
 * @throws {QuorliteError} `configuration`, `wrong-version`, `corrupt`, `disk`, `disk-full`
 */
export async function convert(options: ConvertOptions): Promise<void> {
  const { disk, path } = options;
  const [file, work, kept] = [`${path}/quorlite.json`, `${path}/${WORK}`, `${path}/${KEPT}`];
  // A killed process may have left its last step in the page cache only.
  disk.syncDirectory(path);
  const stored = readJson<Identification>(disk, file);
  if (stored.formatVersion === 1) {
    try {
      await prepare(options, stored);
    } catch (error) {
      removeFolder(disk, work);
      throw error;
    }
    writeJson(disk, file, { ...stored, formatVersion: MOVING });
  } else if (stored.formatVersion !== MOVING) return;
  disk.makeDirectory(kept);
  disk.syncDirectory(path);
  if (disk.exists(`${work}/${OLD_IDENTIFICATION}`)) moveData(disk, path, kept);
  moveFile(disk, `${work}/${OLD_IDENTIFICATION}`, `${kept}/quorlite.json`);
  moveData(disk, work, path);
  writeJson(disk, file, { ...stored, formatVersion: 2 });
}

/** Whether a node with this configuration is the only voter of its cluster. */
export function isAlone({ voters, votersOutgoing }: Config, self: string): boolean {
  return voters.length > 0 && [...voters, ...votersOutgoing].every((id) => id === self);
}

/** Fills the folder `WORK`. */
async function prepare(options: ConvertOptions, stored: Identification): Promise<void> {
  const { disk, path } = options;
  const work = `${path}/${WORK}`;
  if (disk.exists(`${path}/${KEPT}/quorlite.json`)) {
    const text = `${path}/${KEPT} is left from an earlier upgrade. Move it away`;
    throw new QuorliteError('configuration', text);
  }
  const { clusterId: cluster, nodeId: node, incarnation } = stored;
  const identity = { cluster, node, incarnation };
  const log = readLog(disk, path, identity);
  const config = newestConfig(log);
  await options.check(config, node);
  removeFolder(disk, work);
  disk.makeDirectory(work);
  disk.syncDirectory(path);
  const database = makeCandidate(options, log);
  if (database.kind !== 'done' && isAlone(config, node)) {
    const text = `${database.reason}, and no other node has a copy. Restore a backup`;
    throw new QuorliteError('corrupt', text);
  }
  const recovering = log?.recovering ?? (database.kind === 'ahead' ? database.reason : null);
  const ownLog = log ?? (recovering === null ? null : NO_LOG);
  if (ownLog !== null) {
    await writeCatalogLog({ ...options, path: work }, identity, { ...ownLog, recovering });
  }
  const plan: Plan = { cluster, config, last: recovering === null ? endOf(log) : null, database };
  writeJson(disk, `${work}/${PLAN}`, plan);
  copyFile(disk, `${path}/quorlite.json`, `${work}/${OLD_IDENTIFICATION}`);
}

const NO_LOG: RecoveredGroup = {
  hardState: { term: 0, vote: null },
  mark: null,
  entries: [],
  commit: 0,
  recovering: null,
};

/**
 * Applies the whole log to a copy of the database. That includes the entries that are not known to
 * be committed, because any of them may have been acknowledged.
 */
function makeCandidate(options: ConvertOptions, log: RecoveredGroup | null): Replayed {
  const { disk, path } = options;
  const { mark, entries, recovering } = log ?? NO_LOG;
  if (recovering !== null) return { kind: 'unusable', reason: recovering };
  if (disk.exists(`${path}/databases/main/diverged.json`)) {
    return { kind: 'unusable', reason: 'its database differs from that of the majority' };
  }
  const tail = { start: mark?.index ?? 0, entries: [...entries] };
  const replayed = replayCopy(options, `${path}/databases/main/main.db`, tail);
  if (replayed.kind !== 'unusable' || mark === null) return replayed;
  // The node may have been killed while it installed a snapshot. The JSON file is written last.
  const snapshots = `${path}/snapshots`;
  const name = (disk.exists(snapshots) ? disk.list(snapshots) : []).find(
    (one) => one.startsWith(`${GROUP}-${mark.index}-${mark.term}-`) && one.endsWith('.json'),
  );
  if (name === undefined) return replayed;
  return replayCopy(options, `${snapshots}/${name.replace(/json$/, 'db')}`, tail);
}

function replayCopy({ disk, path, replay }: ConvertOptions, from: string, tail: Tail): Replayed {
  const copy = `${path}/${WORK}/${CANDIDATE}`;
  const endings = ['', '-wal'].filter((ending) => disk.exists(from + ending));
  const sizes = endings.map((ending) => withFile(disk, from + ending, (file) => file.size()));
  // Later, the node needs space for a snapshot and a new `main.db` at the same time.
  accountOf(disk).requireRoom(path, 2 * sizes.reduce((sum, size) => sum + size, 0), 'new');
  for (const ending of endings) copyFile(disk, from + ending, copy + ending);
  const replayed = replay(copy, tail);
  if (replayed.kind === 'done') withFile(disk, copy, (file) => file.sync());
  else for (const name of disk.list(`${path}/${WORK}`)) disk.remove(`${path}/${WORK}/${name}`);
  return replayed;
}
