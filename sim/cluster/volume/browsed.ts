/** Reads a volume as the console does, for a comparison with the model. */

import { isDeepStrictEqual } from 'node:util';

import { assert } from '../../../src/base/pure/assert.ts';
import type { FileChange, ListedFile } from '../../../src/volume/browse/answers.ts';
import type { BrowseRequest, VolumeBrowser } from '../../../src/volume/browse/browser.ts';
import { unspell } from '../../../src/volume/browse/spelling.ts';
import { MODE } from '../../../src/volume/core/inode.ts';
import { HEADER_BYTES } from '../../../src/volume/core/sqlite-format.ts';
import { Content, type Folder, inodeAt, type ModelInode } from '../../volume/folder.ts';

/** Pages are short, so that many end within a directory. */
const LIMIT = 3;

const TYPES = {
  directory: MODE.directory,
  file: MODE.file,
  sqlite: MODE.file,
  link: MODE.symlink,
  other: 0,
};

/** Leaves out what a listing does not show: extended attributes, and which names share an inode. */
export function asListed(folder: Folder): Folder {
  return folderOf([...folder.names.keys()].map((path) => [path, inodeAt(folder, path)]));
}

/** Lists all directories, and downloads all files. */
export async function browsedFolder(
  browser: VolumeBrowser,
  request: BrowseRequest,
): Promise<Folder> {
  const found: [string, ModelInode][] = [];
  const pages = [{ path: '', after: '' }];
  for (const page of pages) {
    const { files, next } = await browser.list({ ...request, ...page, limit: LIMIT }, '');
    if (next !== null) pages.push({ ...page, after: next });
    for (const file of files) {
      if (file.kind === 'directory') pages.push({ path: file.path, after: '' });
      found.push([unspell(file.path), await download(browser, request, file)]);
    }
  }
  return folderOf(found);
}

/** Returns all pages of a diff. */
export async function allChanges(
  browser: VolumeBrowser,
  request: BrowseRequest & { readonly at: string },
): Promise<FileChange[]> {
  const all: FileChange[] = [];
  for (let after: string | null = ''; after !== null;) {
    const page = await browser.diff({ ...request, after, limit: LIMIT });
    all.push(...page.changes);
    after = page.next;
  }
  return all;
}

/**
 * Returns a violation, or null: each path that differs must be listed once, with its kind. A file
 * that was written may be listed although it has its earlier content.
 */
export function judgeChanges(
  changes: readonly FileChange[],
  before: Folder,
  now: Folder,
): string | null {
  const listed = Map.groupBy(changes, ({ path }) => unspell(path));
  for (const path of new Set([...before.names.keys(), ...now.names.keys(), ...listed.keys()])) {
    const said = (listed.get(path) ?? []).map(({ change }) => change).join();
    const allowed = allowedFor(path, before, now);
    if (!allowed.includes(said))
      return `${path} is listed as "${said}", and not as "${allowed[0]}"`;
  }
  return null;
}

function allowedFor(path: string, before: Folder, now: Folder): readonly string[] {
  if (!before.names.has(path)) return [now.names.has(path) ? 'added' : ''];
  if (!now.names.has(path)) return ['deleted'];
  const stateIn = (folder: Folder): object => {
    const { content, ...attributes } = inodeAt(folder, path);
    // The counters in SQLite's header are stored a little after their commit.
    return { ...attributes, bytes: content.read(path.endsWith('.db') ? HEADER_BYTES : 0) };
  };
  return isDeepStrictEqual(stateIn(before), stateIn(now)) ? ['', 'modified'] : ['modified'];
}

async function download(
  browser: VolumeBrowser,
  request: BrowseRequest,
  file: ListedFile,
): Promise<ModelInode> {
  const { path, kind, mode, uid, target, bytes } = file;
  let content = new Content();
  if (TYPES[kind] === MODE.file)
    await browser.withFile({ ...request, path }, async ({ pieces }) => {
      for await (const piece of pieces) content = content.written(content.size, piece);
    });
  assert(
    bytes === null || bytes === content.size,
    () => `${path} is listed with ${bytes} bytes, and has ${content.size}`,
  );
  return { mode: TYPES[kind] | mode, uid, target: target && unspell(target), content, xattrs: {} };
}

function folderOf(files: readonly (readonly [string, ModelInode])[]): Folder {
  return {
    names: new Map(files.map(([path], at) => [path, at])),
    inodes: files.map(([, inode]) => ({ ...inode, xattrs: {} })),
    handles: new Map(),
  };
}
