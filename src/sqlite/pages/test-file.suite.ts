/** A stand-in for the database file in tests. It has page checksums, and any thread can read it. */
import fs from 'node:fs';

import { checksum } from '../../base/disk/crc.ts';
import { type BaseFile, DamagedPage, PAGE_BYTES } from './base-file.ts';
import type { PageVersions } from './versions.ts';

const PAGES_MAX = 2 ** 16;

/** What another thread needs to open the same file. */
export interface SharedTestFile {
  readonly path: string;
  /** The number of pages, and the checksum of each. */
  readonly sums: SharedArrayBuffer;
}

/** A test file whose checksums detect any page that is read while it is being written. */
export class TestFile implements BaseFile {
  readonly share: SharedTestFile;
  readonly #descriptor: number;
  readonly #sums: Uint32Array;
  /** Number of pages read. */
  reads = 0;

  constructor(share: SharedTestFile) {
    this.share = share;
    this.#descriptor = fs.openSync(share.path, 'r+');
    this.#sums = new Uint32Array(share.sums);
  }

  static create(path: string): TestFile {
    fs.writeFileSync(path, '');
    return new TestFile({ path, sums: new SharedArrayBuffer(4 * (PAGES_MAX + 1)) });
  }

  get pageCount(): number {
    return Atomics.load(this.#sums, 0);
  }

  read(page: number, into: Uint8Array, at: number): void {
    this.reads++;
    const sum = Atomics.load(this.#sums, page);
    fs.readSync(this.#descriptor, into, at, PAGE_BYTES, (page - 1) * PAGE_BYTES);
    if (checksum(into.subarray(at, at + PAGE_BYTES)) !== sum) throw new DamagedPage(page);
  }

  write(page: number, bytes: Uint8Array): void {
    Atomics.store(this.#sums, page, checksum(bytes));
    // Write in two halves, so that readers can see a torn page.
    const half = PAGE_BYTES / 2;
    fs.writeSync(this.#descriptor, bytes, half, half, (page - 1) * PAGE_BYTES + half);
    fs.writeSync(this.#descriptor, bytes, 0, half, (page - 1) * PAGE_BYTES);
    if (page > this.pageCount) Atomics.store(this.#sums, 0, page);
  }

  truncate(pageCount: number): void {
    Atomics.store(this.#sums, 0, pageCount);
    fs.ftruncateSync(this.#descriptor, pageCount * PAGE_BYTES);
  }

  close(): void {
    fs.closeSync(this.#descriptor);
  }
}

/**
 * Brings `file` up to date by writing the changed pages. `saved` is the database version that the
 * file already holds. Yields before writing each page.
 */
export function* checkpointSteps(
  versions: PageVersions,
  file: TestFile,
  saved: number,
): Generator<undefined, number> {
  const pin = versions.pin();
  const bytes = new Uint8Array(PAGE_BYTES);
  for (const page of versions.changedSince(saved, pin.version)) {
    if (page > pin.pageCount) continue;
    yield;
    versions.preserve(page);
    versions.readPage(page, pin.version, bytes, 0);
    file.write(page, bytes);
  }
  for (let page = pin.pageCount + 1; page <= file.pageCount; page++) versions.preserve(page);
  if (pin.pageCount < file.pageCount) file.truncate(pin.pageCount);
  versions.checkpointed(pin.version);
  pin.release();
  return pin.version;
}

/** Writes all changed pages to `file`. Returns the database version that `file` then holds. */
export function checkpoint(versions: PageVersions, file: TestFile, saved = 0): number {
  const steps = checkpointSteps(versions, file, saved);
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}
