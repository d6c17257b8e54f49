/** Reads who may use the files of a folder that is to be moved in. */

import { createHash } from 'node:crypto';
import fs from 'node:fs';

import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { pinExactly, type PinnedFile } from '../../process/pinned-path.ts';
import { MODE } from '../core/inode.ts';
import { encodeXattrs, NO_XATTRS, xattrBytesOf, type Xattrs } from '../core/xattrs.ts';
import { type FoundXattrs, readXattrs } from '../fuse/disk-xattrs.ts';
import type { Owner } from '../fuse/messages.ts';
import type { FolderLayout } from '../tables/local-folder.ts';
import type { ExtendedFile, FoundFile } from './source-files.ts';

/**
 * The stamps of the batches in which no file has an extended attribute. Reading a batch takes two
 * processes, which a later walk spares. A new attribute changes its file's ctime, and so the stamp.
 */
export type BareBatches = Set<string>;

/** The attributes of a batch are in memory together, and each directory takes a descriptor. */
const BATCH_MAX = { files: 2000, directories: 400 };

/** Enough for the files of the largest volume, twice. */
const BARE_BATCHES_MAX = 5000;

/** Adds their extended attributes to files. @throws {QuorliteError} `configuration` */
export async function* withXattrs(
  files: AsyncIterable<FoundFile>,
  bare: BareBatches = new Set(),
): AsyncGenerator<ExtendedFile> {
  const batch: FoundFile[] = [];
  let directories = 0;
  for await (const found of files) {
    batch.push(found);
    if (found.type === 'directory') directories++;
    if (batch.length < BATCH_MAX.files && directories < BATCH_MAX.directories) continue;
    directories = 0;
    yield* await readBatch(batch.splice(0), bare);
  }
  yield* await readXattrsOf(batch);
}

/** Like `withXattrs`, for a few files. */
export async function readXattrsOf<T extends Pick<FoundFile, 'file' | 'path'>>(
  files: readonly T[],
): Promise<(T & { readonly xattrs: Xattrs })[]> {
  const found = await readPinned(files.map(({ file }) => file));
  return files.map((one, at) => {
    const xattrs = must(found[at], () => `File ${at} was not read`);
    if (typeof xattrs !== 'string') return { xattrs, ...one };
    const isBare = files.length === 1 && one.path === '' && looksUnprepared(fs.statSync(one.file));
    if (xattrs === 'may have an ACL' && isBare) return { ...one, xattrs: NO_XATTRS };
    throw new QuorliteError(
      'configuration',
      `Cannot move ${one.file.toString()} in: it ${xattrs}, and reading that needs ` +
        'getfattr and xargs. Install the packages attr and findutils',
    );
  });
}

/** Returns the layout of a folder's files, or null if the folder is as the node would make it. */
export async function layoutOf(
  files: AsyncIterable<FoundFile>,
  bare?: BareBatches,
): Promise<FolderLayout | null> {
  const hash = createHash('sha256');
  const counts = { xattrs: 0, directories: 0, otherOwners: 0, deniedRights: 0 };
  let rootDigest = '';
  let isPrepared = false;
  for await (const { path, type, attributes, xattrs } of withXattrs(files, bare)) {
    const { mode, uid, gid } = attributes;
    hash.update(`${path}\0${mode} ${uid} ${gid} ${xattrBytesOf(xattrs)}\0`);
    if (xattrs.size > 0) hash.update(encodeXattrs(xattrs));
    if (path === '') rootDigest = hash.copy().digest('hex');
    counts.xattrs += xattrs.size;
    if (type === 'directory') counts.directories++;
    if (!isOwn(attributes)) counts.otherOwners++;
    counts.deniedRights += (~mode & 0o77).toString(2).replaceAll('0', '').length;
    isPrepared ||= path !== '' || xattrs.size > 0 || !looksUnprepared(attributes);
  }
  if (!isPrepared) return null;
  return { ...counts, rootDigest, digest: hash.digest('hex') };
}

async function readBatch(batch: readonly FoundFile[], bare: BareBatches): Promise<ExtendedFile[]> {
  const versions = batch.map(({ attributes }) => `${attributes.ino} ${attributes.ctimeNs}`);
  const stamp = createHash('sha256').update(versions.join()).digest('hex');
  if (bare.has(stamp)) return batch.map((found) => ({ xattrs: NO_XATTRS, ...found }));
  const extended = await readXattrsOf(batch);
  if (bare.size === BARE_BATCHES_MAX) bare.clear();
  if (extended.every(({ xattrs }) => xattrs.size === 0)) bare.add(stamp);
  return extended;
}

/** `getfattr` follows no link at the end of a path, so only the directories are pinned. */
async function readPinned(files: readonly Buffer[]): Promise<FoundXattrs[]> {
  const parents = new Map<string, PinnedFile>();
  try {
    const paths = files.map((file) => {
      const slash = file.lastIndexOf('/');
      const key = file.toString('latin1', 0, slash);
      const parent = parents.get(key) ?? pinExactly(file.subarray(0, slash));
      parents.set(key, parent);
      return Buffer.concat([parent.path, file.subarray(slash)]);
    });
    return await readXattrs(paths);
  } finally {
    for (const parent of parents.values()) parent[Symbol.dispose]();
  }
}

/** Whether a directory has the owner and the mode that the node gives a new one. */
function looksUnprepared(directory: Owner & { readonly mode: number }): boolean {
  return isOwn(directory) && (directory.mode & MODE.permissions) === (0o777 & ~readUmask());
}

function isOwn({ uid, gid }: Owner): boolean {
  return uid === process.geteuid?.() && gid === process.getegid?.();
}

/** `process.umask()` would clear the mask for a moment, also for other threads. */
function readUmask(): number {
  const digits = /^Umask:\s*(\d+)/m.exec(fs.readFileSync('/proc/self/status', 'latin1'))?.[1];
  return Number.parseInt(
    must(digits, () => 'The process has no umask'),
    8,
  );
}
