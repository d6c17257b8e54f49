import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { DirectoryLock } from '../../base/disk/lock.ts';
import { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { replaceFile } from '../../base/disk/replace-file.ts';
import { encodeText } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { Sfc32 } from '../../base/pure/prng.ts';
import { DataDirectory, type DirectoryOptions } from './directory.ts';

const CLUSTER = '00112233445566778899aabbccddeeff';

function optionsOn(disk: MemoryDisk): DirectoryOptions {
  const random = new Sfc32(1, 2);
  return { disk, path: '/data', node: 'a', cluster: null, random, createdBy: '1.2.3' };
}

test('DataDirectory.open() creates a directory with an identity file and reopens it', () => {
  const disk = new MemoryDisk();
  const made = DataDirectory.open(optionsOn(disk));
  assert.equal(made.created, true);
  assert.match(made.incarnation, /^[0-9a-f]{16}$/);
  assert.deepEqual(disk.list('/data'), ['databases', 'journal', 'quorlite.json', 'snapshots']);
  disk.crash(() => true);
  const found = DataDirectory.open({ ...optionsOn(disk), random: new Sfc32(9, 9) });
  assert.equal(found.created, false);
  assert.equal(found.incarnation, made.incarnation);
  assert.equal(found.databasePath(12), '/data/databases/12');
  assert(disk.exists('/data/databases/12'));
});

test('DataDirectory reads the golden fields of a succession, and keeps them', () => {
  const lineage = {
    predecessors: [{ cluster: 'c0', atMs: 1, survivor: 'd1', address: 'a:1' }],
    successor: { cluster: 'c2', atMs: 2, lastWriteMs: 3 },
    recoveredCopies: ['c3'],
    absentMembers: [{ incarnation: 'd2', absence: 'empty' }],
  };
  const disk = new MemoryDisk();
  DataDirectory.open(optionsOn(disk));
  const stored = { formatVersion: 2, clusterId: 'c1', nodeId: 'a', incarnation: 'd1', ...lineage };
  replaceFile(disk, '/data/quorlite.json', encodeText(JSON.stringify(stored)));
  DataDirectory.open(optionsOn(disk)).note({ join: [] });
  disk.crash(() => true);
  const { notes } = DataDirectory.open(optionsOn(disk));
  assert.deepEqual(notes, { join: [], clone: null, formerCluster: null, ...lineage });
});

test('the directory of a removed node is reset, even if a crash interrupts the reset', () => {
  for (let faultAt = 1; ; faultAt++) {
    const disk = new MemoryDisk();
    const { incarnation } = DataDirectory.open(optionsOn(disk));
    const left = DataDirectory.open(optionsOn(disk));
    left.setCluster(CLUSTER);
    for (const path of ['meta', 'journal/1', `databases/1/main.db`]) {
      left.databasePath(1);
      disk.open(`/data/${path}`, 'create').close();
    }
    left.leaveCluster(['b:1']);
    let operations = 0;
    disk.fault = () => (++operations >= faultAt ? 'killed' : null);
    const options = { ...optionsOn(disk), random: new Sfc32(3, 4) };
    let isInterrupted = false;
    try {
      DataDirectory.open(options);
    } catch {
      isInterrupted = true;
    }
    disk.fault = () => null;
    disk.crash(() => faultAt % 2 === 0);
    const next = DataDirectory.open(options);
    assert.notEqual(next.incarnation, incarnation);
    assert.deepEqual([next.cluster, next.groups, disk.list('/data/journal')], [null, [], []]);
    assert(!disk.exists('/data/meta'));
    assert.deepEqual(next.rejoin, ['b:1']);
    next.setCluster(CLUSTER);
    assert.deepEqual(DataDirectory.open(options).rejoin, []);
    if (!isInterrupted) return;
  }
});

test('a directory is synced before use, even if a killed process created it', () => {
  const disk = new MemoryDisk();
  const synced = new Set<string>();
  let isDead = false;
  disk.fault = ({ operation, path }) => {
    isDead ||= path === '/srv/data/databases';
    if (isDead) return 'killed';
    if (operation === 'sync-directory') synced.add(path);
    return null;
  };
  const options = { ...optionsOn(disk), path: '/srv/data' };
  assert.throws(() => DataDirectory.open(options).databasePath(1));
  assert.deepEqual([...synced].sort(), ['/', '/srv', '/srv/data']);
  isDead = false;
  disk.fault = ({ operation, path }) => {
    if (operation === 'sync-directory') synced.add(path);
    return null;
  };
  disk.kill();
  DataDirectory.open(options).databasePath(1);
  assert(synced.has('/srv/data/databases'));
});

test('open() tolerates a parent directory that it is not allowed to sync', () => {
  for (const code of ['EACCES', 'EINVAL', 'EIO']) {
    const disk = new MemoryDisk();
    const sync = disk.syncDirectory.bind(disk);
    disk.syncDirectory = (path) => {
      if (path !== '/') return sync(path);
      const cause = Object.assign(new Error(code), { code });
      throw new QuorliteError('disk', 'Cannot sync directory /', { cause });
    };
    const open = (): DataDirectory => DataDirectory.open(optionsOn(disk));
    if (code === 'EIO') assert.throws(open, { code: 'disk' });
    else assert.equal(open().created, true);
  }
});

test('setCluster() is durable, and a different cluster id is then rejected', () => {
  const disk = new MemoryDisk();
  const directory = DataDirectory.open(optionsOn(disk));
  directory.setCluster(CLUSTER);
  directory.setCluster(CLUSTER);
  disk.crash(() => true);
  const found = DataDirectory.open(optionsOn(disk));
  assert.equal(found.cluster, CLUSTER);
  const other = 'f'.repeat(32);
  assert.throws(() => found.setCluster(other), { code: 'wrong-cluster' });
  const options = { ...optionsOn(disk), cluster: other };
  assert.throws(() => DataDirectory.open(options), { code: 'wrong-cluster' });
});

test('DataDirectory.open() rejects a wrong node id and a bad or missing quorlite.json', () => {
  const disk = new MemoryDisk();
  DataDirectory.open(optionsOn(disk));
  const file = '/data/quorlite.json';
  const other = { ...optionsOn(disk), node: 'b' };
  assert.throws(() => DataDirectory.open(other), { code: 'configuration', message: /node a$/ });
  for (const [formatVersion, message] of [
    [3, /made by quorlite 9\.0\.0 with format 3/],
    [1, /Start the node with this release, which upgrades/],
  ] as const) {
    disk.replace(file, encodeText(JSON.stringify({ formatVersion, createdBy: '9.0.0' })));
    const expected = { code: 'wrong-version', message };
    assert.throws(() => DataDirectory.open(optionsOn(disk)), expected);
  }
  disk.replace(file, encodeText('{'));
  assert.throws(() => DataDirectory.open(optionsOn(disk)), { code: 'corrupt' });
  disk.remove(file);
  assert.throws(() => DataDirectory.open(optionsOn(disk)), { code: 'configuration' });
});

test('DirectoryLock.acquire() is exclusive, names the holder, and is released on exit', () => {
  const directory = fs.mkdtempSync(`${os.tmpdir()}/quorlite-lock-`);
  try {
    const path = `${directory}/lock`;
    const first = DirectoryLock.acquire(path);
    const held = { code: 'locked', message: new RegExp(`this process has .*${process.pid}`) };
    assert.throws(() => DirectoryLock.acquire(path), held);
    first.close();
    DirectoryLock.acquire(path).close();
    // Run a child process that is killed while it holds the lock.
    const module = new URL('../../base/disk/lock.ts', import.meta.url).href;
    const script = `const { DirectoryLock } = await import('${module}');
      globalThis.held = DirectoryLock.acquire(${JSON.stringify(path)});
      process.kill(process.pid, 'SIGKILL');`;
    const child = spawnSync(process.execPath, ['--input-type=module', '-e', script]);
    assert.equal(child.signal, 'SIGKILL');
    DirectoryLock.acquire(path).close();
    const barred = { code: 'disk', message: /^Cannot lock .*Check write permissions/ };
    assert.throws(() => DirectoryLock.acquire(`${directory}/no/lock`), barred);
  } finally {
    fs.rmSync(directory, { recursive: true });
  }
});

test('DirectoryLock.acquire() needs no room', (t) => {
  const directory = fs.mkdtempSync(`${os.tmpdir()}/quorlite-lock-`);
  t.after(() => fs.rmSync(directory, { recursive: true }));
  const path = `${directory}/lock`;
  DirectoryLock.acquire(path).close();
  t.mock.method(DatabaseSync.prototype, 'exec', function (this: DatabaseSync, sql: string) {
    for (const one of sql.split(';')) {
      if (one.includes('COMMIT')) throw Object.assign(new Error('disk is full'), { errcode: 13 });
      this.prepare(one).run();
    }
  });
  using _held = DirectoryLock.acquire(path);
  const refusal = { code: 'locked', message: /another process uses/ };
  assert.throws(() => DirectoryLock.acquire(path), refusal);
});

test('DirectoryLock.acquire() repairs a torn lock file but not an unrelated file', () => {
  const directory = fs.mkdtempSync(`${os.tmpdir()}/quorlite-lock-`);
  try {
    const path = `${directory}/lock`;
    DirectoryLock.acquire(path).close();
    const whole = fs.readFileSync(path);
    const torn = [new Uint8Array(whole.length), whole.subarray(0, 100)];
    for (let lost = 0; lost < whole.length; lost += 512) {
      torn.push(Uint8Array.from(whole).fill(0, lost, lost + 512));
    }
    for (const bytes of torn) {
      fs.writeFileSync(path, bytes);
      using held = DirectoryLock.acquire(path);
      assert.throws(() => DirectoryLock.acquire(path), { code: 'locked' });
      held.close();
    }
    const text = 'somebody else has a use for this file';
    fs.writeFileSync(path, text);
    assert.throws(() => DirectoryLock.acquire(path), { code: 'disk' });
    assert.equal(fs.readFileSync(path, 'utf8'), text);
  } finally {
    fs.rmSync(directory, { recursive: true });
  }
});

test('DataDirectory.open() reports an unreadable identity file as a disk error', () => {
  const disk = new MemoryDisk();
  DataDirectory.open(optionsOn(disk));
  disk.fault = ({ operation }) => (operation === 'read' ? 'disk' : null);
  assert.throws(() => DataDirectory.open(optionsOn(disk)), { code: 'disk' });
});

test('leaveCluster() takes the room for its note from the databases if the disk is full', () => {
  const disk = new MemoryDisk();
  const directory = DataDirectory.open(optionsOn(disk));
  directory.setCluster(CLUSTER);
  for (const group of [0, 1])
    replaceFile(disk, `${directory.databasePath(group)}/main.db`, new Uint8Array(4096));
  disk.capacityBytes = 2 * 4096 + disk.readAll('/data/quorlite.json').length;
  directory.leaveCluster(['b:1']);
  assert.deepEqual(directory.groups, [0]);
  const next = DataDirectory.open(optionsOn(disk));
  assert.deepEqual([next.cluster, next.groups, next.rejoin], [null, [], ['b:1']]);
});
