import fs from 'node:fs';

import type { DiskFile } from '../../base/disk/disk.ts';
import { isOutOfFiles } from '../../base/disk/out-of-files.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { BaseFile } from './base-file.ts';
import type { SharedMainFile } from './main-file.ts';
import { CachedPages } from './page-cache.ts';
import { PageSums } from './page-sums.ts';
import { ReadAhead } from './read-ahead.ts';
import { StoredPages } from './stored-pages.ts';

/** Reads the pages of `main.db` on a worker thread. */
export class MainFileReader implements BaseFile {
  readonly #file: CurrentFile;
  readonly #pages: BaseFile;

  constructor({ path, sums, cache }: SharedMainFile) {
    const shared = new PageSums(sums);
    this.#file = new CurrentFile(path, shared);
    const stored = new StoredPages(new ReadAhead(this.#file, shared), shared);
    this.#pages = cache === null ? stored : new CachedPages(stored, shared, cache);
  }

  get pageCount(): number {
    return this.#pages.pageCount;
  }

  read(page: number, into: Uint8Array, at: number): void {
    this.#pages.read(page, into, at);
  }

  close(): void {
    this.#file.close();
  }
}

/** The file currently named `main.db`. It is reopened after it has been replaced. */
class CurrentFile implements Pick<DiskFile, 'read' | 'close'> {
  readonly #path: string;
  readonly #sums: PageSums;
  #generation = 0;
  #descriptor: number | null = null;

  constructor(path: string, sums: PageSums) {
    this.#path = path;
    this.#sums = sums;
  }

  read(into: Uint8Array, position: number): number {
    let { generation } = this.#sums;
    while (generation % 2 === 1) ({ generation } = this.#sums);
    if (this.#generation !== generation) this.close();
    this.#generation = generation;
    this.#descriptor ??= openForReading(this.#path);
    return fs.readSync(this.#descriptor, into, 0, into.length, position);
  }

  close(): void {
    if (this.#descriptor !== null) fs.closeSync(this.#descriptor);
    this.#descriptor = null;
  }
}

function openForReading(path: string): number {
  try {
    return fs.openSync(path, 'r');
  } catch (cause) {
    if (!isOutOfFiles({ cause })) throw cause;
    const text = 'Cannot read the database: too many files are open. Raise the limit (ulimit -n)';
    throw new QuorliteError('overloaded', text, { cause });
  }
}
