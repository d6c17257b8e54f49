// Tier: long

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { statfsSync } from 'node:fs';
import { promisify } from 'node:util';

import { poll } from '../cluster/poll.ts';
import { Machines } from '../cluster/run/machines.ts';
import { repetitions } from '../soak.ts';
import { createVolumes } from './attached-machines.ts';
import { says } from './commands.ts';
import { processTests, sh } from './volume-test.ts';

const test = processTests(import.meta.filename, 'sqlite3 -version; mkfs.ext4 -V; losetup -f');

/** The line is then far above the marks of a full disk. The image is sparse. */
const DISK = `truncate -s 8G image; mkfs.ext4 -qm0 -E lazy_itable_init,lazy_journal_init image
  mkdir disk; mount -o loop,noinit_itable image disk`;

/** kubelet evicts pods below this. */
const EVICTION_PERCENT = 15;

/** Ten forks that left their files behind would fill the 1 % of the disk that is above the line. */
const BACKUPS = repetitions({ usual: 10, soak: 50 });
const UPLOAD_MIB = repetitions({ usual: 5, soak: 1 });

/** The history of so many uploads would fill the 3 % of the disk that are above kubelet's limit. */
const UPLOADS_MIN = 250 / UPLOAD_MIB;

const FILES = `head -c 6M /dev/urandom > large; ln large link; mkdir sub; echo 1 > sub/small
  sqlite3 old.db 'CREATE TABLE t AS SELECT randomblob(3e6)'
  sqlite3 app.db 'PRAGMA journal_mode = WAL; CREATE TABLE t (a)'`;

/** It never closes its database, so each fork has a WAL. */
const WRITER = `until (( n++ >= ${UPLOADS_MIN} )) && [ -e ../stop ]; do
    echo 'REPLACE INTO t (rowid, a) VALUES (1, randomblob(2e5));'
    head -c ${UPLOAD_MIB}M /dev/urandom > upload; sleep 0.5
  done | sqlite3 -bail app.db`;

const BACKUP = `cd backup; tar c . | wc -c; sqlite3 app.db '.backup ../copy.db'
  sqlite3 old.db 'PRAGMA integrity_check'`;

async function post(machines: Machines, action: string, request: object): Promise<string> {
  const body = JSON.stringify(request);
  const response = await fetch(`${machines.url(0)}/volumes/${action}`, { method: 'POST', body });
  const text = await response.text();
  assert.ok(response.ok, text);
  return text;
}

function percentFree(machines: Machines): number {
  const { bavail, blocks } = statfsSync(machines.path(0, 'disk'));
  return (100 * bavail) / blocks;
}

/** Another program fills the disk. */
async function fillTo(machines: Machines, percent: number): Promise<void> {
  const { bavail, blocks, bsize } = statfsSync(machines.path(0, 'disk'));
  const bytes = Math.floor(bavail - (blocks * percent) / 100) * bsize;
  await sh(machines.path(0, 'disk'), `fallocate -l ${bytes} other-${percent}`);
}

async function start(machines: Machines, ...flags: string[]): Promise<string> {
  const home = machines.path(0);
  await sh(home, `${DISK}; mkdir archive`);
  machines.start(0, ['--data', 'disk/node', '--keep-free', '17%', ...flags], null);
  await createVolumes(machines, ['shop', 'real']);
  await inVolume(machines, 'real', 'head -c 60M /dev/urandom > real/large');
  await says(machines, 'volume drop real', /To undo this/);
  await fillTo(machines, 18);
  return home;
}

async function inVolume(machines: Machines, volume: string, script: string): Promise<void> {
  await says(machines, `volume mount ${volume} ${volume} --data disk/node`);
  await sh(machines.path(0), script);
  await says(machines, `volume unmount ${volume} --data disk/node`);
}

test('backups by fork beside a busy volume stay above the limit of kubelet', async () => {
  await using machines = await Machines.make(1);
  const home = await start(machines);
  await post(machines, 'fork', { volume: 'shop', copy: 'empty' });
  await inVolume(machines, 'empty', 'ls empty');
  assert.match(await post(machines, 'drop', { volume: 'empty' }), /"id":null/);
  await says(machines, 'volume mount shop shop --data disk/node');
  await sh(`${home}/shop`, FILES);
  const writing = promisify(execFile)('bash', ['--norc', '-ec', WRITER], { cwd: `${home}/shop` });
  let lowest = 100;
  using _watch = setInterval(() => (lowest = Math.min(lowest, percentFree(machines))), 20);
  for (let round = 0; round < BACKUPS; round++) {
    await post(machines, 'fork', { volume: 'shop', copy: 'backup' });
    await inVolume(machines, 'backup', BACKUP);
    assert.match(await post(machines, 'drop', { volume: 'backup' }), /"id":null/);
  }
  await sh(home, 'touch stop');
  await writing;
  assert.ok(lowest > EVICTION_PERCENT, `only ${lowest} % were free`);
  await says(machines, 'volume undrop real');
});

test('an idle node gives way to another program, says so, and refuses nothing', async () => {
  await using machines = await Machines.make(1);
  await start(machines, '--archive', `file://${machines.path(0, 'archive')}`);
  await fillTo(machines, 16.5);
  await poll('the line', () => percentFree(machines) >= 17 || null);
  await fillTo(machines, 10);
  await inVolume(machines, 'shop', `cd shop; ${FILES}`);
  await says(machines, 'volume fork shop copy');
  await says(machines, 'volume drop copy', /^0: .*no undo.*unchanged copy of shop/s);
  await says(machines, 'volume erase shop --yes', /^1: .*Drop it first/);
  await says(machines, 'volume drop shop', /^0: .*may be final.*--keep-free/s);
  await says(
    machines,
    'doctor cluster',
    /^(?=.*MiB less than --keep-free)(?=.*volume real .*undo)/s,
  );
  await says(machines, 'volume erase real', /^[12]: .*--yes/);
  await says(machines, 'volume erase real --yes', /^0: Erased.*archive keeps/s);
  await says(machines, 'volume undrop real', /^1: .*no such dropped volume/);
  assert.doesNotMatch(
    String(machines.programs[0]?.stderr),
    /archive has a gap|Cannot write the archive/,
  );
});
