import { posix } from 'node:path';

import type { Logger } from '../../base/pure/logger.ts';
import type { FileAccess } from '../core/acl.ts';
import { carriedAccess } from '../core/carried-access.ts';
import { bytesOfName } from './metadata-schema.ts';

/** Further files are only counted. */
const NAMED_FILES_MAX = 100;

/** Logs the extended attributes that a folder loses when it is moved in. */
export class LostXattrs {
  readonly #folder: string;
  readonly #logger: Logger;
  #files = 0;

  constructor(folder: string, logger: Logger) {
    this.#folder = folder;
    this.#logger = logger;
  }

  /** The number of files that have lost something. */
  get files(): number {
    return this.#files;
  }

  /** Returns what the volume keeps of a file's access. */
  carry(path: string, original: FileAccess): FileAccess {
    const { lost, ...access } = carriedAccess(original);
    if (lost.length === 0) return access;
    this.#files++;
    if (this.#files <= NAMED_FILES_MAX)
      this.#logger.warn?.('A file moves in without some extended attributes or ACLs', {
        path: posix.join(this.#folder, bytesOfName(path).toString()),
        lost: lost.map((name) => bytesOfName(name).toString()),
        reason: 'they are too large, or belong to another file system',
        ...(access.mode !== original.mode && { narrowedMode: (access.mode & 0o777).toString(8) }),
      });
    return access;
  }

  /** Call it after the last file. */
  finish(): void {
    if (this.#files > NAMED_FILES_MAX)
      this.#logger.warn?.('Further files move in without some extended attributes or ACLs', {
        path: this.#folder,
        files: this.#files - NAMED_FILES_MAX,
      });
  }
}
