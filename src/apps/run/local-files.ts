import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { readKeepingLocks } from '../../base/system/read-keeping-locks.ts';
import type { LocalFiles } from '../../cluster/application/files.ts';
import { isMarker, markerOf } from '../../server/driver/marker.ts';
import { isDatabase } from '../../sqlite/load/file-header.ts';
import { readUserFile } from '../../sqlite/load/user-file.ts';

/** The names of more files are not noted, and a node that is down may then have any of them. */
const NEIGHBORS_MAX = 10_000;

/** SQLite's files have a whole number of pages, of at least this size. */
const PAGE_BYTES_MIN = 512;

/** The application's files on this machine's disk. */
export class DiskFiles implements LocalFiles {
  readonly #directory: string;
  readonly #logger: Logger;
  /** What each file was when it had that stamp. */
  readonly #kinds = new Map<string, { readonly stamp: string; readonly isMarker: boolean }>();

  /** Paths are relative to `directory`. */
  constructor(directory: string, logger: Logger) {
    this.#directory = fs.realpathSync(directory);
    this.#logger = logger;
  }

  /** Returns the form of a path that other nodes get: relative, if it is in the directory. */
  shorten(file: string): string {
    const absolute = withoutLinks(this.#resolve(file), this.#directory);
    const relative = path.relative(this.#directory, absolute);
    return relative.startsWith(`..${path.sep}`) ? absolute : relative;
  }

  async stampOf(file: string): Promise<string | null> {
    const absolute = this.#resolve(file);
    const found = fs.statSync(absolute, { throwIfNoEntry: false });
    if (found === undefined || (found.isFile() && found.size === 0)) return null;
    const wal = fs.statSync(`${absolute}-wal`, { throwIfNoEntry: false });
    const parts = wal === undefined || wal.size === 0 ? [found] : [found, wal];
    const stamp = parts.map(({ size, mtimeMs }) => `${size} ${mtimeMs}`).join(' ');
    let kind = this.#kinds.get(file);
    if (kind?.stamp !== stamp) {
      kind = { stamp, isMarker: isMarker(absolute) };
      if (!kind.isMarker && !(found.isFile() && isDatabase(await headOf(absolute))))
        throw new QuorliteError('invalid-request', `${absolute} is not a SQLite database`);
      this.#kinds.set(file, kind);
    }
    return kind.isMarker ? null : stamp;
  }

  /** Judges by size alone. A file that it names in vain only makes the cluster wait for it. */
  async filesIn(folder: string): Promise<readonly string[] | null> {
    const absolute = this.#resolve(folder);
    const names = fs.existsSync(absolute) ? await fs.promises.readdir(absolute) : [];
    if (names.length > NEIGHBORS_MAX) return null;
    const mayBeDatabase = (name: string): boolean => {
      const found = fs.statSync(path.join(absolute, name), { throwIfNoEntry: false });
      return found?.isFile() === true && found.size > 0 && found.size % PAGE_BYTES_MIN === 0;
    };
    return names.filter(mayBeDatabase).map((name) => path.join(folder, name));
  }

  read(file: string): AsyncIterable<Uint8Array> {
    return readUserFile(this.#resolve(file));
  }

  async hashOf(file: string): Promise<string> {
    const hash = createHash('sha256');
    for await (const piece of this.read(file)) hash.update(piece);
    return hash.digest('hex');
  }

  exists(file: string): boolean {
    return fs.existsSync(this.#resolve(file));
  }

  mark(file: string, database: string): void {
    const absolute = this.#resolve(file);
    if ((fs.statSync(absolute, { throwIfNoEntry: false })?.size ?? 0) > 0) return;
    try {
      fs.mkdirSync(path.dirname(absolute), { recursive: true });
      fs.writeFileSync(absolute, markerOf(database));
    } catch (error) {
      const fields = { path: absolute, reason: messageOf(error) };
      this.#logger.warn?.('The application will not find a file for its database', fields);
    }
  }

  #resolve(file: string): string {
    return path.resolve(this.#directory, file);
  }
}

/** Resolves the symbolic links in a path's folder, unless the path is in `directory` as it is. */
function withoutLinks(file: string, directory: string): string {
  const folder = path.dirname(file);
  if (file.startsWith(directory + path.sep) || !fs.existsSync(folder)) return file;
  const real = path.join(fs.realpathSync(folder), path.basename(file));
  return real.startsWith(directory + path.sep) ? real : file;
}

async function headOf(file: string): Promise<Buffer> {
  for await (const piece of readKeepingLocks(file)) return Buffer.from(piece);
  return Buffer.alloc(0);
}
