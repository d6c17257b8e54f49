import fs from 'node:fs';
import path from 'node:path';

import { isSystemError, nullIf } from '../base/system/failures.ts';
import { checkSettingsPaths } from '../base/system/settings-file.ts';
import { isVolumeMount } from './mount-sources.ts';
import { readMountTable } from './mount-table.ts';

/** Whether an absolute path must not be touched. */
export type IsIgnored = (path: string) => boolean;

/** A folder without symbolic links in its path, and its first entries. */
export interface Folder {
  readonly path: string;
  readonly entries: readonly fs.Dirent[];
}

/** A walk ends after this many folders, and reads this many entries of each. */
export const FOLDERS_MAX = 1000;
const ENTRIES_MAX = 10_000;

/** Linux follows this many symbolic links in one path. */
export const LINKS_MAX = 40;

/** Folders that are large and hold no data of an application. */
const SKIPPED = /^\/(?:proc|sys|dev|usr\/(?:lib|share))$|\/(?:node_modules|site-packages|\.git)$/;

/** The folders at which this process serves a volume. A blocking call there would never return. */
const SERVED = new Set<string>();

/** Keeps this process from looking into `folder`, until the result is disposed of. */
export function markServed(folder: string): Disposable {
  SERVED.add(folder);
  // A sink can name its certificates at any time.
  checkSettingsPaths((file) => {
    if (withoutLinks(path.resolve(file), () => false) === null)
      throw new Error(`${file} is in a volume, which a node cannot read. Move it elsewhere`);
  });
  return { [Symbol.dispose]: () => SERVED.delete(folder) };
}

/** Whether `markServed` holds for exactly this path. */
export function isServed(folder: string): boolean {
  return SERVED.has(folder);
}

/**
 * Yields the absolute path `root` if it is a folder, and the folders under it, the nearest first.
 * `given` is the path that leads to each from `root`. Data directories of nodes are left out.
 */
export async function* foldersUnder(
  root: string,
  isIgnored: IsIgnored,
): AsyncGenerator<Folder & { readonly given: string }> {
  const seen = new Set<string>();
  const queue = [root];
  for (const given of queue) {
    const real = withoutLinks(given, isIgnored);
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
 * a loop, or lead through an ignored path, a served folder or a bind mount of one.
 */
export function withoutLinks(file: string, isIgnored: IsIgnored): string | null {
  const names = file.split('/');
  const served = servedPoints();
  let real = '/';
  let links = 0;
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    const next = path.join(real, name);
    if (served.has(next) || isIgnored(next) || links > LINKS_MAX) return null;
    if (isLink(next)) {
      const target = fs.readlinkSync(next);
      links++;
      names.unshift(...target.split('/'));
      if (path.isAbsolute(target)) real = '/';
    } else real = next;
  }
  return real;
}

/** Whether `file` is a symbolic link. A path that cannot be reached is none. */
export function isLink(file: string): boolean {
  try {
    return fs.lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  } catch {
    return false;
  }
}

/** Returns the served folders, and the other places at which their volumes are mounted now. */
function servedPoints(): ReadonlySet<string> {
  if (SERVED.size === 0) return SERVED;
  const volumes = readMountTable('self').filter(isVolumeMount);
  const own = volumes.filter(({ point }) => SERVED.has(point));
  const devices = new Set(own.map(({ device }) => device));
  const binds = volumes.filter(({ device }) => devices.has(device));
  return SERVED.union(new Set(binds.map(({ point }) => point)));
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
