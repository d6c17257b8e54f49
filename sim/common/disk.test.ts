import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Disk, DiskFile } from '../../src/base/disk/disk.ts';
import { MemoryDisk } from '../../src/base/disk/memory-disk.ts';
import { MachineDisk } from './disk.ts';
import { Events } from './events.ts';
import { SECTOR_BYTES } from './inode.ts';
import { Lifetime } from './lifetime.ts';
import { Randomness, STREAM } from './random.ts';

interface Bench {
  readonly events: Events;
  readonly machine: MachineDisk;
  readonly lifetime: Lifetime;
}

function bench(seed: number): Bench {
  const events = new Events();
  const randomness = new Randomness(seed);
  const timing = randomness.stream(STREAM.diskTime, 0);
  const faultRandom = randomness.stream(STREAM.diskCrash, 0);
  const machine = new MachineDisk({ events, timing, faultRandom });
  machine.addDirectory('/data', 0);
  return { events, machine, lifetime: new Lifetime(events, 0, 0) };
}

test('a synced file in a synced directory survives every power loss', () => {
  for (let seed = 0; seed < 50; seed++) {
    const { events, machine, lifetime } = bench(seed);
    const disk = machine.mount(lifetime);
    const file = disk.open('/data/file', 'create');
    file.write(new Uint8Array(3000).fill(7), 0);
    file.sync();
    disk.syncDirectory('/data');
    file.write(new Uint8Array(3000).fill(9), 3000);
    machine.onPowerLoss(lifetime.time);
    const left = machine.mount(new Lifetime(events, 0, 1)).readAll('/data/file');
    assert.ok(left.length >= 3000);
    assert.ok(left.subarray(0, 3000).every((byte) => byte === 7));
  }
});

test('unsynced data is lost, kept or torn at sectors, depending on the seed', () => {
  const outcomes = new Set<string>();
  for (let seed = 0; seed < 200; seed++) {
    const { events, machine, lifetime } = bench(seed);
    const disk = machine.mount(lifetime);
    const file = disk.open('/data/file', 'create');
    file.write(new Uint8Array(4 * SECTOR_BYTES), 0);
    file.sync();
    disk.syncDirectory('/data');
    file.write(new Uint8Array(4 * SECTOR_BYTES).fill(1), 0);
    machine.onPowerLoss(lifetime.time);
    const left = machine.mount(new Lifetime(events, 0, 1)).readAll('/data/file');
    const sectors = [0, 1, 2, 3].map((at) => left[at * SECTOR_BYTES] ?? 0);
    for (let at = 0; at < left.length; at++) {
      assert.equal(left[at], sectors[Math.floor(at / SECTOR_BYTES)]);
    }
    outcomes.add(sectors.join(''));
  }
  assert.ok(
    outcomes.has('0000') && outcomes.has('1111') && outcomes.size > 6,
    [...outcomes].join(),
  );
});

test('a sync interrupted by a power loss guarantees nothing', () => {
  let kept = 0;
  for (let seed = 0; seed < 100; seed++) {
    const { events, machine, lifetime } = bench(seed);
    const disk = machine.mount(lifetime);
    const file = disk.open('/data/file', 'create');
    file.write(new Uint8Array(SECTOR_BYTES).fill(5), 0);
    disk.syncDirectory('/data');
    file.syncSoon(() => assert.fail('a sync completed after its process died'));
    lifetime.end();
    machine.onPowerLoss(lifetime.time);
    const left = machine.mount(new Lifetime(events, 0, 1)).readAll('/data/file');
    if (left.length > 0 && left[0] === 5) kept++;
  }
  assert.ok(kept > 5 && kept < 95, `the write survived in ${kept} of 100 runs`);
});

/** Cuts the power after a fast sync has completed while an earlier, slow one is still running. */
function overtaken(
  seed: number,
  directorySync: 'before' | 'during',
  sync: (disk: Disk, file: DiskFile, how: 'soon' | 'now') => void,
): Uint8Array | null {
  const { events, machine, lifetime } = bench(seed);
  const disk = machine.mount(lifetime);
  const file = disk.open('/data/file', 'create');
  if (directorySync === 'before') disk.syncDirectory('/data');
  file.write(new Uint8Array(SECTOR_BYTES).fill(5), 0);
  machine.condition.hangUntil = 10_000;
  sync(disk, file, 'soon');
  machine.condition.hangUntil = 0;
  sync(disk, file, 'now');
  lifetime.end();
  machine.onPowerLoss(lifetime.time);
  const after = machine.mount(new Lifetime(events, 0, 1));
  return after.exists('/data/file') ? after.readAll('/data/file') : null;
}

test('a completed directory sync is durable while an older one is still running', () => {
  for (let seed = 0; seed < 20; seed++) {
    const found = overtaken(seed, 'during', (disk, file, how) => {
      if (how === 'soon') {
        disk.syncDirectorySoon('/data', () =>
          assert.fail('a sync completed after its process died'),
        );
        return;
      }
      file.sync();
      disk.syncDirectory('/data');
    });
    assert.equal(found?.[0], 5, `seed ${seed}`);
  }
});

test('a completed file sync is durable while an older one is still running', () => {
  for (let seed = 0; seed < 20; seed++) {
    const found = overtaken(seed, 'before', (_disk, file, how) => {
      if (how === 'soon')
        file.syncSoon(() => assert.fail('a sync completed after its process died'));
      else file.sync();
    });
    assert.equal(found?.[0], 5, `seed ${seed}`);
  }
});

test('a process crash keeps unsynced writes in the page cache without making them durable', () => {
  const { events, machine, lifetime } = bench(1);
  const disk = machine.mount(lifetime);
  disk.open('/data/file', 'create').write(Uint8Array.of(1, 2, 3), 0);
  machine.onProcessEnd(events.now);
  assert.deepEqual([...machine.mount(lifetime).readAll('/data/file')], [1, 2, 3]);
  assert.equal(machine.find('/data/file')?.durableSize, 0);
});

test('after a failed sync, the next sync succeeds but the data is lost, as on Linux', () => {
  const { events, machine, lifetime } = bench(3);
  const disk = machine.mount(lifetime);
  const file = disk.open('/data/file', 'create');
  disk.syncDirectory('/data');
  file.write(new Uint8Array(SECTOR_BYTES).fill(5), 0);
  machine.condition.failNext = 'sync';
  assert.throws(() => file.sync(), /EIO/);
  file.sync();
  assert.equal(machine.mount(lifetime).readAll('/data/file')[0], 5);
  machine.settle(lifetime.time);
  assert.equal(machine.find('/data/file')?.durableContents()[0] ?? 0, 0);
  void events;
});

test('a lost write becomes visible after a power loss, even if the file was fully synced', () => {
  for (const how of ['lost', 'misdirected'] as const) {
    const { events, machine, lifetime } = bench(5);
    const disk = machine.mount(lifetime);
    const file = disk.open('/data/file', 'create');
    const bytes = Uint8Array.from({ length: 40 * SECTOR_BYTES }, (_, at) => 1 + (at >> 9));
    file.write(bytes, 0);
    file.sync();
    disk.syncDirectory('/data');
    machine.settle(lifetime.time);
    assert.notEqual(
      machine.damage(how, () => true),
      null,
    );
    assert.deepEqual(disk.readAll('/data/file'), bytes, 'the page cache must still hold the data');
    machine.onPowerLoss(lifetime.time);
    const left = machine.mount(new Lifetime(events, 0, 1)).readAll('/data/file');
    const zeros = left.filter((byte) => byte === 0).length;
    assert.equal(zeros, SECTOR_BYTES, how);
  }
});

test('a power loss removes a directory whose creation time is later than the power loss', () => {
  for (const isCreatedFirst of [true, false]) {
    const { events, machine, lifetime } = bench(1);
    const disk = machine.mount(lifetime);
    disk.syncDirectory('/data');
    disk.makeDirectory('/data/inner');
    assert.ok(lifetime.time > 0);
    machine.onPowerLoss(isCreatedFirst ? lifetime.time : lifetime.time / 2);
    assert.equal(machine.mount(new Lifetime(events, 0, 1)).exists('/data/inner'), isCreatedFirst);
  }
});

/** Each of these leaves `/data/kept/moved` with the byte 1, and the files `left` in `/data/new`. */
const MOVES: Record<string, { steps: (disk: Disk) => void; left: string[] }> = {
  'whose first name was never synced': {
    steps: (disk) => {
      createSynced(disk, '/data/new/file', 1);
      disk.rename('/data/new/file', '/data/kept/moved');
      disk.syncDirectory('/data/kept');
    },
    left: [],
  },
  'whose first name belonged to another file': {
    steps: (disk) => {
      createSynced(disk, '/data/new/file', 2);
      disk.syncDirectory('/data/new');
      disk.remove('/data/new/file');
      createSynced(disk, '/data/new/file', 1);
      disk.rename('/data/new/file', '/data/kept/moved');
      disk.syncDirectory('/data/kept');
    },
    left: [],
  },
  'whose first name is used again': {
    steps: (disk) => {
      createSynced(disk, '/data/new/file', 1);
      disk.rename('/data/new/file', '/data/kept/moved');
      createSynced(disk, '/data/new/file', 2);
      disk.syncDirectory('/data/new');
      disk.syncDirectory('/data/kept');
    },
    left: ['file'],
  },
};

for (const [which, { steps, left }] of Object.entries(MOVES))
  for (const crash of ['onProcessEnd', 'onPowerLoss', 'MemoryDisk.crash'] as const)
    test(`${crash}() keeps a synced move of a file ${which}`, () => {
      const { machine, lifetime } = bench(1);
      const memory = new MemoryDisk();
      const disk = crash === 'MemoryDisk.crash' ? memory : machine.mount(lifetime);
      disk.makeDirectory('/data/new');
      disk.makeDirectory('/data/kept');
      steps(disk);
      if (crash === 'MemoryDisk.crash') memory.crash(() => false);
      else machine[crash](lifetime.time);
      assert.deepEqual([...disk.readAll('/data/kept/moved')], [1]);
      assert.deepEqual(disk.list('/data/new'), left);
    });

test('onPowerLoss() may lose other files of the directory that a synced move has left', () => {
  const outcomes = new Set<boolean>();
  for (let seed = 0; seed < 20; seed++) {
    const { machine, lifetime } = bench(seed);
    const disk = machine.mount(lifetime);
    disk.makeDirectory('/data/new');
    createSynced(disk, '/data/new/other', 2);
    createSynced(disk, '/data/new/file', 1);
    disk.rename('/data/new/file', '/data/moved');
    disk.syncDirectory('/data');
    machine.onPowerLoss(lifetime.time);
    outcomes.add(disk.exists('/data/new/other'));
  }
  assert.equal(outcomes.size, 2);
});

function createSynced(disk: Disk, path: string, byte: number): void {
  const file = disk.open(path, 'create');
  file.write(Uint8Array.of(byte), 0);
  file.sync();
  file.close();
}
