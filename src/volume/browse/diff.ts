/** Compares an earlier moment of a volume with the present, path by path. */

import { equalBytes } from '../../base/pure/bytes.ts';
import type { DatabaseToken } from '../core/protocol.ts';
import { pagesOf } from '../past/snapshot-bytes.ts';
import type { FileChange, FileChanges } from './answers.ts';
import { isDirectory, type MetadataTree, type TreeEntry } from './metadata-tree.ts';
import { type BytePath, spell } from './spelling.ts';
import { describeFile, type FilePage, isLack, noSuchPath, type VolumeView } from './view.ts';

/** Something of the earlier moment, and its counterpart. */
interface Sides<T> {
  readonly before: T;
  readonly now: T;
}

/** What a path is on both sides. `path` is relative to that of the page. */
interface PathPair extends Sides<TreeEntry | null> {
  readonly path: BytePath;
}

/** A request ends after this many paths, because it holds a snapshot and others wait for it. */
const COMPARED_MAX = 20_000;

/** Returns a page of changes. A directory comes before its contents. */
export async function diffFiles(views: Sides<VolumeView>, page: FilePage): Promise<FileChanges> {
  const { path, after, limit, pace } = page;
  const top = { path: [], before: views.before.tree.find(path), now: views.now.tree.find(path) };
  if (top.before === null && top.now === null) throw noSuchPath(path);
  const changes: FileChange[] = [];
  let compared = 0;
  let last = after;
  for (const pair of walk(views, top, after)) {
    const change = await changeOf(views, pair, page);
    if (++compared > COMPARED_MAX || (change !== null && changes.length === limit))
      return { changes, next: spell(last.join('/')) };
    if (change !== null)
      changes.push(await describe(views, { ...pair, path: [...path, ...pair.path] }, change));
    // No name precedes a zero byte, so that stands for the top itself.
    last = pair === top ? ['\0'] : pair.path;
    if (pace.isDue) await pace.pause();
  }
  return { changes, next: null };
}

/** Yields the paths that follow `after`. It does not recurse, since a tree can have any depth. */
function* walk(views: Sides<VolumeView>, top: PathPair, after: BytePath): Generator<PathPair> {
  const open: Iterator<PathPair, undefined>[] = [[top].values()];
  for (let level = open.at(-1); level !== undefined; level = open.at(-1)) {
    const pair = level.next().value;
    if (pair === undefined) {
      open.pop();
      continue;
    }
    const wasSeen = after.length > 0 && pair.path.every((name, at) => name === after[at]);
    if (!wasSeen) yield pair;
    const [first = ''] = wasSeen ? after.slice(pair.path.length) : [];
    if (isDirectory(pair.before) || isDirectory(pair.now)) open.push(pairsIn(views, pair, first));
  }
}

/** Merges the entries that a directory has on both sides, from the name `first` on. */
function* pairsIn(
  views: Sides<VolumeView>,
  directory: PathPair,
  first: string,
): Generator<PathPair, undefined> {
  const childrenOf = (
    tree: MetadataTree,
    entry: TreeEntry | null,
  ): IteratorObject<TreeEntry, undefined> =>
    entry === null ? [].values() : tree.children(entry, first);
  const pathOf = ({ name }: TreeEntry): BytePath => [...directory.path, name];
  const present = childrenOf(views.now.tree, directory.now);
  let now = present.next().value;
  for (const before of childrenOf(views.before.tree, directory.before)) {
    for (; now !== undefined && now.name < before.name; now = present.next().value)
      yield { path: pathOf(now), before: null, now };
    const match = now?.name === before.name ? now : null;
    yield { path: pathOf(before), before, now: match };
    if (match !== null) now = present.next().value;
  }
  for (; now !== undefined; now = present.next().value)
    yield { path: pathOf(now), before: null, now };
}

async function changeOf(
  views: Sides<VolumeView>,
  { before, now }: PathPair,
  page: FilePage,
): Promise<FileChange['change'] | null> {
  if (before === null) return 'added';
  if (now === null) return 'deleted';
  try {
    return (await isSame(views, { before, now }, page)) ? null : 'modified';
  } catch (error) {
    if (!isLack(error)) throw error;
    return 'unknown';
  }
}

async function isSame(
  views: Sides<VolumeView>,
  { before, now }: Sides<TreeEntry>,
  page: FilePage,
): Promise<boolean> {
  const { pace } = page;
  const differs = (...keys: (keyof TreeEntry)[]): boolean =>
    keys.some((key) => before[key] !== now[key]);
  if (differs('mode', 'uid', 'gid', 'token', 'target')) return false;
  // The times of a directory only repeat the changes in it.
  if (isDirectory(now)) return true;
  if (now.token !== null) return await isSameDatabase(views, now.token, page);
  if (differs('ino', 'size', 'mtimeMs', 'ctimeMs')) return false;
  // The moment may lie between two writes of one millisecond, which leave the same times.
  if (before.ctimeMs < (await views.before.tree.lastChangeMs(pace))) return true;
  return (
    (await views.before.tree.digest(before, pace)) === (await views.now.tree.digest(now, pace))
  );
}

async function isSameDatabase(
  views: Sides<VolumeView>,
  token: DatabaseToken,
  { pace }: FilePage,
): Promise<boolean> {
  const before = await views.before.stat(token);
  const now = await views.now.stat(token);
  if (before.group === now.group && before.index !== null && now.index !== null)
    return now.index <= before.index;
  if (before.pageCount !== now.pageCount) return false;
  // A restore or a load may have replaced the database with the same pages.
  using earlier = await views.before.open(token);
  using present = await views.now.open(token);
  const others = pagesOf(present);
  for (const piece of pagesOf(earlier)) {
    const other = others.next().value;
    if (other === undefined || !equalBytes(piece, other)) return false;
    if (pace.isDue) await pace.pause();
  }
  return true;
}

async function describe(
  views: Sides<VolumeView>,
  { path, before, now }: PathPair,
  change: FileChange['change'],
): Promise<FileChange> {
  return {
    path: spell(path.join('/')),
    change,
    before: before && (await describeFile(views.before, path, before)),
    now: now && (await describeFile(views.now, path, now)),
  };
}
