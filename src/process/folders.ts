/**
 * Looks at paths that a user or an application has chosen.
 *
 * A node's main thread makes no blocking call at or below a *served point*, because the answer may
 * need that thread. `ServedPoints` alone says where those are. Ask it before such a path is used,
 * through the functions of this file, `pinned-path.ts` or `settings-file.ts`.
 */

import fs from 'node:fs';
import path from 'node:path';

import { QuorliteError } from '../base/pure/errors.ts';
import { isSystemError, nullIf } from '../base/system/failures.ts';
import { setSettingsCheck } from '../base/system/settings-file.ts';
import { nodePartOf } from './mark.ts';
import { isSourceOf } from './mount-sources.ts';
import { readMountTable } from './mount-table.ts';

/** Whether an absolute path must not be touched. */
export type IsIgnored = (path: string) => boolean;

/** A folder without symbolic links in its path, and its first entries. */
export interface Folder {
  readonly path: string;
  readonly entries: readonly fs.Dirent[];
}

/** Where the resolution of a path has ended. */
type Resolution =
  | { readonly kind: 'resolved'; readonly real: string }
  | { readonly kind: 'served' | 'ignored' | 'loop' };

/** A walk ends after this many folders, and reads this many entries of each. */
export const FOLDERS_MAX = 1000;
const ENTRIES_MAX = 10_000;

/** Linux follows this many symbolic links in one path. */
export const LINKS_MAX = 40;

/** Folders that are large and hold no data of an application. */
const SKIPPED = /^\/(?:proc|sys|dev|usr\/(?:lib|share))$|\/(?:node_modules|site-packages|\.git)$/;

/** The folders that are reserved for the volumes of this process, whether mounted or not. */
const VOLUME_FOLDERS = new Set<string>();

/** How the marks of this process's mounts begin. */
const MARK_PREFIXES = new Set<string>();

/**
 * The folders of this process's volumes, and each other folder or file at which a part of one is
 * mounted. It reads the table of mounts at most once, so make a new one for each operation.
 */
export class ServedPoints {
  #mounts: ReadonlySet<string> | null = null;

  /** Whether exactly this path is a served point. It must have no symbolic links. */
  has(point: string): boolean {
    return VOLUME_FOLDERS.has(point) || this.hasMount(point);
  }

  /** Like `has`, without the folders at which nothing is mounted. */
  hasMount(point: string): boolean {
    this.#mounts ??= readOwnMounts();
    return this.#mounts.has(point);
  }

  /** Whether a path is at or below a served point, or has a link that leads through one. */
  covers(file: string): boolean {
    if (VOLUME_FOLDERS.size + MARK_PREFIXES.size === 0) return false;
    return resolveLinks(path.resolve(file), () => false, this).kind === 'served';
  }
}

/** Keeps this process from looking into `folder`, until the result is disposed of. */
export function markServed(folder: string): Disposable {
  return addServed(VOLUME_FOLDERS, folder);
}

/** Like `markServed`, for all mounts of the node that has made `mark`, wherever they are bound. */
export function markServedMounts(mark: string): Disposable {
  return addServed(MARK_PREFIXES, nodePartOf(mark));
}

/** Whether `markServed` holds for exactly this path. Other paths can be served points too. */
export function isVolumeFolder(folder: string): boolean {
  return VOLUME_FOLDERS.has(folder);
}

/** @throws {QuorliteError} `invalid-request` if a served point covers `file` */
export function checkNotServed(file: string): void {
  if (new ServedPoints().covers(file)) throw new QuorliteError('invalid-request', inVolume(file));
}

/**
 * Yields the absolute path `root` if it is a folder, and the folders under it, the nearest first.
 * `given` is the path that leads to each from `root`. Data directories of nodes are left out.
 */
export async function* foldersUnder(
  root: string,
  isIgnored: IsIgnored,
  served: ServedPoints,
): AsyncGenerator<Folder & { readonly given: string }> {
  const seen = new Set<string>();
  const queue = [root];
  for (const given of queue) {
    const real = withoutLinks(given, isIgnored, served);
    if (real === null || seen.has(real) || SKIPPED.test(real)) continue;
    seen.add(real);
    const entries = await entriesOf(real).catch(nullIf(isSystemError));
    if (entries === null || isDataDirectory(entries)) continue;
    yield { path: real, given, entries };
    for (const entry of entries) {
      const mayBeFolder = entry.isDirectory() || entry.isSymbolicLink();
      if (mayBeFolder && queue.length < FOLDERS_MAX) queue.push(path.join(given, entry.name));
    }
  }
}

/**
 * Resolves the symbolic links in an absolute path, which need not exist. Returns null if they form
 * a loop, or lead through an ignored path or a served point.
 */
export function withoutLinks(
  file: string,
  isIgnored: IsIgnored,
  served: ServedPoints = new ServedPoints(),
): string | null {
  const resolution = resolveLinks(file, isIgnored, served);
  return resolution.kind === 'resolved' ? resolution.real : null;
}

/** Whether `file` is a symbolic link. A path that cannot be reached is none. */
export function isLink(file: string): boolean {
  try {
    return fs.lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  } catch {
    return false;
  }
}

function resolveLinks(file: string, isIgnored: IsIgnored, served: ServedPoints): Resolution {
  const names = file.split('/');
  let real = '/';
  let links = 0;
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    const next = path.join(real, name);
    if (served.has(next)) return { kind: 'served' };
    if (isIgnored(next)) return { kind: 'ignored' };
    if (links > LINKS_MAX) return { kind: 'loop' };
    if (isLink(next)) {
      const target = fs.readlinkSync(next);
      links++;
      names.unshift(...target.split('/'));
      if (path.isAbsolute(target)) real = '/';
    } else real = next;
  }
  return { kind: 'resolved', real };
}

function addServed(known: Set<string>, value: string): Disposable {
  known.add(value);
  // A sink can name its certificates at any time, and any link can change.
  setSettingsCheck((files) => {
    const served = new ServedPoints();
    const covered = files.find((file) => served.covers(file));
    if (covered !== undefined) throw new Error(inVolume(covered));
  });
  return { [Symbol.dispose]: () => known.delete(value) };
}

function readOwnMounts(): ReadonlySet<string> {
  if (MARK_PREFIXES.size === 0) return new Set();
  const own = readMountTable('self').filter((mount) =>
    MARK_PREFIXES.values().some((prefix) => isSourceOf(mount, prefix)),
  );
  return new Set(own.map(({ point }) => point));
}

function inVolume(file: string): string {
  return `${file} is in a volume, which a node cannot read. Move it elsewhere`;
}

async function entriesOf(folder: string): Promise<readonly fs.Dirent[]> {
  const entries: fs.Dirent[] = [];
  for await (const entry of await fs.promises.opendir(folder, { bufferSize: 256 }))
    if (entries.push(entry) === ENTRIES_MAX) break;
  return entries;
}

function isDataDirectory(entries: readonly fs.Dirent[]): boolean {
  return ['quorlite.json', 'journal'].every((one) => entries.some(({ name }) => name === one));
}
