/**
 * Guards the bare folder of a volume, for `quorlite run` and for attaching: where the folder may
 * be, what it may contain, and that no program writes to it while the volume is not mounted.
 */

import fs from 'node:fs';
import path from 'node:path';

import { syncPathSoon } from '../../base/disk/durable.ts';
import { isOutOfRoom } from '../../base/disk/out-of-room.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { OwnFile } from '../../base/pure/own-file.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { markServed, withoutLinks } from '../../process/folders.ts';
import { makePinnedDirectory, pinExactly, pinPath } from '../../process/pinned-path.ts';
import { FolderCover } from './folder-cover.ts';
import { isMounted, removeDeadMounts } from './mounts.ts';
import { ATTACHED_NOTE_TEXT, isOwnName, NOTE, ownNames, readNote } from './note.ts';

/** Where a volume is mounted. */
export interface FolderPlace {
  readonly path: string;
  /** Its absolute path as it was given, which may lead through symbolic links. */
  readonly given: string;
}

/** The paths of a node. It serves its volumes, so it would wait for itself on a file in one. */
export interface NodePaths {
  /** The data directory, without symbolic links. */
  readonly data: string;
  readonly own: readonly OwnFile[];
}

/**
 * What a folder is for.
 *
 * - `run`: its files move into the volume. The cover goes with the guard, so that a stopped node
 *   leaves no mount.
 * - `attached`: it must be empty. The cover stays until `uncoverFolder`, also without a node.
 * - `temporary`: it must be empty, and goes with the guard. An engine would start a container even
 *   on a covered folder.
 */
export type FolderKind = 'run' | 'attached' | 'temporary';

/** How a folder is guarded. */
export interface GuardOptions {
  readonly kind: FolderKind;
  readonly mayCover: boolean;
  readonly logger: Logger;
}

/** The guard of one folder. At its disposal, the volume must not be mounted there. */
export interface FolderGuard extends AsyncDisposable {
  readonly cover: FolderCover;
}

const HAS_FILES =
  'has files, which the volume would hide. Move them away, or choose an empty folder. ' +
  'To make a volume of them, use quorlite volume create --from';

/** Returns what is wrong with a folder's place, as a sentence without its subject, or null. */
export function problemOfPlace(
  folder: FolderPlace,
  kind: FolderKind,
  { data, own }: NodePaths,
): string | null {
  const isInside = (file: string): boolean => relativeIn(folder, file) !== null;
  // Only a node that is starting follows links. A running one must not wait for an archive's drive.
  const hidden = own.find(({ path: file, use }) =>
    kind === 'run'
      ? use !== 'before-mounts' && withoutLinks(path.resolve(file), isInside) === null
      : use === 'trusted' && isInside(file),
  );
  if (hidden !== undefined)
    return `contains ${hidden.what}. Move that elsewhere, or choose another folder`;
  if (`${folder.path}/`.startsWith(path.join(data, '/')))
    return 'is in the data directory. Choose another folder, or give the node another --data';
  return null;
}

/**
 * Makes a folder, without dead mounts. Resolves with a problem as `problemOfPlace` does.
 *
 * @throws {QuorliteError} `configuration` if a mount there cannot be removed
 */
export async function prepareFolder(folder: string, kind: FolderKind): Promise<string | null> {
  // Only `run` must see what lies beneath an earlier cover.
  if (kind === 'run' || isMounted(folder)) await removeDeadMounts(folder);
  try {
    if (kind !== 'run') return await makeWithNote(folder, kind);
    using made = makePinnedDirectory(folder);
    if (!fs.statSync(made.path).isDirectory()) throw new Error('it is not a directory');
    for (const directory of made.unsynced) await syncPathSoon(directory);
    // A folder whose files have moved in is covered.
    if (readNote(folder) === null) fs.accessSync(folder, fs.constants.R_OK | fs.constants.W_OK);
    return null;
  } catch (error) {
    return `must be a folder that the node can write (${messageOf(error)})`;
  }
}

/** Covers a prepared folder if it has its note, and keeps the node from looking into it. */
export async function guardFolder(folder: string, options: GuardOptions): Promise<FolderGuard> {
  const { kind } = options;
  const cover = new FolderCover(folder, options);
  await cover.apply();
  if (kind !== 'run') await cover.leave();
  const served = markServed(folder);
  return {
    cover,
    async [Symbol.asyncDispose](): Promise<void> {
      served[Symbol.dispose]();
      problemsOf(options.logger).replace(cover, []);
      if (kind === 'run') await cover.close();
      if (kind === 'temporary') await deleteFolder(folder);
    },
  };
}

/** Removes the dead mounts, the cover and the note of a folder. A note of `run` stays. */
export async function uncoverFolder(folder: string): Promise<void> {
  await removeDeadMounts(folder);
  if (!fs.existsSync(`${folder}/${NOTE}`) || readNote(folder) !== null) return;
  if (isOwnName(folder, NOTE)) return;
  using pinned = pinPath(folder);
  fs.chmodSync(pinned.path, fs.statSync(pinned.path).mode | fs.constants.S_IWUSR);
  fs.unlinkSync(`${pinned.path}/${NOTE}`);
}

/** Uncovers and deletes a folder. Rejects if it has files. */
export async function deleteFolder(folder: string): Promise<void> {
  await uncoverFolder(folder);
  if (fs.existsSync(folder)) fs.rmdirSync(folder);
}

/** Returns the path of an absolute `file` in a volume, or null if it is outside. */
export function relativeIn({ path: real, given }: FolderPlace, file: string): string | null {
  const root = [real, given].find((one) => `${file}/`.startsWith(path.join(one, '/')));
  return root === undefined ? null : path.relative(root, file);
}

/** A busy disk must not hold up a running node, so no sync blocks. */
async function makeWithNote(folder: string, kind: FolderKind): Promise<string | null> {
  using made = makePinnedDirectory(folder);
  const note = `${made.path}/${NOTE}`;
  if ((await ownNames(made.real)).length > 0) return HAS_FILES;
  if (fs.existsSync(note)) return null;
  await fs.promises.writeFile(note, ATTACHED_NOTE_TEXT, { flag: 'wx' }).catch((error: unknown) => {
    // An empty note counts too.
    if (!isOutOfRoom(error) || !fs.existsSync(note)) throw error;
  });
  if (kind === 'temporary') return null;
  using written = pinExactly(`${made.real}/${NOTE}`);
  await syncPathSoon(written.path);
  for (const directory of new Set([made.path, `${made.path}/..`, ...made.unsynced]))
    await syncPathSoon(directory);
  return null;
}
