/** Counts the files of a folder, and tells whether any has changed, without reading them. */

import { createHash } from 'node:crypto';

import type { FoundFile } from './source-files.ts';
import type { NumberedFile } from './writers.ts';

/** The files of a folder at one time. The stamp changes with any of them. */
export interface Measured {
  readonly stamp: string;
  /** Also changes with any directory. */
  readonly layoutStamp: string;
  readonly bytes: number;
  readonly count: number;
}

/** Measures a folder during a walk. Call `add` for each name, and then `finish`. */
export class FolderTally {
  readonly files: NumberedFile[] = [];
  readonly #fileHash = createHash('sha256');
  readonly #directoryHash = createHash('sha256');
  #bytes = 0;
  #count = 0;

  get hasFiles(): boolean {
    return this.#count > 0;
  }

  add({ path, file, attributes, type }: FoundFile): void {
    this.files.push({ file: file.toString(), ino: attributes.ino });
    if (type === 'directory') {
      this.#directoryHash.update(`${path}\0${attributes.ctimeNs}\0`);
      return;
    }
    this.#fileHash.update(`${path}\0${attributes.size} ${attributes.ctimeNs}\0`);
    this.#bytes += attributes.size;
    this.#count++;
  }

  finish(): Measured {
    const stamp = this.#fileHash.digest('hex');
    const layoutStamp = stamp + this.#directoryHash.digest('hex');
    return { stamp, layoutStamp, bytes: this.#bytes, count: this.#count };
  }
}
