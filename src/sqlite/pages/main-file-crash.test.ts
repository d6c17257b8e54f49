// Tier: long

/**
 * Simulates crashes during checkpoints and snapshot installs. A crash may lose any data that was
 * not synced. Recovery must still find either the old or the new database, even if recovery itself
 * crashes and is repeated. Standard SQLite must also see the old or the new database if it opens
 * the file before recovery. Set PAGES_CRASH_SEEDS=100 for a longer test, which takes minutes.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { below, type Random, Sfc32 } from '../../base/pure/prng.ts';
import type { MainFile } from './main-file.ts';
import {
  checkPages,
  DIRECTORY,
  factsOf,
  type Images,
  lookWithSqlite,
  openState,
  RecordedVersions,
  save,
  settle,
  someImages,
  stateDisk,
  temporaryDirectory,
} from './state.suite.ts';

const SEEDS = Number(process.env['PAGES_CRASH_SEEDS'] ?? 1);
const HAS_SHELL = spawnSync('sqlite3', ['--version']).status === 0;
const COPY = '/data/copy';

/** An operation that updates the database files from version `from` to version `to`. */
interface Change {
  readonly from: number;
  readonly to: number;
  readonly run: (main: MainFile, versions: RecordedVersions) => unknown;
}

/** Runs `work`, and simulates a crash after `end` disk calls. Returns whether it crashed. */
function dies(disk: MemoryDisk, end: number, work: () => unknown): boolean {
  const last = disk.calls + end;
  let died = false;
  disk.fault = ({ number, operation }) => {
    died ||= number >= last && operation !== 'read';
    return died ? 'killed' : null;
  };
  try {
    work();
  } catch (error) {
    if (!died) throw error;
  }
  disk.fault = null;
  return died;
}

function check(disk: MemoryDisk, images: Images, change: Change): MainFile {
  const main = openState(disk);
  assert.equal(main.problem, null);
  const found = checkPages(main, new RecordedVersions(images));
  assert([change.from, change.to].includes(found), `recovered unexpected version ${found}`);
  return main;
}

interface Place {
  readonly images: Images;
  readonly base: MemoryDisk;
  readonly random: Random;
}

/** Picks the disk calls to crash at: the first few, the last few, and a sample of the others. */
function someCalls({ images, base, random }: Place, { from, run }: Change): number[] {
  const disk = base.fork();
  const main = openState(disk);
  const before = disk.calls;
  const versions = new RecordedVersions(images);
  versions.committed = from;
  run(main, versions);
  const calls = disk.calls - before;
  return Array.from({ length: calls }, (_, call) => call).filter(
    (call) => call < 16 || call > calls - 8 || below(random, 16) === 0,
  );
}

/** Runs `change`, simulates a crash after `end` disk calls, and checks recovery. */
function dieIn(change: Change, end: number, { images, base, random }: Place): void {
  const disk = base.fork();
  const main = openState(disk);
  const versions = new RecordedVersions(images);
  versions.committed = change.from;
  assert(dies(disk, end, () => change.run(main, versions)));

  const killed = disk.fork();
  const looked = lookWithSqlite(killed, HAS_SHELL && end % 8 === 0 ? 'shell' : 'library');
  assert([change.from, change.to].includes(looked), `SQLite found unexpected version ${looked}`);
  const found = check(killed, images, change).mark?.index;
  // Crash again. Recovery must find the same state, because a node may by now have deleted the log
  // entries that led to that state.
  killed.crash(() => true);
  assert.equal(check(killed, images, change).mark?.index, found);

  const lostPercent = [0, 50, 90, 100][below(random, 4)] ?? 0;
  disk.crash(() => below(random, 100) < lostPercent);
  if (dies(disk, below(random, 20), () => openState(disk))) {
    if (below(random, 2) === 0) disk.kill();
    else disk.crash(() => below(random, 100) < lostPercent);
  }
  const again = check(disk, images, change);
  versions.reset({ committed: again.mark?.index ?? 0 });
  save(again, versions, images.length - 1);
  assert.equal(checkPages(again, versions), images.length - 1);
}

test('MainFile has the old state or the new one after a crash at any call of the disk', () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Sfc32(seed, 7);
    const images = someImages(seed, 7, 1000);
    const base = stateDisk();
    const main = openState(base);
    const versions = new RecordedVersions(images);
    const place = { images, base, random };
    for (let from = 0; from < images.length - 1; from++) {
      crashEverywhere(place, {
        from,
        to: from + 1,
        run: (state, old) => save(state, old, from + 1),
      });
      save(main, versions, from + 1);
      if (from !== 2) continue;
      settle((done) => main.writeCopy(COPY, { versions, facts: factsOf(3) }, done));
    }
    const install: Change['run'] = (state, old) =>
      settle((done) => state.installCopy(COPY, old, done));
    crashEverywhere(place, { from: images.length - 1, to: 3, run: install });
  }
});

function crashEverywhere(place: Place, change: Change): void {
  for (const end of someCalls(place, change)) {
    try {
      dieIn(change, end, place);
    } catch (cause) {
      throw new Error(
        `Failed after a crash at disk call ${end}, going from ` +
          `version ${change.from} to ${change.to}`,
        { cause },
      );
    }
  }
}

test('the state that MainFile recovers after a crash survives a power loss', () => {
  const images = someImages(1, 2, 10);
  // Add a version that is identical to the last one. Saving it changes no page contents, only the
  // stored log index and metadata.
  const versions = new RecordedVersions([...images, ...images.slice(-1)]);
  const last = images.length;
  const base = stateDisk();
  save(openState(base), versions, last - 1);
  const found = new Set<number | undefined>();
  for (let end = 0, died = true; died; end++) {
    const disk = base.fork();
    const main = openState(disk);
    died = dies(disk, end, () => save(main, versions, last));
    disk.kill();
    const index = openState(disk).mark?.index;
    found.add(index);
    disk.crash(() => true);
    assert.equal(
      openState(disk).mark?.index,
      index,
      `Wrong index after a crash before disk call ${end}`,
    );
  }
  assert.deepEqual([...found], [last - 1, last]);
});

test('MainFile.checkpoint() removes the WAL of a sqlite3 shell when it replaces main.db', () => {
  const images = someImages(1, 2, 1000);
  const versions = new RecordedVersions([...images, ...someImages(2, 2, 1000).slice(1)]);
  const disk = stateDisk();
  const main = openState(disk);
  save(main, versions, 1);
  const path = `${temporaryDirectory()}/main.db`;
  fs.writeFileSync(path, disk.readAll(`${DIRECTORY}/main.db`));
  const shell = new DatabaseSync(path);
  shell.exec('UPDATE version SET number = 99; CREATE TABLE mine (a)');
  disk.replace(`${DIRECTORY}/main.db-wal`, fs.readFileSync(`${path}-wal`));
  shell.close();
  assert.equal(lookWithSqlite(disk.fork()), 99);
  let isReplaced = false;
  disk.fault = ({ operation, path: file }) => {
    if (isReplaced) return 'killed';
    isReplaced = operation === 'rename' && file.endsWith('main.db.tmp');
    return null;
  };
  assert.throws(() => save(main, versions, 3), /the process died/);
  disk.fault = null;
  assert.equal(lookWithSqlite(disk.fork()), 1);
  assert.equal(checkPages(openState(disk), versions), 3);
});
