import fs from 'node:fs';
import { posix } from 'node:path';

import { makeDurableDirectory, syncPath } from '../../base/disk/durable.ts';
import { type FileAccess, modeWithoutAcls } from '../core/acl.ts';
import { MODE } from '../core/inode.ts';
import type { ExcludedFiles } from '../core/ports.ts';
import type { Attributes, InodeNumber } from '../core/protocol.ts';
import type { MountedVolume } from './channel.ts';
import { applyAttributes, attributesAt, pathUnder } from './disk-files.ts';
import { ExcludedXattrs } from './excluded-xattrs.ts';
import { hasRoomFor, refuseWithoutRoom, waitForRoom } from './full-disk.ts';
import { matcherOf } from './path-patterns.ts';
import type { ScratchFiles } from './scratch-files.ts';

/** PATH_MAX of Linux. */
const PATH_BYTES_MAX = 4096;

/**
 * Keeps the excluded files of a volume under their own names, in a directory of the node. Sockets
 * and pipes are left out, because they mean nothing in a later tenure. So are paths that are too
 * long for the disk.
 */
export class ExcludedDirectory implements ExcludedFiles {
  readonly matches: ExcludedFiles['matches'];
  readonly #root: string;
  readonly #scratch: ScratchFiles;
  readonly #xattrs: ExcludedXattrs;
  /** The directories that have not changed since their last sync. The root is ".". */
  readonly #synced = new Set<string>();
  /** The files that a full disk has denied a link in the scratch directory, by their paths. */
  readonly #withoutLink = new Map<string, InodeNumber>();
  /** The last path that was found to be a directory, with no link on the way. */
  #plainDirectory = '.';

  constructor({ local, excluded }: MountedVolume, scratch: ScratchFiles) {
    this.matches = matcherOf(excluded);
    this.#root = local;
    this.#scratch = scratch;
    this.#xattrs = new ExcludedXattrs(local);
  }

  list(directory: string): ReadonlyMap<string, Attributes & FileAccess> {
    if (this.#find(directory)?.isDirectory() !== true) return new Map();
    const names = fs
      .readdirSync(this.#at(directory), 'latin1')
      .filter((name) => this.#fits(`${directory}/${name}`));
    return new Map(names.map((name) => [name, this.#read(posix.join(directory, name))]));
  }

  adopt(path: string, ino: InodeNumber): void {
    const link = (): void => fs.linkSync(this.#at(path), this.#scratch.keepOnDisk(ino));
    if (!hasRoomFor(link)) this.#useWithoutLink(path, ino);
  }

  create(path: string, attributes: Attributes & FileAccess): void {
    refuseWithoutRoom(() => this.#make(path, attributes));
    this.update(path, attributes);
  }

  mirror(path: string, attributes: Attributes & FileAccess): void {
    const exists = this.#find(path)?.isDirectory() === true;
    if (exists || hasRoomFor(() => this.#make(path, attributes))) this.update(path, attributes);
  }

  update(path: string, attributes: Attributes & FileAccess): void {
    const isLink = attributes.target !== null;
    if (this.#find(path)?.isSymbolicLink() !== isLink) return;
    this.#synced.delete(path);
    waitForRoom(() => {
      applyAttributes(this.#at(path), { ...attributes, mode: modeWithoutAcls(attributes) });
      this.#xattrs.set(path, attributes);
    });
  }

  move(from: string, to: string): void {
    if (!this.#fits(to)) return this.remove(from);
    const found = this.#find(from);
    if (found === undefined) return this.remove(to);
    // One file replaces another in a single step, so that a crash leaves one of them.
    if (found.isDirectory() || this.#find(to)?.isDirectory() === true) this.remove(to);
    // The core has removed the old holder of the name already, so the call cannot be refused.
    waitForRoom(() => this.#prepareParent(to));
    this.#beforeLeaving(from, found);
    for (const [, ino] of this.#takeWithoutLink(to, found)) this.#scratch.keepOpen(ino);
    waitForRoom(() => fs.renameSync(this.#at(from), this.#at(to)));
    for (const [path, ino] of this.#takeWithoutLink(from, found))
      this.#useWithoutLink(to + path.slice(from.length), ino);
    waitForRoom(() => this.#xattrs.remove(to));
    waitForRoom(() => this.#xattrs.move(from, to));
  }

  remove(path: string): void {
    const found = this.#find(path);
    if (found === undefined) return;
    waitForRoom(() => this.#xattrs.remove(path));
    this.#beforeLeaving(path, found);
    for (const [, ino] of this.#takeWithoutLink(path, found)) this.#scratch.keepOpen(ino);
    if (found.isDirectory()) fs.rmSync(this.#at(path), { recursive: true });
    else fs.unlinkSync(this.#at(path));
  }

  syncFile(path: string, ino: InodeNumber): void {
    this.#scratch.sync(ino);
    this.syncDirectory(posix.dirname(path));
  }

  /** It syncs the parents too, because the application cannot know which of them are new here. */
  syncDirectory(path: string): void {
    if (this.#find(path)?.isDirectory() !== true) return;
    waitForRoom(() => this.#xattrs.sync());
    for (let directory = posix.normalize(path); ; directory = posix.dirname(directory)) {
      if (!this.#synced.has(directory)) syncPath(this.#at(directory));
      this.#synced.add(directory);
      if (directory === '.') return;
    }
  }

  #make(path: string, { ino, mode, target }: Attributes): void {
    if (!this.#fits(path)) return;
    this.remove(path);
    this.#prepareParent(path);
    if (target !== null) fs.symlinkSync(Buffer.from(target, 'latin1'), this.#at(path));
    else if ((mode & MODE.type) === MODE.directory) fs.mkdirSync(this.#at(path));
    else if ((mode & MODE.type) === MODE.file) {
      const file = this.#scratch.keepOnDisk(ino);
      this.#scratch.resize(ino, 0);
      fs.linkSync(file, this.#at(path));
    }
  }

  #useWithoutLink(path: string, ino: InodeNumber): void {
    this.#withoutLink.set(path, ino);
    this.#scratch.useAt(ino, this.#at(path));
  }

  /** Forgets and returns the files without a link that are at `top`, or below a directory there. */
  #takeWithoutLink(top: string, found: fs.Stats): [path: string, ino: InodeNumber][] {
    const below = (path: string): boolean => path.startsWith(`${top}/`);
    const paths = found.isDirectory() ? [...this.#withoutLink.keys()].filter(below) : [top];
    return paths.flatMap((path): [string, InodeNumber][] => {
      const ino = this.#withoutLink.get(path);
      this.#withoutLink.delete(path);
      return ino === undefined ? [] : [[path, ino]];
    });
  }

  /** Makes the directory in which `path` is about to appear. */
  #prepareParent(path: string): void {
    const parent = posix.dirname(path);
    this.#synced.delete(parent);
    if (this.#find(parent)?.isDirectory() === true) return;
    for (let above = parent; above !== '.'; above = posix.dirname(above))
      if (this.#find(above)?.isDirectory() === false) this.remove(above);
    makeDurableDirectory(this.#root);
    fs.mkdirSync(this.#at(parent), { recursive: true });
    this.#synced.clear();
  }

  #beforeLeaving(path: string, found: fs.Stats): void {
    if (found.isDirectory()) this.#plainDirectory = '.';
    if (found.isDirectory()) this.#synced.clear();
    else this.#synced.delete(posix.dirname(path));
  }

  #read(path: string): Attributes & FileAccess {
    const attributes = attributesAt(this.#at(path));
    return { ...attributes, ...this.#xattrs.get(path, attributes.mode) };
  }

  /**
   * Finds nothing behind a link, which the application may have left where the volume now has a
   * directory. Only this object changes the files, so the result holds until its next change.
   */
  #find(path: string): fs.Stats | undefined {
    if (!this.#fits(path)) return undefined;
    const parent = posix.dirname(path);
    if (parent !== '.' && parent !== this.#plainDirectory) {
      if (this.#find(parent)?.isDirectory() !== true) return undefined;
      this.#plainDirectory = parent;
    }
    return fs.lstatSync(this.#at(path), { throwIfNoEntry: false });
  }

  #fits(path: string): boolean {
    return this.#at(path).length < PATH_BYTES_MAX;
  }

  #at(path: string): Buffer {
    return pathUnder(this.#root, path);
  }
}
