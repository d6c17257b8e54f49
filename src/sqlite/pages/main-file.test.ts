import assert from 'node:assert/strict';
import fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { DamagedPage, PAGE_BYTES } from './base-file.ts';
import { MainFile, type StateHash } from './main-file.ts';
import {
  checkOldPages,
  checkPages,
  clock,
  DIRECTORY,
  factsOf,
  lookWithSqlite,
  openState,
  record,
  RecordedVersions,
  save,
  settle,
  someImages,
  stateDisk,
  temporaryDirectory,
} from './state.suite.ts';

const MAIN = `${DIRECTORY}/main.db`;
const IMAGES = someImages(1, 13);

/** Opens a file, and from then on calls `look` before and after each step of its tasks. */
function openWatched(disk: MemoryDisk, look: (main: MainFile) => void): MainFile {
  let main: MainFile | null = null;
  const watched: Clock = {
    now: () => clock.now(),
    calendar: () => clock.calendar(),
    after: (delayMs, fire) => clock.after(delayMs, fire),
    soon: (run) => clock.soon(run),
    defer: (run) =>
      clock.defer(() => {
        if (main !== null) look(main);
        run();
        if (main !== null) look(main);
      }),
  };
  const place = { disk, clock: watched, path: DIRECTORY };
  main = settle<MainFile>((done) => MainFile.open(place, done));
  return main;
}

test('MainFile.checkpoint() writes a standard SQLite file whose content survives reopening', () => {
  const disk = stateDisk();
  const versions = new RecordedVersions(IMAGES);
  let main = openState(disk);
  assert.deepEqual([main.mark, main.problem, main.pageCount], [null, null, 0]);
  for (let version = 1; version < IMAGES.length; version++) {
    save(main, versions, version);
    assert.equal(checkPages(main, versions), version);
    assert.deepEqual([versions.onMain, versions.pins], [version, 0]);
    assert.deepEqual(disk.list(DIRECTORY), ['main.db', 'main.state']);
    assert.equal(lookWithSqlite(disk.fork()), version);
    if (version % 3 === 0) {
      main.close();
      disk.crash(() => true);
      main = openState(disk);
      assert.equal(checkPages(main, versions), version);
    }
  }
});

test('MainFile.checkpoint() lets no later version overtake one that waits', () => {
  const versions = new RecordedVersions(IMAGES);
  const main = openState(stateDisk());
  const saved: unknown[] = [];
  settle<null>((done) => {
    const ask = (version: number, then = (): void => {}): void => {
      versions.committed = version;
      main.checkpoint(versions, factsOf(version), ({ error, result }) => {
        saved.push(error ?? result.index);
        then();
        if (saved.length === 3) done({ error: null, result: null });
      });
    };
    ask(1, () => ask(3));
    ask(2);
  });
  assert.deepEqual(saved, [1, 2, 3]);
  assert.equal(checkPages(main, versions), 3);
});

test('MainFile.checkpoint() saves an empty database, and only metadata if no page changed', () => {
  const disk = stateDisk();
  const first = IMAGES[1] ?? [];
  const versions = new RecordedVersions([[], [], first, first]);
  let main = openState(disk);
  for (const version of [1, 2, 3]) {
    save(main, versions, version);
    assert.equal(checkPages(main, versions), version);
    main = openState(disk);
    assert.equal(checkPages(main, versions), version);
  }
});

test('MainFile.checkpoint() preserves pages for readers of the previous version', () => {
  const disk = stateDisk();
  const versions = new RecordedVersions(IMAGES);
  let version = 0;
  const main = openWatched(disk, (one) => checkOldPages(one, versions, versions.onMain));
  for (; version < IMAGES.length - 1; version++) save(main, versions, version + 1);
  assert.equal(checkPages(main, versions), version);
});

test('MainFile.sum belongs to MainFile.mark at each step of a checkpoint', () => {
  const versions = new RecordedVersions(IMAGES);
  const sums = new Map<number | undefined, number>();
  const main = openWatched(stateDisk(), ({ mark, sum }) => {
    assert.equal(sum, sums.get(mark?.index) ?? sum, `the sum of checkpoint ${mark?.index}`);
    sums.set(mark?.index, sum);
  });
  for (let version = 1; version < IMAGES.length; version++) {
    save(main, versions, version);
    assert.equal(main.sum, main.sums.sum);
  }
});

test('MainFile.checkpoint() works again after the disk was full at any of its calls', () => {
  const disk = stateDisk();
  const versions = new RecordedVersions(IMAGES);
  let main = openState(disk);
  for (let version = 1; version < 8; version++) {
    let isDone = false;
    // Test only every third disk call, because most are similar page writes.
    for (let call = version % 3; !isDone; call += 3) {
      const last = disk.calls + call;
      disk.fault = ({ number, operation }) =>
        number === last && operation !== 'read' ? 'disk-full' : null;
      try {
        save(main, versions, version);
        isDone = true;
      } catch (error) {
        assert.equal(Object(error).code, 'disk-full');
        checkOldPages(main, versions, versions.onMain);
        const found = checkPages(openState(disk.fork()), versions);
        assert([version - 1, version].includes(found), `recovered unexpected version ${found}`);
      }
    }
    // The attempt that succeeded has not reached its fault.
    disk.fault = null;
    assert.equal(checkPages(main, versions), version);
    main = openState(disk);
    assert.equal(checkPages(main, versions), version);
  }
});

test('MainFile.checkpoint() moves nothing damaged into main.db, and the next one works', () => {
  const disk = stateDisk();
  const versions = new RecordedVersions(IMAGES);
  const main = openState(disk);
  save(main, versions, 1);
  disk.fault = ({ operation }) => {
    if (operation !== 'rename') return null;
    disk.fault = null;
    disk.flip(`${DIRECTORY}/main.db-wal.tmp`, 50_000, 1);
    return null;
  };
  assert.throws(() => save(main, versions, 2), { code: 'corrupt' });
  checkOldPages(main, versions, 1);
  save(main, versions, 2);
  assert.equal(checkPages(openState(disk), versions), 2);
});

test('MainFile does nothing more after the disk failed', () => {
  const disk = stateDisk();
  const versions = new RecordedVersions(IMAGES);
  const main = openState(disk);
  disk.fault = ({ operation }) => (operation === 'sync' ? 'disk' : null);
  assert.throws(() => save(main, versions, 1), { code: 'disk' });
  disk.fault = null;
  const { calls } = disk;
  assert.throws(() => save(main, versions, 1), { code: 'disk' });
  assert.equal(disk.calls, calls);
});

/** Returns a disk with a checkpointed database of a few pages. */
function smallState(): { readonly disk: MemoryDisk; readonly versions: RecordedVersions } {
  const disk = stateDisk();
  const versions = new RecordedVersions(record(['CREATE TABLE t (a)', 'INSERT INTO t VALUES (1)']));
  const main = openState(disk);
  save(main, versions, 1);
  save(main, versions, 2);
  main.close();
  return { disk, versions };
}

test('MainFile.read() detects damage to any byte of main.db', () => {
  const { disk } = smallState();
  const main = openState(disk);
  const into = new Uint8Array(PAGE_BYTES);
  for (let at = 0; at < main.pageCount * PAGE_BYTES; at++) {
    const page = Math.floor(at / PAGE_BYTES) + 1;
    disk.flip(MAIN, at, 1 << (at % 8));
    assert.throws(() => main.read(page, into, 0), new DamagedPage(page));
    disk.flip(MAIN, at, 1 << (at % 8));
    if (at % 1000 === 0) main.read(page, into, 0);
  }
});

test('MainFile.open() detects damage to any byte of main.state, and a snapshot repairs it', () => {
  const { disk, versions } = smallState();
  const path = `${DIRECTORY}/main.state`;
  const facts = factsOf(2);
  const good = openState(disk);
  settle((done) => good.writeCopy('/data/copy', { versions, facts }, done));
  const size = disk.readAll(path).length;
  for (let at = 0; at < size; at++) {
    const copy = disk.fork();
    copy.flip(path, at, 1 << (at % 8));
    const main = openState(copy);
    assert.equal(main.mark, null);
    assert.match(main.problem ?? '', /^Cannot read the database state file: /);
    if (at % 32 > 0) continue;
    settle((done) => main.installCopy('/data/copy', versions, done));
    assert.deepEqual([checkPages(main, versions), main.problem], [2, null]);
  }
});

/** Lets a plain SQLite run `sql` on `main.db`. */
function edit(disk: MemoryDisk, sql: string): void {
  const path = `${temporaryDirectory()}/main.db`;
  fs.writeFileSync(path, disk.readAll(MAIN));
  const database = new DatabaseSync(path);
  database.exec(sql);
  database.close();
  disk.replace(MAIN, fs.readFileSync(path));
}

test('MainFile.open() says when another program changed or replaced main.db', () => {
  const { disk } = smallState();
  const old = disk.readAll(MAIN);

  const edited = disk.fork();
  edit(edited, 'CREATE TABLE mine (a)');
  assert.match(openState(edited).problem ?? '', /page 1 of main\.db/);

  const main = openState(disk);
  save(main, new RecordedVersions(IMAGES), 3);
  disk.replace(MAIN, old);
  assert.match(openState(disk).problem ?? '', /page 1 of main\.db/);
  disk.remove(MAIN);
  assert.equal(openState(disk).problem, 'main.db is missing');
  disk.remove(`${DIRECTORY}/main.state`);
  assert.deepEqual([openState(disk).problem, openState(disk).mark], [null, null]);
  disk.replace(MAIN, old);
  assert.equal(openState(disk).problem, 'main.state is missing');
});

test('MainFile.read() never returns a row that another program changed', () => {
  const { disk, versions } = smallState();
  edit(disk, 'UPDATE t SET a = 2');
  const main = openState(disk);
  const into = new Uint8Array(PAGE_BYTES);
  const damaged = [];
  for (let page = 1; page <= main.pageCount; page++) {
    try {
      main.read(page, into, 0);
      assert.equal(Buffer.compare(into, versions.page(page, 2)), 0);
    } catch (error) {
      assert(error instanceof DamagedPage);
      damaged.push(error.page);
    }
  }
  assert.equal(damaged.length, 1);
});

test('MainFile.hash() depends on the page contents, not on the checkpoint history', () => {
  const hashes = [[1, 5], [2, 3, 5], [5]].map((saved) => {
    const versions = new RecordedVersions(IMAGES);
    const main = openState(stateDisk());
    for (const version of saved) save(main, versions, version);
    return settle<StateHash>((done) => main.hash(done));
  });
  assert.equal(hashes[0]?.index, 5);
  assert.deepEqual(hashes[1], hashes[0]);
  assert.deepEqual(hashes[2], hashes[0]);
});

test('MainFile.checkpoint() fails if a damaged frame header ends the WAL early', () => {
  const disk = stateDisk();
  const versions = new RecordedVersions(IMAGES);
  const main = openState(disk);
  save(main, versions, 1);
  disk.fault = ({ operation }) => {
    if (operation !== 'rename') return null;
    disk.fault = null;
    // Corrupt the first WAL frame's commit field, so that the transaction seems to end there.
    disk.flip(`${DIRECTORY}/main.db-wal.tmp`, 36, 1);
    return null;
  };
  assert.throws(() => save(main, versions, 2), { code: 'corrupt' });
  save(main, versions, 2);
  assert.equal(checkPages(openState(disk), versions), 2);
});

test('MainFile.checkpoint() cuts no pages off a pinned version while the disk is low', () => {
  const disk = stateDisk();
  const whole = IMAGES.find(({ length }) => length > 1) ?? [];
  const versions = new RecordedVersions([[], whole, whole.slice(0, 1)]);
  const main = openState(disk);
  save(main, versions, 1);
  disk.capacityBytes = 30_000_000;
  const pin = versions.pin();
  assert.throws(() => save(main, versions, 2), { code: 'disk-full' });
  pin.release();
  save(main, versions, 2);
  assert.equal(main.pageCount, 1);
});
