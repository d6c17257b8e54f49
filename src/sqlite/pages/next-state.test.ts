// Tier: long

/** Tests version 2 of `main.state` through `MainFile`: its bytes, its cost, faults and damage. */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { DiskFault, MemoryDisk } from '../../base/disk/memory-disk.ts';
import { encodeText, toHex } from '../../base/pure/bytes.ts';
import { below, Sfc32 } from '../../base/pure/prng.ts';
import { PAGE_BYTES } from './base-file.ts';
import { MainFile } from './main-file.ts';
import { STATE_HEAD_BYTES } from './state-head.ts';
import { peekStateFile, readStateHead } from './state-increments.ts';
import {
  checkPages,
  clock,
  DIRECTORY,
  factsOf,
  type Images,
  openState,
  RecordedVersions,
  save,
  settle,
  stateDisk,
} from './state.suite.ts';

const PATH = `${DIRECTORY}/main.state`;

const GOLDEN = [
  '71756f726c737468 0200 a600000000000000 f900000000000000', // Magic number, version, two ends.
  '01000000 b85bbdf9 0200000000000000', // Increments, last checksum, index.
  '3e61626364616263 100127c6', // Start of the metadata, checksum of the head.
  `${'26e4d93a'.repeat(3)} ${'61626364'.repeat(9)}`, // The base: three pages, metadata, record.
  `1cd93e8f 24000000 0100000000000000 ${'01'.repeat(16)}`,
  '03000000 01000000 01010101 01010101 0101 0010 00 00 0200 71756f726c737461',
  '13000000 04 013e 00 24 01 26e4d93a 01 3ecee6e7', // An increment: one edit, two pages, record.
  `b85bbdf9 25000000 0200000000000000 ${'02'.repeat(16)}`,
  '03000000 02000000 01010101 01010101 0101 0010 00 00 0200 71756f726c737461',
];

/** Checkpoints that overwrite, grow, change no page, shrink, grow again, and replace `main.db`. */
const SIZES = [12, 12, 14, 0, 13, 14, 14, 14, 6, 6];
const IMAGES = imagesOf(SIZES);

/** Each version has its size in pages, and one changed page. With 0, it equals the one before. */
function imagesOf(sizes: readonly number[]): Images {
  const images: Uint8Array[][] = [[]];
  let last: Uint8Array[] = [];
  for (const [at, length] of sizes.entries()) {
    const fresh = new Uint8Array(PAGE_BYTES).fill(at + 1);
    const earlier = last;
    if (length > 0)
      last = Array.from({ length }, (_, page) => earlier[page] ?? fresh).with(at % length, fresh);
    images.push(last);
  }
  return images;
}

function open(disk: MemoryDisk): MainFile {
  const place = { disk, clock, path: DIRECTORY, takesIncrements: () => true };
  return settle((done) => MainFile.open(place, done));
}

function savedUpTo(last: number, images = IMAGES) {
  const disk = stateDisk();
  const main = open(disk);
  const versions = new RecordedVersions(images);
  for (let version = 1; version <= last; version++) save(main, versions, version);
  return { disk, main, versions };
}

function versionOn(disk: MemoryDisk): number {
  const main = open(disk);
  assert.equal(main.problem, null);
  const version = checkPages(main, new RecordedVersions(IMAGES));
  if (version > 0) assert.equal(peekStateFile(disk.open(PATH, 'existing')).index, version);
  return version;
}

function incrementsOn(disk: MemoryDisk): number | undefined {
  return readStateHead(disk.open(PATH, 'existing'))?.increments;
}

/** Lets one call of `work` fail, and ends the process unless the disk is only full. */
function failsAt(
  disk: MemoryDisk,
  { call, fault }: { call: number; fault: DiskFault },
  work: () => unknown,
): boolean {
  const number = disk.calls + call;
  let hasFailed = false;
  disk.fault = (made) => {
    if (hasFailed) return fault === 'disk-full' ? null : 'killed';
    hasFailed = made.number === number && made.operation !== 'read';
    return hasFailed ? fault : null;
  };
  try {
    work();
  } catch (error) {
    if (!hasFailed) throw error;
  }
  disk.fault = null;
  return hasFailed;
}

/** Yields the disk after each checkpoint has failed at each call, and after it has succeeded. */
function* interruptions(fault: DiskFault) {
  for (let to = 1; to < SIZES.length; to++) {
    const { disk: base, versions } = savedUpTo(to - 2);
    for (let call = 0, hasFailed = true; hasFailed; call++) {
      const disk = base.fork();
      const main = open(disk);
      // What the previous checkpoint has left unsynced can be lost too.
      if (to > 1) save(main, versions, to - 1);
      hasFailed = failsAt(disk, { call, fault }, () => save(main, versions, to));
      yield { disk, main, versions, to, allowed: hasFailed ? [to - 1, to] : [to] };
    }
  }
}

test('MainFile.checkpoint() writes the bytes of version 2', () => {
  const { disk, main, versions } = savedUpTo(0, imagesOf([3, 3]));
  for (const version of [1, 2]) {
    versions.committed = version;
    const metadata = encodeText(`${'>'.repeat(version - 1)}${'abcd'.repeat(9)}`);
    settle((done) => main.checkpoint(versions, { ...factsOf(version), metadata }, done));
  }
  assert.equal(toHex(disk.readAll(PATH)), GOLDEN.join('').replaceAll(' ', ''));
  assert.deepEqual(open(disk).mark, main.mark);
});

test('MainFile.checkpoint() adds a few bytes, however many pages and replies there are', () => {
  const { disk, main, versions } = savedUpTo(0, imagesOf(Array.from({ length: 40 }, () => 500)));
  const sizes: number[] = [];
  for (let version = 1; version <= 40; version++) {
    versions.committed = version;
    const replies = Array.from({ length: 6000 }, (_, at) => `the reply to ${version + at}`);
    const facts = { ...factsOf(version), metadata: encodeText(replies.join()) };
    const before = disk.exists(PATH) ? disk.readAll(PATH).subarray(STATE_HEAD_BYTES) : null;
    settle((done) => main.checkpoint(versions, facts, done));
    const after = disk.readAll(PATH).subarray(STATE_HEAD_BYTES);
    const isKept =
      before !== null && Buffer.compare(before, after.subarray(0, before.length)) === 0;
    sizes.push(after.length - (isKept ? before.length : 0));
    assert.deepEqual(open(disk).mark, main.mark);
  }
  // The first file, and one when the increments have cost as much.
  assert.equal(sizes.filter((bytes) => bytes > 300).length, 2, sizes.join());
});

test('MainFile.checkpoint() writes nothing if the files have its state', () => {
  const { disk, main, versions } = savedUpTo(2);
  const { calls } = disk;
  assert.equal(save(main, versions, 2).index, 2);
  assert.equal(disk.calls, calls);
  const mark = settle((done) => main.checkpoint(versions, factsOf(3), done));
  assert.deepEqual(open(disk).mark, mark);
});

test('MainFile.checkpoint() begins version 2 only when it may, and continues it', () => {
  const { disk, versions } = savedUpTo(0);
  const found = [openState, openState, open, open, openState].map((opener, at) => {
    save(opener(disk), versions, at + 1);
    assert.equal(versionOn(disk), at + 1);
    return incrementsOn(disk);
  });
  assert.deepEqual(found, [undefined, undefined, 0, 1, 2]);
});

test('MainFile has the old state or the new one after power cuts at any step', () => {
  const random = new Sfc32(1, 0);
  const losses = [
    () => true,
    ({ kind }: { kind: string }) => kind === 'sector',
    () => below(random, 2) === 0,
  ];
  for (const loses of losses)
    for (const { disk, versions, to, allowed } of interruptions('killed')) {
      disk.crash(loses);
      failsAt(disk, { call: below(random, 16), fault: 'killed' }, () => open(disk));
      disk.crash(loses);
      assert(allowed.includes(versionOn(disk)));
      save(open(disk), versions, to + 1);
      assert.equal(versionOn(disk), to + 1);
    }
});

test('MainFile keeps the state that it finds after a kill or a torn write, on a full disk', () => {
  for (const fault of ['killed', { wroteBytes: 30 }] as const)
    for (const { disk, allowed } of interruptions(fault)) {
      disk.kill();
      disk.capacityBytes = 0;
      const found = versionOn(disk);
      assert(allowed.includes(found));
      disk.crash(() => true);
      assert.equal(versionOn(disk), found);
    }
});

test('MainFile.checkpoint() succeeds after the disk was full at any step', () => {
  for (const { disk, main, versions, to, allowed } of interruptions('disk-full')) {
    assert(allowed.includes(versionOn(disk.fork())));
    save(main, versions, to + 1);
    disk.crash(() => true);
    assert.equal(versionOn(disk), to + 1);
  }
});

test('MainFile.open() takes no older state from a file that is damaged or cut anywhere', () => {
  // The last checkpoint changes no page, so `main.db` also fits the one before.
  const { disk } = savedUpTo(4);
  const bytes = disk.readAll(PATH);
  for (const [at, byte] of bytes.entries())
    for (const harmed of [bytes.with(at, byte ^ (1 << (at % 8))), bytes.subarray(0, at)]) {
      disk.replace(PATH, harmed);
      assert.match(String(open(disk).problem), /^Cannot read the database state file/, `at ${at}`);
    }
});

test('MainFile.open() refuses the increment of another attempt', () => {
  const images = imagesOf([12, 0, 0]);
  const { disk, main, versions } = savedUpTo(1, images);
  save(main, versions, 3);
  const other = savedUpTo(2, images).disk.readAll(PATH);
  other.set(disk.readAll(PATH).subarray(0, STATE_HEAD_BYTES));
  disk.replace(PATH, other);
  assert.match(String(open(disk).problem), /does not match its head/);
});

test('MainFile.checkpoint() writes anew a main.state that was deleted, cut or replaced', () => {
  const harms: ((disk: MemoryDisk) => void)[] = [
    (disk) => disk.remove(PATH),
    (disk) => disk.replace(PATH, disk.readAll(PATH).subarray(0, -1)),
    (disk) => disk.replace(PATH, new Uint8Array(PAGE_BYTES)),
  ];
  for (const harm of harms) {
    const { disk, main, versions } = savedUpTo(2);
    harm(disk);
    save(main, versions, 3);
    assert.equal(versionOn(disk), 3);
  }
});

test('MainFile.rewrite() repairs main.state instead of appending to it', () => {
  const { disk, main, versions } = savedUpTo(2);
  disk.flip(PATH, STATE_HEAD_BYTES, 1);
  settle((done) => main.rewrite('main.state', versions, done));
  assert.equal(versionOn(disk), 2);
});
