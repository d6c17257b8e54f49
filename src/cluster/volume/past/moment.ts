/**
 * Finds the states that all databases of a volume had at one moment, in a node's history or in an
 * archive. A state of the folder's database names the others and their positions. The labelled
 * commits after those are added up to the time, or up to the first that is missing. So stamps
 * decide only which moment it is, and never whether it is one.
 */

import { QuorliteError } from '../../../base/pure/errors.ts';
import { type Moment, placeTime } from '../../../database/history/moment.ts';
import type { PageFile } from '../../../database/history/page-file.ts';
import type { Rebuilt } from '../../../database/history/replay.ts';
import type { Index } from '../../../replication/raft/entry.ts';
import type { DatabaseSettings } from '../../../sqlite/request/database-settings.ts';
import type { DatabaseToken } from '../../../volume/core/protocol.ts';
import type { Holder } from '../../history/timeline.ts';
import { FOLDER_FORMAT } from '../folder-schema.ts';
import { withFolderSql } from './folder-sql.ts';
import { type LabelledCommit, type ScanBounds, withoutGaps } from './label-scan.ts';

/** A group that is or was a database of a volume. */
export interface PastGroup extends Pick<Holder, 'name' | 'namedMs' | 'endedMs' | 'begins'> {
  readonly settings: Pick<DatabaseSettings, 'volume' | 'volumeLoad'>;
}

/** A state in a temporary file, of which its receiver must dispose. */
export interface RebuiltPages {
  readonly pages: PageFile;
  readonly point: Rebuilt;
}

/** What is kept of a database from a position on. */
export interface Scanned {
  /** The position, or a later index with the same content if only that is kept. */
  readonly index: Index;
  readonly commits: readonly LabelledCommit[];
}

/** Where the earlier states of SQLite files are kept. A missing one is `not-kept`. */
export interface PastFiles<G extends PastGroup> {
  readonly groups: readonly G[];
  scan(group: G, position: Index, bounds: ScanBounds): Promise<Scanned>;
  rebuild(group: G, index: Index): Promise<RebuiltPages>;
}

/** The state of a SQLite file. */
export interface FileState<G> {
  readonly group: G;
  readonly index: Index;
}

/** A volume at one moment. Disposing it deletes the folder's pages. */
export interface VolumeMoment<G> extends Disposable {
  /** The latest stamp of what it includes. */
  readonly clockMs: number;
  readonly folder: RebuiltPages & { readonly group: G };
  readonly files: ReadonlyMap<DatabaseToken, FileState<G>>;
  rebuild(file: FileState<G>): Promise<RebuiltPages>;
}

/** A SQLite file, as a state of the folder's database has it. */
type FileRow = readonly [token: DatabaseToken, hexName: string, position: Index | null];

/** Leaves out the files whose databases the cluster lacked at the time. */
const FILES = `SELECT json_group_array(json_array(inode.token,
    hex((SELECT name FROM entry WHERE entry.ino = inode.ino)), log_index))
  FROM inode LEFT JOIN position USING (token)
  WHERE inode.token NOT NULL AND (position.token IS NULL OR log_index NOT NULL)`;

/**
 * Completes a state of the folder, and takes over its pages.
 *
 * @throws {QuorliteError} `not-kept`, `corrupt`, `invalid-request`, `wrong-version`
 */
export async function findMoment<G extends PastGroup>(
  folder: VolumeMoment<G>['folder'],
  past: PastFiles<G>,
  moment: Moment,
): Promise<VolumeMoment<G>> {
  const dispose = (): void => folder.pages[Symbol.dispose]();
  const groups = Map.groupBy(past.groups, ({ settings }) => settings.volume);
  const bounds = { folderIndex: folder.point.index, moment };
  const files = new Map<DatabaseToken, FileState<G>>();
  const commits: (LabelledCommit & { token: DatabaseToken; group: G })[] = [];
  try {
    for (const [token, hexName, position] of filesIn(folder.pages)) {
      if (position === null) throw notMovedIn();
      const group = (groups.get(`${folder.group.settings.volume}/${token}`) ?? [])
        .toSorted((a, b) => a.begins - b.begins)
        .findLast((one) => one.begins <= position || wasLoaded(one, folder.group, moment));
      const about = `for ${JSON.stringify(Buffer.from(hexName, 'hex').toString())}`;
      if (group === undefined) throw new QuorliteError('not-kept', `${about}, no database is kept`);
      const scanned = await past
        .scan(group, Math.max(position, group.begins), bounds)
        .catch((cause: unknown) => {
          if (!(cause instanceof QuorliteError)) throw cause;
          throw new QuorliteError(cause.code, `${about}, ${cause.message}`, { cause });
        });
      files.set(token, { group, index: scanned.index });
      for (const commit of scanned.commits) commits.push({ ...commit, token, group });
    }
  } catch (error) {
    dispose();
    throw error;
  }
  let { clockMs } = folder.point;
  for (const commit of withoutGaps(commits)) {
    files.set(commit.token, commit);
    clockMs = Math.max(clockMs, commit.clockMs);
  }
  const rebuild = ({ group, index }: FileState<G>): Promise<RebuiltPages> =>
    past.rebuild(group, index);
  return { clockMs, folder, files, rebuild, [Symbol.dispose]: dispose };
}

/**
 * Whether a group has replaced a file's content by the moment, although no term has stored its
 * position yet. Those that a restore of the volume makes are named after the folder has ended.
 */
function wasLoaded(
  { namedMs, begins, settings }: PastGroup,
  folder: PastGroup,
  moment: Moment,
): boolean {
  // The application's own load is one of its transactions, and counts only by its position.
  if (settings.volumeLoad === begins) return false;
  if (namedMs === null || namedMs >= (folder.endedMs ?? Infinity)) return false;
  return placeTime(namedMs, moment) === 'before';
}

function filesIn(pages: PageFile): readonly FileRow[] {
  return withFolderSql(pages, (run) => {
    const hasTables = run("SELECT name FROM sqlite_schema WHERE name = 'volume'") !== null;
    const format = hasTables
      ? run('SELECT CAST(format AS TEXT) FROM volume WHERE id NOT NULL')
      : null;
    if (format === null) throw notMovedIn();
    if (Number(format) > FOLDER_FORMAT)
      throw new QuorliteError('wrong-version', 'a newer release has written the volume');
    return JSON.parse(String(run(FILES))) as FileRow[];
  });
}

function notMovedIn(): QuorliteError {
  return new QuorliteError('not-kept', 'its folder had not been moved in yet');
}
