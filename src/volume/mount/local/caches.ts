/**
 * Empties the caches of a volume on this machine's disk. One rename takes a whole directory out of
 * sight, so a failover does not wait for the deletion. No step follows a symbolic link.
 */

import fs from 'node:fs';
import path from 'node:path';

import { makeDurableDirectory, syncPathSoon } from '../../../base/disk/durable.ts';
import { isOutOfRoom } from '../../../base/disk/out-of-room.ts';
import { deleteGently, entryOf } from '../../folders/delete-gently.ts';
import type { MountedVolume } from '../../fuse/channel.ts';
import { applyAttributes, pathUnder } from '../../fuse/disk-files.ts';
import { ExcludedXattrs } from '../../fuse/excluded-xattrs.ts';
import { decidingPathOf } from '../exclusions.ts';
import { filesUnder, type FoundFile } from '../source-files.ts';
import { CachePatterns } from './patterns.ts';

const { S_IRWXU } = fs.constants;

/**
 * Discards the files that `caches` name, durably, and returns whether there was anything. The top
 * directory of a cache stays. The volume must not be in use. After a crash, call it again.
 */
export async function emptyCaches(
  volume: MountedVolume,
  caches: readonly string[],
): Promise<boolean> {
  const { local, excluded } = volume;
  if (caches.length === 0 || !fs.existsSync(local)) return false;
  const patterns = new CachePatterns(excluded, caches);
  try {
    return await moveToHeap(volume, patterns);
  } catch (error) {
    if (!isOutOfRoom(error)) throw error;
    return await deleteInPlace(local, patterns);
  }
}

/** Returns the directories that `emptyCaches` has filled, and that are not deleted yet. */
export function heapsOf(volume: MountedVolume): string[] {
  const discarded = discardedOf(volume);
  const names = fs.existsSync(discarded) ? fs.readdirSync(discarded) : [];
  return names.map((name) => path.join(discarded, name));
}

async function moveToHeap(volume: MountedVolume, patterns: CachePatterns): Promise<boolean> {
  const { local } = volume;
  const { found, searched } = await findCaches(local, patterns);
  makeDurableDirectory(discardedOf(volume), S_IRWXU);
  const heap = fs.mkdtempSync(`${discardedOf(volume)}/`);
  using xattrs = new ExcludedXattrs(local);
  // A journal goes before its database, without which it would not be recognized.
  for (const [index, one] of found.toReversed().entries()) {
    const parent = path.dirname(one.path);
    using _parent = opened(pathUnder(local, parent));
    const access = xattrs.get(one.path, one.attributes.mode);
    if (one.type === 'directory') fs.chmodSync(one.file, one.attributes.mode | S_IRWXU);
    await fs.promises.rename(one.file, `${heap}/${index}`);
    xattrs.remove(one.path);
    if (one.type !== 'directory' || patterns.isCache(`${parent}/`)) continue;
    remake(one, `${heap}/new`);
    await syncPathSoon(one.file);
    xattrs.set(one.path, access);
  }
  xattrs.sync();
  // An interrupted call may have left renames without a sync in any of them.
  for (const directory of searched) await syncPathSoon(directory);
  return found.length > 0;
}

/** For a disk without room for a heap. The mount waits for the deletion. */
async function deleteInPlace(local: string, patterns: CachePatterns): Promise<boolean> {
  const { found, searched } = await findCaches(local, patterns);
  const { signal } = new AbortController();
  using xattrs = new ExcludedXattrs(local);
  for (const one of found.toReversed()) {
    const parent = path.dirname(one.path);
    using _parent = opened(pathUnder(local, parent));
    if (one.type !== 'directory' || patterns.isCache(`${parent}/`)) {
      await deleteGently(one.file, signal);
      xattrs.remove(one.path);
      continue;
    }
    using _top = opened(one.file);
    for (const name of await fs.promises.readdir(one.file, 'latin1')) {
      await deleteGently(entryOf(one.file, name), signal);
      xattrs.remove(`${one.path}/${name}`);
    }
    await syncPathSoon(one.file);
  }
  xattrs.sync();
  for (const directory of searched) await syncPathSoon(directory);
  return found.length > 0;
}

function discardedOf({ local }: MountedVolume): string {
  return path.join(path.dirname(local), 'discarded');
}

/** It enters only the directories that can have both caches and other files. */
async function findCaches(
  local: string,
  patterns: CachePatterns,
): Promise<{ readonly found: readonly FoundFile[]; readonly searched: readonly Buffer[] }> {
  const found: FoundFile[] = [];
  const searched: Buffer[] = [];
  const takeWhole = (one: FoundFile): boolean => {
    if (one.type !== 'directory') return false;
    const share = patterns.shareOf(one.path);
    if (share === 'all') found.push(one);
    return share !== 'some';
  };
  for await (const one of filesUnder(local, takeWhole))
    if (one.type === 'directory') searched.push(one.file);
    else if (patterns.isCache(decidingPathOf(local, one))) found.push(one);
  return { found, searched };
}

/** Lets a node without root change a read-only directory for a while. */
function opened(directory: Buffer): Disposable | null {
  const { mode } = fs.lstatSync(directory);
  if ((mode & S_IRWXU) === S_IRWXU) return null;
  fs.chmodSync(directory, mode | S_IRWXU);
  return { [Symbol.dispose]: () => fs.chmodSync(directory, mode) };
}

/** The directory is prepared elsewhere, so that a crash cannot leave it with the wrong owner. */
function remake({ file, attributes }: FoundFile, draft: string): void {
  fs.mkdirSync(draft);
  applyAttributes(Buffer.from(draft), { ...attributes, mode: attributes.mode | S_IRWXU });
  fs.renameSync(draft, file);
  fs.chmodSync(file, attributes.mode);
}
