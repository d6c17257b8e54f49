import { createHash, randomUUID } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';

import { makeFolderAs, pinInMetadata } from '../../application/launch/profile/user-folders.ts';
import type { FileEntry, LocalFiles, Marking } from '../../application/supervisor/local-files.ts';
import { syncName, syncPath } from '../../base/disk/durable.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { readKeepingLocks } from '../../base/system/read-keeping-locks.ts';
import { placeholderText, readPlaceholder } from '../../cluster/databases/placeholder.ts';
import type { UnixAccount } from '../../process/account.ts';
import {
  checkNotServed,
  type Folder,
  FOLDERS_MAX,
  foldersUnder,
  isLink,
  ServedPoints,
  withoutLinks,
} from '../../process/folders.ts';
import { pinPath, resolveTrusted } from '../../process/pinned-path.ts';
import { isAlwaysLocal, isLocal } from '../../sdk/driver/store/link.ts';
import { isDatabase } from '../../sqlite/load/file-header.ts';
import { type PinFile, readUserFile, UNPINNED } from '../../sqlite/load/user-file.ts';
import { attributesAt } from '../../volume/fuse/disk-files.ts';
import { ALL_HOLDS, findWriter } from '../../volume/mount/writers.ts';

/** What the user has said about files. */
export interface FileChoices {
  readonly names: readonly (readonly [path: string, database: string])[];
  /** Patterns of the absolute paths that stay ordinary files. */
  readonly excluded: readonly string[];
  /** The user of `--run-as`. The node writes only where that user can, and gives it the files. */
  readonly owner: UnixAccount | null;
}

/** What is known about a file for as long as it has the stamp. */
interface Examined {
  readonly stamp: string;
  readonly isSqlite: boolean;
  hash: string | null;
}

/** No more files are listed, or remembered. */
const FILES_MAX = 10_000;

/** SQLite's files have a whole number of pages, of at least this size. */
const PAGE_BYTES_MIN = 512;

/** Ends the name of a file that was loaded. */
const SET_ASIDE = '.before-quorlite';

/** Like the flag `w`, but fails on a symbolic link. */
const OVERWRITE =
  fs.constants.O_WRONLY | fs.constants.O_CREAT | fs.constants.O_TRUNC | fs.constants.O_NOFOLLOW;

const NO_CHOICES: FileChoices = { names: [], excluded: [], owner: null };

/** The application's files on this machine's disk. */
export class DiskFiles implements LocalFiles {
  readonly names: ReadonlyMap<string, string>;
  readonly #excluded: readonly string[];
  readonly #owner: UnixAccount | null;
  readonly #directory: string;
  readonly #logger: Logger;
  readonly #examined = new Map<string, Examined>();

  /** Paths are relative to `directory`. */
  constructor(
    directory: string,
    logger: Logger,
    { names, excluded, owner }: FileChoices = NO_CHOICES,
  ) {
    this.#directory = fs.realpathSync(directory);
    this.#logger = logger;
    this.#excluded = excluded;
    this.#owner = owner;
    this.names = new Map(names.map(([file, name]) => [this.shorten(file), name]));
  }

  isExcluded(file: string, known?: 'has a database'): boolean {
    const matches = known === undefined ? isLocal : isAlwaysLocal;
    return matches({ local: this.#excluded }, this.#resolve(file));
  }

  /** A link that leads out of the directory is kept: its target may differ between machines. */
  shorten(file: string): string {
    const inside = path.join(this.#directory, '/');
    const given = this.#resolve(file);
    const inRealFolder = path.join(this.locate(path.dirname(given)), path.basename(given));
    const found = [this.locate(given), inRealFolder, given].find((one) => one.startsWith(inside));
    return found === undefined ? given : found.slice(inside.length);
  }

  locate(file: string): string {
    const real = withoutLinks(this.#resolve(file), () => false);
    if (real !== null) return real;
    checkNotServed(this.#resolve(file));
    throw new QuorliteError('invalid-request', `the symbolic links in ${file} form a loop`);
  }

  async entryAt(file: string): Promise<FileEntry> {
    const located = this.locate(file);
    const real =
      this.#owner === null ? located : resolveTrusted(this.#resolve(file), this.#owner.uid);
    const found = fs.statSync(real, { throwIfNoEntry: false });
    if (found?.isFile() === false) return { kind: 'other' };
    if (found === undefined || found.size === 0) return { kind: 'missing' };
    using pinned = pinFor(this.#owner)(real);
    const placeholder = readPlaceholder(pinned.path.toString());
    if (placeholder !== null) return { kind: 'placeholder', ...placeholder };
    const { isSqlite, stamp } = await this.#examine(real);
    return isSqlite ? { kind: 'sqlite', stamp } : { kind: 'other' };
  }

  /** Judges by size alone. A file that it names in vain only makes the cluster wait for it. */
  async filesIn(folder: string): Promise<readonly string[] | null> {
    const real = withoutLinks(this.#resolve(folder), () => false);
    if (real === null || !fs.existsSync(real)) return [];
    const entries = await fs.promises.readdir(real, { withFileTypes: true });
    if (entries.length > FILES_MAX) return null;
    const names = possibleDatabasesIn({ path: real, entries }, new ServedPoints());
    return names.map((name) => path.join(folder, name));
  }

  async inventory(): Promise<readonly string[] | null> {
    const files: string[] = [];
    let folders = 0;
    const served = new ServedPoints();
    for await (const folder of foldersUnder(this.#directory, () => false, served)) {
      const { given, entries } = folder;
      const names = possibleDatabasesIn(folder, served);
      files.push(...names.map((name) => this.shorten(path.join(given, name))));
      folders += entries.filter((entry) => !entry.isFile()).length;
      if (folders >= FOLDERS_MAX || Math.max(files.length, entries.length) >= FILES_MAX)
        return null;
    }
    return files;
  }

  async *read(file: string): AsyncIterable<Uint8Array> {
    await this.#checkUnused(file);
    yield* this.#content(file);
    const doubt = await this.#checkUnused(file);
    if (doubt !== null) this.#logger.info?.(doubt, { path: file });
  }

  async hashOf(file: string): Promise<string> {
    const examined = await this.#examine(this.locate(file));
    if (examined.hash !== null) return examined.hash;
    const hash = createHash('sha256');
    for await (const piece of this.#content(file)) hash.update(piece);
    examined.hash = hash.digest('hex');
    return examined.hash;
  }

  async write(file: string, pieces: AsyncIterable<Uint8Array>): Promise<void> {
    using pinned = pinInMetadata(this.locate(file), this.#owner);
    const real = pinned.path;
    using temporary = temporaryBeside(real);
    await fs.promises.writeFile(temporary.path, pieces, {
      flag: 'wx',
      flush: true,
      mode: modeOf(real),
    });
    this.#handOver(temporary.path);
    syncPath(temporary.path);
    fs.renameSync(temporary.path, real);
    syncName(real);
  }

  mark(file: string, { database, cluster, replaces, setsAside }: Marking): void {
    const located = this.locate(file);
    makeFolderAs(path.dirname(located), this.#owner);
    using pinned = pinInMetadata(located, this.#owner);
    const real = pinned.path;
    const text = placeholderText(database, cluster);
    const isReplaceable = stampOf(real) === null || readPlaceholder(real) !== null;
    if (isReplaceable) {
      overwrite(real, text);
      this.#handOver(real);
      return;
    }
    if (replaces.kind !== 'sqlite' || replaces.stamp !== stampOf(real))
      throw new Error('another program is writing it');
    using temporary = temporaryBeside(real);
    fs.writeFileSync(temporary.path, text, { flag: 'wx', mode: modeOf(real) });
    this.#handOver(temporary.path);
    syncPath(temporary.path);
    if (setsAside) this.#setAside(real);
    fs.renameSync(temporary.path, real);
    syncName(real);
    for (const ending of ['-wal', '-shm', '-journal']) fs.rmSync(real + ending, { force: true });
  }

  unmark(file: string): void {
    const real = this.locate(file);
    if (readPlaceholder(real) === null) return;
    using pinned = pinInMetadata(real, this.#owner);
    fs.unlinkSync(pinned.path);
  }

  #content(file: string): AsyncIterable<Uint8Array> {
    return readUserFile(this.#resolve(file), pinFor(this.#owner));
  }

  /** Another program would go on writing to the file that is set aside. Returns any doubt. */
  async #checkUnused(file: string): Promise<string | null> {
    const top = this.locate(file);
    const files = [{ file: top, ino: attributesAt(Buffer.from(top)).ino }];
    const { writer, doubt } = await findWriter({
      top,
      files,
      holds: ALL_HOLDS,
      ignores: 'descendants',
    });
    if (writer === null) return doubt;
    throw new QuorliteError('invalid-request', `Cannot move ${file} in: ${writer}`);
  }

  #handOver(file: string): void {
    if (this.#owner !== null) fs.lchownSync(file, this.#owner.uid, this.#owner.gid);
  }

  /** Renames a database. Its WAL is copied first, so it is whole under either name. */
  #setAside(real: string): void {
    let aside = real + SET_ASIDE;
    for (let number = 2; fs.existsSync(aside) || isLink(aside); number++)
      aside = `${real}${SET_ASIDE}-${number}`;
    // Reserve the name, so that no other process on this machine renames a file over it.
    fs.writeFileSync(aside, '', { flag: 'wx' });
    try {
      fs.rmSync(`${aside}-wal`, { force: true });
      if (fs.existsSync(`${real}-wal`)) {
        using wal = pinPath(`${real}-wal`);
        fs.copyFileSync(
          wal.path,
          `${aside}-wal`,
          fs.constants.COPYFILE_FICLONE | fs.constants.COPYFILE_EXCL,
        );
        syncPath(`${aside}-wal`);
        syncName(real);
      }
      fs.renameSync(real, aside);
    } catch (error) {
      for (const ending of ['', '-wal']) fs.rmSync(aside + ending, { force: true });
      throw error;
    }
    this.#logger.info?.('Set aside a file that was loaded. It is no longer used', {
      path: this.locate(aside),
    });
  }

  async #examine(real: string): Promise<Examined> {
    const stamp = String(stampOf(real));
    const known = this.#examined.get(real);
    if (known?.stamp === stamp) return known;
    const examined = { stamp, isSqlite: isDatabase(await headOf(real)), hash: null };
    if (this.#examined.size === FILES_MAX) this.#examined.clear();
    this.#examined.set(real, examined);
    return examined;
  }

  #resolve(file: string): string {
    return path.resolve(this.#directory, file);
  }
}

/** Returns how the node opens files for the user of `--run-as`, or else for its own user. */
export function pinFor(account: UnixAccount | null): PinFile {
  return account === null ? UNPINNED : (file) => pinPath(file, account.uid);
}

/** Returns a text that changes with a SQLite file and its WAL. Null if it is missing or empty. */
export function stampOf(real: string): string | null {
  const [file = null, wal = null] = [real, `${real}-wal`].map((one) => {
    const found = fs.statSync(one, { throwIfNoEntry: false });
    return found === undefined || found.size === 0
      ? null
      : `${found.ino} ${found.size} ${found.ctimeMs}`;
  });
  return file === null || wal === null ? file : `${file} ${wal}`;
}

/** Returns the names of a folder's entries that may be SQLite files, outside the volumes. */
function possibleDatabasesIn(folder: Folder, served: ServedPoints): string[] {
  const found = folder.entries.filter((entry) => {
    const file = path.join(folder.path, entry.name);
    const isServed = entry.isSymbolicLink() ? served.covers(file) : served.has(file);
    return !isServed && mayBeDatabase(file);
  });
  return found.map(({ name }) => name);
}

function mayBeDatabase(file: string): boolean {
  // Unlike `statSync`, this does not throw for a loop of links or a forbidden folder.
  if (!fs.existsSync(file)) return false;
  const found = fs.statSync(file, { throwIfNoEntry: false });
  return found?.isFile() === true && found.size > 0 && found.size % PAGE_BYTES_MIN === 0;
}

function overwrite(file: string, text: string): void {
  const descriptor = fs.openSync(file, OVERWRITE);
  try {
    fs.writeFileSync(descriptor, text);
  } finally {
    fs.closeSync(descriptor);
  }
}

function modeOf(file: string): number {
  return fs.statSync(file).mode & 0o777;
}

function temporaryBeside(file: string): Disposable & { readonly path: string } {
  const temporary = path.join(path.dirname(file), `.quorlite-${randomUUID()}`);
  return { path: temporary, [Symbol.dispose]: () => fs.rmSync(temporary, { force: true }) };
}

async function headOf(file: string): Promise<Buffer> {
  for await (const piece of readKeepingLocks(file)) return Buffer.from(piece);
  return Buffer.alloc(0);
}
