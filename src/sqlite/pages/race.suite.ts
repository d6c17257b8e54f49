/**
 * Generates test pages that contain their own page number and version, so that a reader can verify
 * each page that it reads. Each log entry creates a new version of the database. The version number
 * alone determines which pages change and how many pages the database has.
 */
import { parentPort, workerData } from 'node:worker_threads';

import { PAGE_BYTES } from './base-file.ts';
import { BodyWriter } from './body.ts';
import { PageReader } from './page-reader.ts';
import { type SharedTestFile, TestFile } from './test-file.suite.ts';
import type { SharedPages } from './versions.ts';

/** The startup data of a reader thread. */
export interface RaceTask {
  readonly share: SharedPages;
  readonly number: number;
  readonly file: SharedTestFile;
  /** The test sets the first 32-bit word to 1 to stop the thread. */
  readonly stop: SharedArrayBuffer;
  /** Pages read in each transaction. */
  readonly reads: number;
}

/** The results of a reader thread. */
export interface RaceReport {
  readonly transactions: number;
  readonly pages: number;
  readonly fileReads: number;
  readonly late: number;
  readonly wrong: readonly string[];
}

/** The initial version of the test database. The log entry that creates it contains every page. */
export const FIRST_VERSION = 1;

const WORDS = PAGE_BYTES / 4;
const PAGE_COUNT_WORD = 7;

/** Returns the number of pages that the test database has at `version`. */
export function pageCountAt(version: number): number {
  return 40 + (mix(Math.floor(version / 50), 1) % 100);
}

/**
 * Generates the contents of log entries. Each entry creates one version of the database. To get
 * different page contents for the same version, call `make` with a different `attempt` number.
 */
export class RaceBodies {
  readonly #memory = new SharedArrayBuffer(2 * PAGE_BYTES);
  readonly #words = new Int32Array(this.#memory, PAGE_BYTES);
  readonly #writer = new BodyWriter(this.#memory);

  make(version: number, attempt: number): Uint8Array {
    for (let page = 1; page <= pageCountAt(version); page++) {
      if (!isChanged(page, version)) continue;
      this.#words.fill(mix(page, attempt));
      this.#words[0] = page;
      this.#words[1] = version;
      const header = new DataView(this.#memory, PAGE_BYTES + 4 * PAGE_COUNT_WORD);
      if (page === 1) header.setUint32(0, pageCountAt(version));
      this.#writer.add(page, 0, 1);
    }
    return this.#writer.take();
  }
}

/** Checks the content of `page` at `version`. Returns a description of the problem, or null. */
export function judge(words: Int32Array, page: number, version: number): string | null {
  let expected = version;
  while (!isChanged(page, expected)) expected--;
  const [isPage, isVersion] = words;
  if (isPage !== page || isVersion !== expected) {
    return (
      `reading page ${page} at version ${version} returned page ${isPage} written ` +
      `at version ${isVersion}; expected version ${expected}`
    );
  }
  const pattern = words[2];
  // For speed, check only every 31st word of the page.
  for (let i = WORDS - 1; i > PAGE_COUNT_WORD; i -= 31) {
    if (words[i] !== pattern) return `page ${page} at version ${version} has inconsistent bytes`;
  }
  return null;
}

function isChanged(page: number, version: number): boolean {
  if (version === FIRST_VERSION || page > pageCountAt(version - 1)) return true;
  if (page === 1) return pageCountAt(version) !== pageCountAt(version - 1);
  return mix(page, version) % 16 === 0;
}

function mix(a: number, b: number): number {
  const mixed = Math.imul(a ^ Math.imul(b, 0x9e3779b1), 0x85ebca6b);
  return (mixed ^ (mixed >>> 15)) >>> 0;
}

if (parentPort !== null && 'reads' in (workerData as object)) {
  parentPort.postMessage(race(workerData as RaceTask));
}

function race({ share, number, file, stop, reads }: RaceTask): RaceReport {
  const base = new TestFile(file);
  const reader = new PageReader(share, number, base);
  const words = new Int32Array(WORDS);
  const bytes = new Uint8Array(words.buffer);
  const isStopped = new Int32Array(stop);
  const wrong: string[] = [];
  let [transactions, pages, late, last] = [0, 0, 0, 0];
  while (Atomics.load(isStopped, 0) === 0) {
    const version = reader.begin();
    try {
      if (version < last) wrong.push(`version ${version} was read after newer version ${last}`);
      if (reader.pageCount !== pageCountAt(version))
        wrong.push(`wrong page count: ${reader.pageCount}`);
      last = version;
      for (let read = 0; read < reads && Atomics.load(isStopped, 0) === 0; read++) {
        const page = 1 + (mix(pages++, number) % reader.pageCount);
        reader.read((page - 1) * PAGE_BYTES, PAGE_BYTES, bytes, 0);
        const problem = judge(words, page, version);
        if (problem !== null && wrong.length < 5) wrong.push(problem);
      }
    } catch (error) {
      if (String(error).includes('took too long')) late++;
      else if (wrong.length < 5) wrong.push(`version ${version}: ${String(error)}`);
    }
    reader.end();
    transactions++;
  }
  return { transactions, pages, fileReads: base.reads, late, wrong };
}
