/**
 * Digests of a volume's files that leave out what a mount and a reader change: access times, the
 * files that SQLite keeps beside an open database, and the times of that database and its folder.
 * The catalog stores the digests. With another definition, earlier forks would keep their undos.
 */

import { createHash, type Hash } from 'node:crypto';
import { posix } from 'node:path';

import { MODE } from '../../core/inode.ts';
import { isZero } from '../../core/sqlite-format.ts';
import { encodeXattrs } from '../../core/xattrs.ts';
import { isHole } from '../../tables/holes.ts';
import type { SourceEntry } from '../../tables/local-folder.ts';

const VERSION = 1;

/** A pod's `fsGroup` sets these bits at its mount, and the group. */
const FS_GROUP_BITS = 0o2770;

/** Takes the entries in the order of `entriesIn`, which has the databases first. */
export class FilesDigest {
  readonly #names = createHash('sha256');
  readonly #contents = createHash('sha256');
  readonly #databases = new Set<string>();
  /** The first path of each file with several names. */
  readonly #linked = new Map<string | null, string>();
  /** The time of a folder shows that a file has come and gone. */
  readonly #folderTimes = new Map<string, bigint>();
  readonly #hasClaim: boolean;

  constructor(hasClaim: boolean) {
    this.#hasClaim = hasClaim;
  }

  /** Covers the names and attributes so far. */
  get names(): string {
    return textOf(this.#names);
  }

  /** Covers the contents that were read so far. */
  get contents(): string {
    return textOf(this.#contents);
  }

  /** Passes entries on. Read each file once, before the next entry. */
  async *watch(entries: AsyncIterable<SourceEntry>): AsyncIterable<SourceEntry> {
    for await (const entry of entries) {
      const { path, identity, isDatabase } = entry;
      if (isDatabase) this.#databases.add(path);
      if (isDatabase) this.#folderTimes.delete(posix.dirname(path));
      const { mode, mtimeNs } = entry.attributes;
      if ((mode & MODE.type) === MODE.directory) this.#folderTimes.set(path || '.', mtimeNs);
      if (this.#isCompanion(entry)) {
        yield entry;
        continue;
      }
      const firstPath = this.#linked.get(identity) ?? path;
      if (identity !== null) this.#linked.set(identity, firstPath);
      this.#names.update(JSON.stringify([path, firstPath, this.#attributesOf(entry)]));
      yield firstPath === path ? { ...entry, read: () => this.#read(entry) } : entry;
    }
    for (const mtimeNs of this.#folderTimes.values()) this.#names.update(`${mtimeNs},`);
  }

  #isCompanion({ path, attributes }: SourceEntry): boolean {
    const [, database, kind] = /^(.*)-(shm|wal|journal)$/s.exec(path) ?? [];
    if (database === undefined || !this.#databases.has(database)) return false;
    return kind === 'shm' || attributes.size === 0;
  }

  #attributesOf(entry: SourceEntry): unknown[] {
    const { mode, uid, gid, device, target, size, mtimeNs } = entry.attributes;
    const access = this.#hasClaim ? [mode | FS_GROUP_BITS] : [mode, gid];
    const content = isRegularFile(entry) && !entry.isDatabase ? [size, String(mtimeNs)] : [];
    const xattrs = Buffer.from(encodeXattrs(entry.xattrs)).toString('base64');
    return [access, uid, device, target, content, xattrs];
  }

  async *#read({ path, read }: SourceEntry): AsyncIterable<Uint8Array> {
    for await (const piece of read()) {
      const isEmpty = isHole(piece) || isZero(piece);
      this.#contents.update(JSON.stringify([path, piece.length, isEmpty]));
      if (!isEmpty) this.#contents.update(piece);
      yield piece;
    }
  }
}

/** Whether an entry has content to read. */
export function isRegularFile({ attributes }: SourceEntry): boolean {
  return (attributes.mode & MODE.type) === MODE.file;
}

function textOf(hash: Hash): string {
  return `${VERSION}:${hash.copy().digest('hex').slice(0, 32)}`;
}
