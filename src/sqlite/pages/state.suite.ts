/** Test helpers that record successive versions of a database and compare files with them. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import { DatabaseSync } from 'node:sqlite';
import { after } from 'node:test';

import { MemoryDisk } from '../../base/disk/memory-disk.ts';
import type { Done, Outcome } from '../../base/disk/task.ts';
import { encodeText } from '../../base/pure/bytes.ts';
import { below, Sfc32 } from '../../base/pure/prng.ts';
import { TestClock } from '../../replication/journal/harness.suite.ts';
import { PAGE_BYTES } from './base-file.ts';
import { MainFile } from './main-file.ts';
import type { CheckpointInfo, StateMark } from './state-record.ts';
import type { PinnedVersion, VersionedPages } from './versioned-pages.ts';

export const DIRECTORY = '/data/main';

/** The clock shared by all simulated disks and databases in a test file. */
export const clock: TestClock = new TestClock();

const root = fs.mkdtempSync(`${os.tmpdir()}/quorlite-pages-`);
after(() => fs.rmSync(root, { recursive: true }));

/** A new directory that is removed after the tests. */
export function temporaryDirectory(): string {
  return fs.mkdtempSync(`${root}/`);
}

/** The pages of a database after each transaction in a series. */
export type Images = readonly (readonly Uint8Array[])[];

/**
 * Runs `scripts` in order, and returns the database pages after each. Image 0 is the empty
 * database. In image n, the table `version` has a single row with the value n.
 */
export function record(scripts: readonly string[]): Images {
  const path = `${temporaryDirectory()}/source.db`;
  const database = new DatabaseSync(path);
  database.exec('PRAGMA auto_vacuum = incremental; PRAGMA synchronous = off');
  database.exec('CREATE TABLE version (number)');
  const images: Uint8Array[][] = [[]];
  for (const [at, script] of scripts.entries()) {
    database.exec(script);
    database.exec(`DELETE FROM version; INSERT INTO version VALUES (${at + 1})`);
    images.push(pagesOf(fs.readFileSync(path)));
  }
  database.close();
  return images;
}

function pagesOf(bytes: Uint8Array): Uint8Array[] {
  return Array.from({ length: bytes.length / PAGE_BYTES }, (_, at) =>
    Uint8Array.from(bytes.subarray(at * PAGE_BYTES, (at + 1) * PAGE_BYTES)),
  );
}

/** Records versions of a database that grows, has rows updated, shrinks, and grows again. */
export function someImages(seed: number, versions: number, rows = 3000): Images {
  const random = new Sfc32(seed, 0);
  const insert = (count: number): string =>
    `INSERT INTO t (b) WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n
     WHERE x < ${count}) SELECT printf('%d %.*c', ${random.uint32()} + x, 300, 'x') FROM n`;
  const scripts = [`CREATE TABLE t (a INTEGER PRIMARY KEY, b); ${insert(rows)}`];
  while (scripts.length < versions) {
    const some = below(random, rows);
    scripts.push(
      [
        insert(below(random, 100)),
        `UPDATE t SET b = b || ${some} WHERE a % 30 = ${some % 30}`,
        `UPDATE t SET b = b || ${some} WHERE a = ${some}`,
        `DELETE FROM t WHERE a > (SELECT max(a) - 30 FROM t); PRAGMA incremental_vacuum`,
        `DELETE FROM t WHERE a > (SELECT max(a) * 0.6 FROM t); VACUUM; ${insert(200)}`,
      ][scripts.length % 5] ?? '',
    );
  }
  return record(scripts);
}

/** A test double for `VersionedPages` that keeps every version, and records calls to it. */
export class RecordedVersions implements VersionedPages {
  committed = 0;
  /** The pages for which `preserve` was called. */
  readonly preserved: Set<number> = new Set();
  onMain = 0;
  pins = 0;
  readonly #images: Images;

  constructor(images: Images) {
    this.#images = images;
  }

  pin(): PinnedVersion {
    this.pins++;
    const pageCount = this.pageCount(this.committed);
    return { version: this.committed, pageCount, release: () => void this.pins-- };
  }

  readPage(page: number, version: number, into: Uint8Array, at: number): void {
    into.set(this.page(page, version), at);
  }

  page(page: number, version: number): Uint8Array {
    return this.#images[version]?.[page - 1] ?? new Uint8Array(PAGE_BYTES);
  }

  pageCount(version: number): number {
    return this.#images[version]?.length ?? 0;
  }

  changedSince(version: number, until: number): readonly number[] {
    const pages = [];
    const most = Math.max(...this.#images.slice(version, until + 1).map((image) => image.length));
    for (let page = 1; page <= most; page++) {
      for (let at = version + 1; at <= until; at++) {
        const before = this.#images[at - 1]?.[page - 1];
        const now = this.#images[at]?.[page - 1];
        if (now === undefined || (before && Buffer.compare(now, before) === 0)) continue;
        pages.push(page);
        break;
      }
    }
    return pages;
  }

  /** A checkpoint has one pin itself. */
  isPinnedBefore(): boolean {
    return this.pins > 1;
  }

  preserve(page: number): void {
    this.preserved.add(page);
  }

  vacateTail(page: number): void {
    assert.fail(`Page ${page} was never in the tail`);
  }

  offerSpill(): null {
    return null;
  }

  checkpointed(version: number): void {
    this.onMain = version;
    this.preserved.clear();
  }

  reset({ committed }: { readonly committed: number }): void {
    this.committed = committed;
    this.checkpointed(committed);
  }
}

/** Returns a dummy digest and dummy metadata for a checkpoint of database version `version`. */
export function factsOf(version: number): CheckpointInfo {
  return {
    digest: new Uint8Array(16).fill(version),
    metadata: encodeText(`metadata of ${version}`),
  };
}

/** Returns an in-memory disk with an empty database directory. */
export function stateDisk(): MemoryDisk {
  const disk = new MemoryDisk({ later: (run) => clock.defer(run) });
  disk.makeDirectory(DIRECTORY);
  return disk;
}

/** Runs a callback-style operation to completion, and returns its result. */
export function settle<T>(work: (done: Done<T>) => void): T {
  const outcomes: Outcome<T>[] = [];
  work((outcome) => void outcomes.push(outcome));
  clock.drain();
  const [outcome] = outcomes;
  assert(
    outcome !== undefined && outcomes.length === 1,
    `expected one callback, got ${outcomes.length}`,
  );
  if (outcome.error !== null) throw outcome.error;
  return outcome.result;
}

export function openState(disk: MemoryDisk): MainFile {
  return settle((done) => MainFile.open({ disk, clock, path: DIRECTORY }, done));
}

/** Makes `version` the newest committed version, and checkpoints it. */
export function save(main: MainFile, versions: RecordedVersions, version: number): StateMark {
  versions.committed = version;
  return settle((done) => main.checkpoint(versions, factsOf(version), done));
}

/**
 * Checks that the database file `main` exactly matches the version that was last checkpointed.
 * `versions` provides the expected pages. Returns the number of the checkpointed version.
 */
export function checkPages(main: MainFile, versions: RecordedVersions): number {
  const index = main.mark?.index ?? 0;
  assert.equal(main.pageCount, versions.pageCount(index));
  const into = new Uint8Array(PAGE_BYTES);
  for (let page = 1; page <= main.pageCount; page++) {
    main.read(page, into, 0);
    assert(
      Buffer.compare(into, versions.page(page, index)) === 0,
      `page ${page} differs from recorded version ${index}`,
    );
  }
  if (main.mark !== null) assert.deepEqual(main.mark, { index, ...factsOf(index) });
  return index;
}

/**
 * Checks that a running checkpoint has not destroyed `version`, an earlier version of the database.
 * Each page of that version must still be in `main.db`, or have been saved in memory.
 */
export function checkOldPages(main: MainFile, versions: RecordedVersions, version: number): void {
  const into = new Uint8Array(PAGE_BYTES);
  for (let page = 1; page <= versions.pageCount(version); page++) {
    if (versions.preserved.has(page)) continue;
    main.read(page, into, 0);
    assert(
      Buffer.compare(into, versions.page(page, version)) === 0,
      `page ${page} differs from recorded version ${version}`,
    );
  }
}

/**
 * Opens a copy of `main.db` with standard SQLite, and returns the number stored in the table
 * `version`, or 0 if the file is missing. SQLite's changes to the files are copied back to `disk`.
 */
export function lookWithSqlite(disk: MemoryDisk, how: 'library' | 'shell' = 'library'): number {
  if (!disk.exists(`${DIRECTORY}/main.db`)) return 0;
  const directory = temporaryDirectory();
  const names = ['main.db', 'main.db-wal'].filter((name) => disk.exists(`${DIRECTORY}/${name}`));
  for (const name of names) {
    fs.writeFileSync(`${directory}/${name}`, disk.readAll(`${DIRECTORY}/${name}`));
  }
  const found =
    how === 'shell' ? askShell(`${directory}/main.db`) : askLibrary(`${directory}/main.db`);
  disk.replace(`${DIRECTORY}/main.db`, fs.readFileSync(`${directory}/main.db`));
  if (names.length > 1) disk.remove(`${DIRECTORY}/main.db-wal`);
  assert.deepEqual(fs.readdirSync(directory), ['main.db']);
  fs.rmSync(directory, { recursive: true });
  assert.match(found, /^ok \d+$/);
  return Number(found.slice(3));
}

function askLibrary(path: string): string {
  const database = new DatabaseSync(path);
  try {
    const [check] = database.prepare('PRAGMA integrity_check').all();
    const [row] = database.prepare('SELECT number FROM version').all();
    return `${Object.values(check ?? {}).join()} ${Object.values(row ?? {}).join()}`;
  } finally {
    database.close();
  }
}

function askShell(path: string): string {
  const sql = 'PRAGMA integrity_check; SELECT number FROM version';
  return execFileSync('sqlite3', [path, sql], { encoding: 'utf8' }).trim().replace('\n', ' ');
}
