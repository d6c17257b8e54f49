/** Lists and reads the files of a volume, whether they are of the present or of the past. */

import { hasCode, messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { timeText } from '../../database/history/moment.ts';
import type { Pace } from '../../database/history/pace.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { MODE } from '../core/inode.ts';
import { type DatabaseToken, PAGE_BYTES } from '../core/protocol.ts';
import type { SnapshotDatabase } from '../past/snapshot-bytes.ts';
import type { FileListing, ListedFile } from './answers.ts';
import { isDirectory, type MetadataTree, type TreeEntry } from './metadata-tree.ts';
import { type BytePath, spell } from './spelling.ts';

/** A state of a SQLite file. No commit of that state is after `index`. */
export interface SqliteState {
  readonly group: GroupId;
  /** Null if the state has a joint batch, which may be at any later index, or at none. */
  readonly index: Index | null;
  readonly pageCount: number;
}

/** A volume for one request. A SQLite file that it lacks is `not-kept` or `corrupt`. */
export interface VolumeView extends Disposable {
  readonly tree: MetadataTree;
  /** Costs far less than `open`, which may rebuild the file. */
  stat(token: DatabaseToken): Promise<SqliteState>;
  open(token: DatabaseToken): Promise<SnapshotDatabase & Disposable>;
}

/** Selects a page of what is at and below `path`. `after` is relative to that. */
export interface FilePage {
  readonly path: BytePath;
  readonly after: BytePath;
  readonly limit: number;
  readonly pace: Pace;
}

/** Lists the names that begin with `prefix`. @throws {QuorliteError} `invalid-request` */
export async function listFiles(
  view: VolumeView,
  page: FilePage,
  prefix: string,
): Promise<FileListing> {
  const { path, after, limit, pace } = page;
  const top = view.tree.find(path);
  if (top === null) throw noSuchPath(path);
  if (!isDirectory(top)) return await listWithCompanions(view, path.slice(0, -1), top.name);
  const files: ListedFile[] = [];
  let [last = ''] = after;
  for (const entry of view.tree.children(top, last < prefix ? prefix : `${last}\0`)) {
    if (!entry.name.startsWith(prefix)) break;
    if (files.length === limit) return { files, next: spell(last) };
    files.push(await describeFile(view, [...path, entry.name], entry));
    last = entry.name;
    if (pace.isDue) await pace.pause();
  }
  return { files, next: null };
}

/** Describes the entry at `path`. */
export async function describeFile(
  view: VolumeView,
  path: BytePath,
  entry: TreeEntry,
): Promise<ListedFile> {
  const kind = fileKindOf(entry);
  const file = {
    path: spell(path.join('/')),
    kind,
    bytes: kind === 'file' ? entry.size : null,
    mode: entry.mode & MODE.permissions,
    uid: entry.uid,
    gid: entry.gid,
    modified: timeText(entry.mtimeMs),
    target: kind === 'link' ? spell(entry.target) : null,
    problem: null,
  };
  if (entry.token === null) return file;
  try {
    return { ...file, bytes: (await view.stat(entry.token)).pageCount * PAGE_BYTES };
  } catch (error) {
    if (!isLack(error)) throw error;
    return { ...file, problem: messageOf(error) };
  }
}

/** Returns what an entry is. */
export function fileKindOf(entry: TreeEntry): ListedFile['kind'] {
  const type = entry.mode & MODE.type;
  if (type === MODE.file) return entry.token === null ? 'file' : 'sqlite';
  if (type === MODE.symlink) return 'link';
  return isDirectory(entry) ? 'directory' : 'other';
}

/** Whether an error concerns one SQLite file, and leaves the others readable. */
export function isLack(error: unknown): boolean {
  return hasCode(error, 'not-kept') || hasCode(error, 'corrupt');
}

/** Returns the error for a SQLite file whose database was dropped by force, or not restored. */
export function lacksDatabase(): QuorliteError {
  return new QuorliteError('not-kept', 'the cluster lacks the database of the file');
}

/** Returns the error for a path that a volume lacks. */
export function noSuchPath(path: BytePath): QuorliteError {
  const remedy = 'Give a path within the volume, without links';
  return new QuorliteError('invalid-request', `there is no "${spell(path.join('/'))}". ${remedy}`);
}

async function listWithCompanions(
  view: VolumeView,
  directory: BytePath,
  name: string,
): Promise<FileListing> {
  const files: ListedFile[] = [];
  for (const suffix of ['', '-journal', '-wal']) {
    const path = [...directory, name + suffix];
    const entry = view.tree.find(path);
    if (entry !== null) files.push(await describeFile(view, path, entry));
  }
  return { files, next: null };
}
