import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { mock, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';

import { fileBytes } from '../../base/disk/free-space.ts';
import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { NodeDisk } from '../../base/disk/node-disk.ts';
import type { Outcome } from '../../base/disk/task.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { PAGE_BYTES } from './base-file.ts';
import { BodyWriter } from './body.ts';
import { MainFile } from './main-file.ts';
import { PageReader } from './page-reader.ts';
import { SpillFile } from './spill-file.ts';
import { redirectSpillFiles } from './spill-on-disk.suite.ts';
import type { StateMark } from './state-record.ts';
import {
  clock,
  DIRECTORY,
  factsOf,
  lookWithSqlite,
  record,
  settle,
  stateDisk,
  temporaryDirectory,
} from './state.suite.ts';
import { PageVersions } from './versions.ts';

const SPILL = `${DIRECTORY}/versions.tmp`;
const MEMORY_PAGES = 32;
const ENTRY_PAGES = 8;
const CHANGED_PAGES = 150;

/** The headers of frames, the spare places, and `main.state.next`. */
const OVERHEAD_BYTES = 6 * PAGE_BYTES;

const ROWS = 'WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n WHERE x < 400)';
const CHANGE = 'UPDATE t SET b = randomblob(4000) WHERE';
const IMAGES = record([
  `CREATE TABLE t (b); ${ROWS} INSERT INTO t SELECT randomblob(4000) FROM n`,
  `${CHANGE} rowid <= ${CHANGED_PAGES}`,
  `${CHANGE} rowid % 3 = 0 AND rowid <= 180`,
  `${CHANGE} rowid % 2 = 0 AND rowid <= 180`,
  `${CHANGE} true`,
  `DELETE FROM t WHERE rowid <= 200; VACUUM`,
]);

/** The images, by what leads to them. */
const IMAGE = { filled: 1, changed: 2, thirds: 3, halves: 4, rewritten: 5, vacuumed: 6 } as const;

/** The disk of the newest `Database`, which has its temporary file. */
let spillDisk = stateDisk();

redirectSpillFiles(
  (path) => (path === SPILL ? { disk: spillDisk, path } : null),
  (target, name, wrap) => void (target[name] = wrap(target[name])),
);

/** A database with a checkpoint of the filled table, which has little memory. */
class Database {
  readonly disk: MemoryDisk = stateDisk();
  readonly #link = mock.method(this.disk, 'link');
  readonly main: MainFile = open(this.disk);
  readonly versions: PageVersions;
  #image = 0;

  constructor() {
    spillDisk = this.disk;
    this.versions = versionsOf(this.main, SPILL);
    this.commit(IMAGE.filled);
    this.save();
  }

  /** How many checkpoints have asked for the temporary file. */
  get loans(): number {
    return this.#link.mock.callCount();
  }

  get usedBytes(): number {
    const { disk } = this;
    const { capacityBytes } = disk;
    disk.capacityBytes = 2 ** 40;
    const usedBytes = disk.capacityBytes - disk.freeBytes(DIRECTORY);
    disk.capacityBytes = capacityBytes;
    return usedBytes;
  }

  /** Applies what differs in an image. Returns its version. */
  apply(image: number): number {
    const version = applyImage(this.versions, { from: this.#image, to: image });
    this.#image = image;
    return version;
  }

  commit(image: number): number {
    this.versions.commit(this.apply(image));
    return this.versions.committed;
  }

  /** Begins a checkpoint. The result gets its outcome. */
  begin(): Outcome<StateMark>[] {
    const outcomes: Outcome<StateMark>[] = [];
    this.main.checkpoint(this.versions, factsOf(1), (outcome) => void outcomes.push(outcome));
    return outcomes;
  }

  save(): void {
    try {
      settle((done) => this.main.checkpoint(this.versions, factsOf(1), done));
    } finally {
      while (this.versions.trim());
    }
  }

  /** Leaves the room that the account is told. */
  leaveOwedRoom(): void {
    const owedBytes = this.versions.rewritten.count * PAGE_BYTES;
    assert.ok(owedBytes <= MEMORY_PAGES * PAGE_BYTES);
    this.disk.capacityBytes = this.usedBytes + owedBytes + OVERHEAD_BYTES;
  }

  checkVersion(version: number, image: number): void {
    checkImage(image, (page, into) => this.versions.readPage(page, version, into, 0));
  }

  /** Cuts the power, and checks what a start finds. */
  checkStored(image: number): void {
    this.disk.crash(({ kind }) => kind === 'name');
    checkFile(open(this.disk), image);
  }
}

test('a commit that replaces pages takes their size once, until the end of its checkpoint', () => {
  const database = new Database();
  const before = database.usedBytes;
  let peak = before;
  database.disk.fault = () => {
    peak = Math.max(peak, database.usedBytes);
    return null;
  };
  database.commit(IMAGE.changed);
  database.save();
  const peakPages = Math.ceil((peak - before) / PAGE_BYTES);
  assert.ok(peakPages > CHANGED_PAGES && peakPages < 1.1 * CHANGED_PAGES, `${peakPages} pages`);
  assert.equal(fileBytes(database.disk, SPILL), 0);
  database.checkStored(IMAGE.changed);
});

test('a checkpoint fits in the room that it owes, whatever else is in the temporary file', () => {
  for (const image of [IMAGE.thirds, IMAGE.rewritten]) {
    const database = new Database();
    const version = database.commit(image);
    const newer = database.apply(IMAGE.changed);
    database.leaveOwedRoom();
    database.save();
    database.checkVersion(version, image);
    database.checkVersion(newer, IMAGE.changed);
    // The later transaction's pages have moved to the start of the file.
    const { spilledBytes } = database.versions.usage;
    assert.ok(fileBytes(database.disk, SPILL) < spilledBytes + OVERHEAD_BYTES);
    database.checkStored(image);
  }
});

test('a checkpoint moves the versions of a reader out of its WAL', () => {
  const database = new Database();
  const older = database.commit(IMAGE.changed);
  database.versions.pin();
  database.commit(IMAGE.thirds);
  database.save();
  assert.equal(database.loans, 1);
  database.checkVersion(older, IMAGE.changed);
  database.checkStored(IMAGE.thirds);
});

test('a reader finds a page that a checkpoint moves during the read', (t) => {
  const database = new Database();
  const { main, versions } = database;
  database.commit(IMAGE.changed);
  const reader = new PageReader(versions.share, versions.readers.add(), main);
  reader.begin();
  database.commit(IMAGE.thirds);
  const read = t.mock.method(SpillFile.prototype, 'read');
  read.mock.mockImplementation(function (this: SpillFile, ...where): void {
    read.mock.restore();
    database.save();
    this.read(...where);
  });
  const into = Buffer.alloc(PAGE_BYTES);
  const replaced = versions
    .changedSince(versions.saved, reader.version)
    .filter((one) => isChangedBy(IMAGE.thirds, one));
  const page = replaced[replaced.length >> 2];
  reader.read((Number(page) - 1) * PAGE_BYTES, PAGE_BYTES, into, 0);
  assert.equal(database.loans, 1);
  assert.deepEqual(Uint8Array.from(into), pagesOf(IMAGE.changed)[Number(page) - 1]);
});

test('main.db shrinks after a VACUUM that has no room for a new file', () => {
  const database = new Database();
  database.commit(IMAGE.vacuumed);
  database.leaveOwedRoom();
  database.save();
  const { length } = pagesOf(IMAGE.vacuumed);
  assert.equal(fileBytes(database.disk, `${DIRECTORY}/main.db`), length * PAGE_BYTES);
  database.checkStored(IMAGE.vacuumed);
});

test('a checkpoint with few spilled pages takes the temporary file only for lack of room', () => {
  const links = [Infinity, 2 * PAGE_BYTES].map((spareBytes) => {
    const database = new Database();
    const { disk, versions } = database;
    applyImage(versions, { from: IMAGE.filled, to: IMAGE.changed, pagesMax: MEMORY_PAGES - 12 });
    versions.commit(versions.lastWrite);
    const { spilledBytes, unsavedPages } = versions.usage;
    assert.ok(
      spilledBytes > 0 && spilledBytes < (MEMORY_PAGES / 4) * PAGE_BYTES,
      `${spilledBytes}`,
    );
    disk.capacityBytes = database.usedBytes + unsavedPages * PAGE_BYTES + spareBytes;
    database.save();
    return database.loans;
  });
  assert.deepEqual(links, [0, 1]);
});

test('a checkpoint copies the spilled pages if the file system has no hard links', () => {
  const database = new Database();
  database.commit(IMAGE.changed);
  database.disk.fault = ({ operation }) => (operation === 'link' ? 'disk' : null);
  database.save();
  database.checkStored(IMAGE.changed);
});

test('commits and a power failure at any step of a checkpoint leave a whole state', () => {
  const found = new Set<number>();
  for (let steps = 0, isOver = false; !isOver; steps++) {
    const database = new Database();
    const { disk, versions } = database;
    const version = database.commit(IMAGE.changed);
    const outcomes = database.begin();
    for (let step = 0; step < steps; step++) clock.step();
    isOver = outcomes.length > 0;
    database.commit(IMAGE.thirds);
    database.checkVersion(database.commit(IMAGE.halves), IMAGE.halves);
    while (versions.trim());
    database.main.close();
    const image = lookWithSqlite(disk.fork());
    checkFile(open(disk.fork()), image);
    found.add(image);
    // The writes to the temporary file survive, and the removal of a name does not.
    disk.crash(({ kind }) => kind === 'name');
    const main = open(disk);
    checkFile(main, main.mark?.index === version ? IMAGE.changed : IMAGE.filled);
  }
  assert.deepEqual([...found], [IMAGE.filled, IMAGE.changed]);
});

test('a checkpoint that finds the disk full at any step keeps all versions', () => {
  for (let step = 1, isOver = false; !isOver; step++) {
    const database = new Database();
    const { disk, versions } = database;
    const older = database.commit(IMAGE.changed);
    versions.pin();
    const version = database.commit(IMAGE.thirds);
    const faults = fillAtStep(disk, step);
    const outcomes = database.begin();
    clock.drain();
    isOver = faults.length === 0;
    assert.ok(!isOver || database.loans === 1);
    disk.fault = null;
    assert.match(outcomes[0]?.error?.message ?? 'saved', /no space is left|saved/);
    while (versions.trim());
    database.checkVersion(older, IMAGE.changed);
    database.checkVersion(version, IMAGE.thirds);
    database.commit(IMAGE.halves);
    database.save();
    database.checkVersion(older, IMAGE.changed);
    database.checkStored(IMAGE.halves);
  }
});

test('a checkpoint that does not fit gives back the room that it has taken', () => {
  const database = new Database();
  database.commit(IMAGE.changed);
  database.apply(IMAGE.thirds);
  const before = database.usedBytes;
  database.disk.fault = ({ path }) => (path.endsWith('main.state.next') ? 'disk-full' : null);
  assert.throws(() => database.save(), { code: 'disk-full' });
  assert.equal(database.loans, 1);
  assert.ok(database.usedBytes <= before);
  database.checkVersion(database.versions.committed, IMAGE.changed);
});

test('a checkpoint uses and empties a real temporary file', async (t) => {
  const path = temporaryDirectory();
  const disk = new NodeDisk();
  const link = t.mock.method(disk, 'link');
  const main = await outcomeOf<MainFile>((done) =>
    MainFile.open({ disk, clock: SYSTEM_CLOCK, path }, done),
  );
  const versions = versionsOf(main, `${path}/versions.tmp`);
  for (const to of [IMAGE.filled, IMAGE.changed, IMAGE.thirds]) {
    versions.commit(applyImage(versions, { from: to - 1, to }));
    await outcomeOf((done) => main.checkpoint(versions, factsOf(1), done));
    while (versions.trim());
    checkFile(main, to);
    assert.equal(readFileSync(`${path}/versions.tmp`).length, 0);
  }
  assert.equal(link.mock.callCount(), 2);
  assert.deepEqual(disk.list(path), ['main.db', 'main.state', 'versions.tmp']);
  versions.close();
  main.close();
});

/**
 * Lets one call find the disk full. A step is another kind of change, or each 50th of a series. The
 * result gets that call.
 */
function fillAtStep(disk: MemoryDisk, step: number): string[] {
  const faults: string[] = [];
  let steps = 0;
  let lastKind = '';
  disk.fault = ({ operation, path, number }) => {
    const kind = `${operation} ${path}`;
    if (operation === 'read' || (kind === lastKind && number % 50 !== 0)) return null;
    lastKind = kind;
    if (++steps !== step) return null;
    faults.push(kind);
    return 'disk-full';
  };
  return faults;
}

function outcomeOf<T>(work: (done: (outcome: Outcome<T>) => void) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    work(({ error, result }) => (error === null ? resolve(result) : reject(error)));
  });
}

/** With increments, an ordinary checkpoint ends without a sync of its directory. */
function open(disk: MemoryDisk): MainFile {
  const place = { disk, clock, path: DIRECTORY, takesIncrements: () => true };
  return settle((done) => MainFile.open(place, done));
}

function versionsOf(main: MainFile, spillPath: string): PageVersions {
  const memoryBytes = MEMORY_PAGES * PAGE_BYTES;
  const options = { committed: 0, spillPath, memoryBytes, spillBytesMax: 2 ** 30 };
  return new PageVersions({ base: main, tail: main.tail, ...options });
}

/** Applies the differences of two images, in several entries. Returns the index of the last. */
function applyImage(
  versions: PageVersions,
  { from, to, pagesMax = Infinity }: { from: number; to: number; pagesMax?: number },
): number {
  const memory = new SharedArrayBuffer(2 * PAGE_BYTES);
  const body = new BodyWriter(memory);
  const differing = [...pagesOf(to).entries()].filter(([at, page]) => {
    const old = pagesOf(from)[at];
    return old === undefined || Buffer.compare(old, page) !== 0;
  });
  const chosen = differing.slice(0, pagesMax);
  for (const [count, [at, page]] of chosen.entries()) {
    new Uint8Array(memory).set(page, PAGE_BYTES);
    body.add(at + 1, 0, 1);
    if (count % ENTRY_PAGES === 0 || count === chosen.length - 1)
      versions.apply(versions.lastWrite + 1, body.take());
  }
  return versions.lastWrite;
}

function isChangedBy(image: number, page: number): boolean {
  return !isDeepStrictEqual(pagesOf(image - 1)[page - 1], pagesOf(image)[page - 1]);
}

function pagesOf(image: number): readonly Uint8Array[] {
  return IMAGES[image] ?? [];
}

function checkFile(main: MainFile, image: number): void {
  assert.equal(main.problem, null);
  assert.equal(main.pageCount, pagesOf(image).length);
  checkImage(image, (page, into) => main.read(page, into, 0));
}

function checkImage(image: number, read: (page: number, into: Uint8Array) => void): void {
  const into = new Uint8Array(PAGE_BYTES);
  for (const [at, page] of pagesOf(image).entries()) {
    read(at + 1, into);
    assert.ok(Buffer.compare(into, page) === 0, `page ${at + 1} differs from image ${image}`);
  }
}
