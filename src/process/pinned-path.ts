/**
 * Lets root use a path in which another user can replace any name by a symbolic link.
 *
 * Node has no `openat`. So each name is opened without following it, relative to the descriptor of
 * its directory in /proc, and the caller works through the last descriptor. What was checked is
 * then what is used. Other users than root, and systems without /proc, get ordinary paths.
 */

import fs from 'node:fs';
import path from 'node:path';

import { QuorliteError } from '../base/pure/errors.ts';
import { O_PATH } from '../base/system/open-flags.ts';
import { LINKS_MAX, ServedPoints } from './folders.ts';

/** A file or directory that stays the same until its disposal, whatever happens to its names. */
export interface PinnedPath extends Disposable {
  /** Leads to the file, also in a child process. Add a slash for calls that follow no link. */
  readonly path: string;
  /** Where the file was, without links. It is for messages and comparisons. */
  readonly real: string;
}

/** A directory that may be new. */
export interface MadeDirectory extends PinnedPath {
  /** The directories to sync, so that it survives a power failure. */
  readonly unsynced: readonly string[];
}

/** The same as `PinnedPath`, for a name that need not be UTF-8. */
export interface PinnedFile extends Disposable {
  readonly path: Buffer;
}

/** A link of another user, whose target is being resolved. */
interface ForeignLink {
  readonly link: string;
  readonly uid: number;
  readonly forUid: number | undefined;
}

const { O_DIRECTORY, O_NOFOLLOW } = fs.constants;

/** The text of such a link need not be a path, so only the kernel can follow it. */
const MAGIC_LINK = /^\/proc\/\d+\/(?:root|cwd|fd\/\d+)$/;

const SHARED_WRITE_BITS = 0o022;

let descriptorDirectory: string | null | undefined;

/**
 * Pins an existing path. Root follows an administrator's link anywhere. It follows another user's
 * link only to what that user owns, or to a name in a directory of that user. If root opens the
 * file on behalf of the user `forUid`, any link may also lead to what is that user's.
 *
 * @throws {QuorliteError} `configuration` for any other link; or the error of node:fs
 */
export function pinPath(file: string, forUid?: number): PinnedPath {
  return new PathWalk('fail', forUid).to(file);
}

/** Like `pinPath`, and makes the missing directories. */
export function makePinnedDirectory(directory: string): MadeDirectory {
  return new PathWalk('make').to(directory);
}

/** Resolves the links that `pinPath` follows. The path need not exist, and may be a dead mount. */
export function resolveTrusted(file: string, forUid?: number): string {
  using found = new PathWalk('assume', forUid).to(file);
  return found.real;
}

/**
 * Pins an absolute path that had no links when it was found.
 *
 * @throws {QuorliteError} `configuration` if it has one now; or the error of node:fs
 */
export function pinExactly(file: Buffer | string): PinnedFile {
  if (descriptors() === null) return { path: Buffer.from(file), [Symbol.dispose]: () => {} };
  const descriptor = fs.openSync(file, O_PATH | O_NOFOLLOW);
  const pinned = pinOf(descriptor, file.toString());
  const wanted = path.resolve(Buffer.from(file).toString('latin1'));
  if (fs.readlinkSync(pinned.path, 'latin1') === wanted && !isLinkAt(descriptor))
    return { ...pinned, path: Buffer.from(pinned.path) };
  pinned[Symbol.dispose]();
  throw new QuorliteError(
    'configuration',
    `Cannot use ${pinned.real}: it has moved, or a symbolic link is in its place. Stop the ` +
      'programs that change its folder, and remove the link',
  );
}

/**
 * Calls `write` with a path of `file` whose directory is pinned. It must follow no link there.
 *
 * @throws {QuorliteError} `configuration` as `pinPath` does; `disk` if the directory is missing
 */
export async function inPinnedDirectory<T>(
  file: string,
  write: (pinned: string) => Promise<T>,
): Promise<T> {
  if (descriptors() === null) return await write(file);
  const given = file.slice(0, file.lastIndexOf('/') + 1);
  let directory: PinnedPath | null = null;
  try {
    directory = pinPath(given);
    return await write(`${directory.path}/${file.slice(given.length)}`);
  } catch (error) {
    if (directory === null) throw QuorliteError.from(error, 'disk');
    const prefix = `${directory.path}/`;
    if (error instanceof Error && error.message.includes(prefix))
      error.message = error.message.replaceAll(prefix, () => given);
    throw error;
  } finally {
    directory?.[Symbol.dispose]();
  }
}

/** Whether this process has a file open. Null if it pins nothing. */
export function hasOpened(file: string): boolean | null {
  const directory = descriptors();
  if (directory === null) return null;
  const { dev, ino } = fs.statSync(file, { bigint: true });
  return fs.readdirSync(directory).some((name) => {
    const open = fs.statSync(`${directory}/${name}`, { bigint: true, throwIfNoEntry: false });
    return open?.dev === dev && open.ino === ino;
  });
}

/** Returns a message with the real path in place of the pinned one. */
export function withRealPath(text: string, pinned: PinnedPath): string {
  return text.replaceAll(pinned.path, () => pinned.real);
}

/** The resolution of one path. It asks a directory for its owner only after a foreign link. */
class PathWalk {
  readonly #ifMissing: 'fail' | 'make' | 'assume';
  readonly #forUid: number | undefined;
  /** The names to come. Each foreign link follows the names of its target. */
  readonly #steps: (string | ForeignLink)[] = [];
  readonly #opened: PinnedPath[] = [];
  readonly #served = new ServedPoints();
  #links = 0;
  #made = 0;

  constructor(ifMissing: 'fail' | 'make' | 'assume', forUid?: number) {
    this.#ifMissing = ifMissing;
    this.#forUid = forUid;
  }

  to(file: string): MadeDirectory {
    let result: PinnedPath | null = null;
    try {
      result = this.#walk(path.isAbsolute(file) ? file : `${process.cwd()}/${file}`);
      const { path: last } = result;
      const length = this.#made === 0 ? 0 : this.#made + 1;
      return { ...result, unsynced: Array.from({ length }, (_, up) => last + '/..'.repeat(up)) };
    } catch (error) {
      if (error instanceof Error)
        for (const { path: pinned, real } of this.#opened)
          error.message = error.message.replace(`'${pinned}/`, () => `'${path.join(real, '/')}`);
      throw error;
    } finally {
      for (const one of this.#opened) if (one !== result) one[Symbol.dispose]();
    }
  }

  #walk(file: string): PinnedPath {
    let current = this.#beginAtRoot(file);
    let parent = current;
    for (let step = this.#steps.shift(); step !== undefined; step = this.#steps.shift()) {
      if (typeof step !== 'string') {
        this.#checkTarget(step, [parent, current]);
        continue;
      }
      const next = this.#enter(current, step);
      if (next === null) {
        const rest = this.#steps.filter((one) => typeof one === 'string');
        return unpinned(path.join(current.real, step, ...rest));
      }
      parent = step === '..' || next.real !== path.join(current.real, step) ? next : current;
      current = next;
    }
    return current;
  }

  #beginAtRoot(file: string): PinnedPath {
    const { root } = path.parse(file);
    this.#steps.unshift(...namesIn(file.slice(root.length)));
    return descriptors() === null ? unpinned(root) : this.#keep(fs.openSync(root, O_PATH), root);
  }

  /** Returns where the walk goes on, or null if the rest of the path is only assumed. */
  #enter(directory: PinnedPath, name: string): PinnedPath | null {
    if (this.#served.has(directory.real)) throw unreadable(directory.real);
    try {
      return this.#open(directory, name);
    } catch (error) {
      if (codeOf(error) !== 'ENOENT' || this.#ifMissing === 'fail') throw error;
      // The rest would lead back to names that exist, without any check.
      if (this.#ifMissing === 'assume' && this.#steps.includes('..')) throw error;
    }
    for (const step of this.#steps)
      if (typeof step !== 'string') checkMissing(step, directory, name);
    if (this.#ifMissing === 'assume') return null;
    try {
      fs.mkdirSync(`${directory.path}/${name}`);
    } catch (error) {
      if (codeOf(error) !== 'EEXIST') throw error;
    }
    this.#made++;
    return this.#open(directory, name);
  }

  #open(directory: PinnedPath, name: string): PinnedPath {
    const file = `${directory.path}/${name}`;
    const real = path.join(directory.real, name);
    const isGiven = this.#steps.every((step) => typeof step === 'string');
    const isMagic = MAGIC_LINK.test(real) && isGiven && this.#ifMissing !== 'assume';
    if (descriptors() === null) {
      const target = isMagic ? null : targetOf(real);
      return target === null ? unpinned(real) : this.#follow(directory, target);
    }
    if (isMagic) return this.#keep(fs.openSync(file, O_PATH), real);
    try {
      return this.#keep(fs.openSync(file, O_PATH | O_NOFOLLOW | O_DIRECTORY), real);
    } catch (error) {
      if (codeOf(error) !== 'ENOTDIR') throw error;
    }
    // A single file of a volume can be mounted too, and `fstat` would ask for its attributes.
    if (this.#served.hasMount(real)) throw unreadable(real);
    const descriptor = fs.openSync(file, O_PATH | O_NOFOLLOW);
    const pinned = this.#keep(descriptor, real);
    const link = fs.fstatSync(descriptor, { bigint: true });
    if (!link.isSymbolicLink()) return pinned;
    const target = fs.readlinkSync(file);
    const after = fs.lstatSync(file, { bigint: true });
    // The target may be that of another link, so the name is resolved again.
    if (after.ino !== link.ino || after.ctimeNs !== link.ctimeNs)
      return this.#follow(directory, name);
    const uid = Number(link.uid);
    if (!isAdministrator(uid) && !isClosed(directory))
      this.#steps.unshift({ link: real, uid, forUid: this.#forUid });
    return this.#follow(directory, target);
  }

  #follow(directory: PinnedPath, target: string): PinnedPath {
    if (++this.#links > LINKS_MAX)
      throw new QuorliteError(
        'configuration',
        `Cannot follow the symbolic links in ${directory.real}: they form a loop`,
      );
    if (path.isAbsolute(target)) return this.#beginAtRoot(target);
    this.#steps.unshift(...namesIn(target));
    return directory;
  }

  #checkTarget(link: ForeignLink, [parent, target]: readonly [PinnedPath, PinnedPath]): void {
    const isOwn = (file: PinnedPath): boolean =>
      !this.#served.has(file.real) && belongsTo(file, link);
    if (!isOwn(parent) && !isOwn(target)) throw foreign(link, target.real);
  }

  #keep(descriptor: number, real: string): PinnedPath {
    const pinned = pinOf(descriptor, real);
    this.#opened.push(pinned);
    return pinned;
  }
}

function checkMissing(link: ForeignLink, directory: PinnedPath, name: string): void {
  if (!belongsTo(directory, link)) throw foreign(link, path.join(directory.real, name));
}

/** A dead mount has no owner, and nothing can be read or written there. */
function belongsTo(file: PinnedPath, { uid, forUid }: ForeignLink): boolean {
  try {
    return [uid, forUid].includes(fs.statSync(file.path).uid);
  } catch (error) {
    if (codeOf(error) === 'ENOTCONN') return true;
    throw error;
  }
}

function unreadable(point: string): Error {
  return new Error(`${point} is a volume, which its node cannot read`);
}

function foreign({ link, uid }: ForeignLink, target: string): QuorliteError {
  return new QuorliteError(
    'configuration',
    `Cannot follow the symbolic link ${JSON.stringify(link)}: it belongs to the user ${uid}, and ` +
      `${JSON.stringify(target)} does not. If the link is right, name its target instead, or ` +
      'give the link to root with chown -h',
  );
}

function isAdministrator(uid: number): boolean {
  return uid === 0 || String(uid) === process.env['SUDO_UID'];
}

/** Whether only root can put a link into a directory. */
function isClosed(directory: PinnedPath): boolean {
  const { uid, mode } = fs.statSync(directory.path);
  return uid === 0 && (mode & SHARED_WRITE_BITS) === 0;
}

/** Returns where child processes find this one's descriptors, or null if nothing is pinned. */
function descriptors(): string | null {
  if (descriptorDirectory !== undefined) return descriptorDirectory;
  const canPin = process.geteuid?.() === 0 && fs.existsSync('/proc/self/fdinfo');
  descriptorDirectory = canPin ? fs.realpathSync('/proc/self/fd') : null;
  return descriptorDirectory;
}

function pinOf(descriptor: number, real: string): PinnedPath {
  const close = (): void => fs.closeSync(descriptor);
  return { path: `${descriptors()}/${descriptor}`, real, [Symbol.dispose]: close };
}

function unpinned(real: string): PinnedPath {
  return { path: real, real, [Symbol.dispose]: () => {} };
}

function namesIn(file: string): string[] {
  return file.split(path.sep === '/' ? '/' : /[/\\]/).filter((name) => !['', '.'].includes(name));
}

function isLinkAt(descriptor: number): boolean {
  return fs.fstatSync(descriptor).isSymbolicLink();
}

/** Returns null for other files than links. Unlike `lstat`, it sends no call to a mount there. */
function targetOf(file: string): string | null {
  if (process.platform !== 'linux' && !fs.lstatSync(file).isSymbolicLink()) return null;
  try {
    return fs.readlinkSync(file);
  } catch (error) {
    if (codeOf(error) === 'EINVAL') return null;
    throw error;
  }
}

function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException).code;
}
