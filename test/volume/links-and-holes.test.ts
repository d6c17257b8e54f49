// Tier: long

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';

import { readVersion } from '../../src/application/launch/inspection.ts';
import { readVariables } from '../../src/application/launch/profile/variables-file.ts';
import { loggerOfWarnings } from '../../src/base/pure/logger.ts';
import { pagesBeside, saveAsPlainFile } from '../../src/cli/archive/plain-file.ts';
import { save } from '../../src/cli/backup/save.ts';
import { databasesOf } from '../../src/cli/drivers/databases.ts';
import { DiskFiles } from '../../src/cli/drivers/local-files.ts';
import { ExportFolder } from '../../src/cli/volume/export-folder.ts';
import { openFolder } from '../../src/cli/volume/folder-source.ts';
import { Unpacker } from '../../src/cli/volume/unpack.ts';
import { NO_VOLUME_SETTINGS } from '../../src/sqlite/request/volume-settings.ts';
import { AccessCopier } from '../../src/volume/fuse/copy-access.ts';
import { attributesAt } from '../../src/volume/fuse/disk-files.ts';
import { ExcludedDirectory } from '../../src/volume/fuse/excluded-directory.ts';
import { FolderCover } from '../../src/volume/mount/folder-cover.ts';
import { prepareFolder } from '../../src/volume/mount/folder-guard.ts';
import { bind } from '../../src/volume/mount/mounts.ts';
import { NOTE } from '../../src/volume/mount/note.ts';
import { encodeUpload } from '../../src/volume/service/manage/upload.ts';
import { MAIN } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { createVolumes } from './attached-machines.ts';
import { NOBODY, processTests, sh } from './volume-test.ts';

const test = processTests(import.meta.filename, `${NOBODY} true; perl -v`);

const FOLDERS = `mount -t tmpfs -o mode=755 none /mnt; cd /mnt; mkdir -m 700 closed closed/empty
  echo A=1 > closed/f; echo 1 > closed/version; mkdir user; chown 65534 user; cd user
  ${NOBODY} sh -c 'ln -s ../closed bad; mkdir own; echo 2 > own/version; ln -s own current'
  ln -s ../closed good`;

const FOREIGN = /symbolic link .*belongs to the user 65534.*chown -h/;

/** Prints where each range of data in a file begins and ends, in whole MiB. */
const RANGES = `perl -e 'open F, shift; while ($a = sysseek F, $b, 3) {
  $b = sysseek F, $a, 4; printf "%.0f-%.0f ", $a / 2**20, $b / 2**20 }'`;

const ACCOUNT = { uid: 65_534, gid: 65_534, login: null };

function makeDatabase(file: string): void {
  using database = new DatabaseSync(file);
  database.exec('CREATE TABLE t (a)');
}

test("root follows its own links, and a user's only to that user's files", async () => {
  await sh('/', `${FOLDERS}; ${NOBODY} ln -s good chained; ${NOBODY} ln -s own/../.. up`);
  for (const link of ['bad', 'chained', 'up/closed']) {
    const path = `/mnt/user/${link}`;
    await assert.rejects(readVersion(`${path}/version`), FOREIGN);
    await assert.rejects(readVariables(`${path}/f`), FOREIGN);
    await assert.rejects(
      openFolder(path, {}, () => {}),
      FOREIGN,
    );
    assert.match(String(await prepareFolder(`${path}/new`, 'run')), FOREIGN);
    assert.match(String(await prepareFolder(`${path}/empty`, 'attached')), FOREIGN);
    assert.match(String(await bind('/mnt/user/own', path, new AbortController().signal)), FOREIGN);
  }
  await sh('/mnt/user', `${NOBODY} ln -s missing/../../closed detour`);
  await assert.rejects(
    openFolder('/mnt/user/detour', {}, () => {}),
    /ENOENT/,
  );
  const root = '/proc/self/root';
  await assert.rejects(readVersion(`${root}/mnt/user/bad/version`), FOREIGN);
  assert.equal(await readVersion('/mnt/user/good/version'), '1');
  assert.equal(await readVersion('/mnt/user/current/version'), '2');
});

test('a cover does not show the target of a link in place of the note', async () => {
  await sh('/', `${FOLDERS}; ${NOBODY} ln -s /mnt/closed/f own/${NOTE}`);
  const logger = loggerOfWarnings(() => {});
  await new FolderCover('/mnt/user/own', { mayCover: true, logger }).apply();
  await assert.rejects(sh('/mnt', `${NOBODY} cat user/own/${NOTE}`), /Permission denied/);
});

test('a directory that becomes a link during a move-in is not read', async () => {
  await sh('/', `${FOLDERS}; rm bad good current; seq 100000 > own/version`);
  const { entries } = await openFolder('/mnt/user', {}, () => {});
  // The start of a file is read with its entry, and the rest of a large one later.
  const listed = (await openFolder('/mnt/user', {}, () => {})).entries[Symbol.asyncIterator]();
  await listed.next();
  await listed.next();
  const file = (await Array.fromAsync(entries)).find(({ path }) => path === 'own/version');
  assert.ok(file);
  await sh('/mnt/user', `mv own old; ${NOBODY} ln -s ../closed own`);
  await assert.rejects(buffer(file.read()), /a symbolic link is in its place/);
  await assert.rejects(listed.next(), /a symbolic link is in its place/);
});

test('excluded files are not written or removed behind a link', async () => {
  await sh('/', FOLDERS);
  const volume = {
    name: 'v',
    path: '',
    scratch: '',
    local: '/mnt/user',
    excluded: ['**/*'],
    settings: NO_VOLUME_SETTINGS,
  };
  const excluded = new ExcludedDirectory(volume, null as never);
  excluded.remove('bad/f');
  excluded.create('bad/new', { ...attributesAt(Buffer.from('/mnt')), xattrs: new Map() });
  assert.deepEqual(fs.readdirSync('/mnt/closed').sort(), ['empty', 'f', 'version']);
});

test('the owner of its target cannot redirect an export', async () => {
  await sh('/', `${FOLDERS}; rm own/version`);
  using folder = await ExportFolder.take('/mnt/user/own');
  await assert.rejects(sh('/mnt/user', `${NOBODY} ln -s / own/link`), /Permission denied/);
  await sh('/mnt/user', `${NOBODY} sh -c 'mv own old; mv bad own'`);
  folder.abandon();
  assert.equal(await sh('/mnt', 'cat closed/f; ls user/old; stat -c %u user/old'), 'A=1\n65534');
});

test("an export reads no other folder's metadata under the name of its target", async () => {
  await sh('/', FOLDERS);
  using folder = await ExportFolder.take('/mnt/user/out');
  const databases = new Map([['', `${folder.path}/db`]]);
  const { signal } = new AbortController();
  const target = { directory: folder.path, only: [], signal, access: new AccessCopier(() => {}) };
  makeDatabase('/mnt/user/out/db');
  new Unpacker(databases, target)[Symbol.dispose]();
  // This has the effect of a rename just after SQLite has resolved the path.
  await sh('/mnt/user', 'cp out/db own; mount --bind own out');
  assert.throws(() => new Unpacker(databases, target), /has replaced the folder/);
});

test('a backup replaces no file behind a foreign link', async () => {
  await sh('/', `${FOLDERS}; touch own/old-wal`);
  const port = {
    backup: () => Promise.resolve({ index: 1, pieces: Readable.from([Buffer.from('new')]) }),
  };
  await assert.rejects(save(port, {}, '/mnt/user/bad/f'), FOREIGN);
  await assert.rejects(save(port, {}, '/mnt/user/own/old'), /write \/mnt\/user\/own\/old:/);
  await save(port, {}, '/mnt/user/current/f');
  assert.equal(await sh('/mnt', 'cat closed/f user/own/f'), 'A=1\nnew');
});

test('a restore from an archive resizes no file behind a link', async () => {
  await sh('/', FOLDERS);
  makeDatabase('/mnt/db');
  using pages = pagesBeside('/mnt/user/db');
  pages.fill(1, fs.readFileSync('/mnt/db'));
  await sh('/', `${NOBODY} ln -sf /mnt/closed/f ${pages.path}`);
  await assert.rejects(saveAsPlainFile(pages, '/mnt/user/db'), /ELOOP/);
  assert.equal(fs.readFileSync('/mnt/closed/f', 'utf8'), 'A=1\n');
});

test('a driver that only reads gets no file behind a foreign link', async () => {
  await sh('/', FOLDERS);
  for (const file of ['/mnt/closed/db', '/mnt/user/own/db']) makeDatabase(file);
  const files = { parts: { node: {} }, open: () => Promise.resolve({ kind: 'local' }) };
  const instance = { onMisled: () => Promise.resolve(), account: ACCOUNT };
  const databases = databasesOf(files as never, null as never, instance);
  const reader = databases.read('/mnt/user/own/db', () => {});
  assert.equal((await reader.begin(0)).pageCount, 2);
  await sh('/mnt/user', 'mv own old; mv bad own');
  await assert.rejects(async () => await reader.begin(0), FOREIGN);
});

test("the drivers follow a third user's link to the application's own file", async () => {
  await sh(
    '/',
    `${FOLDERS}; mkdir ../release; cd ../release
    ln -s ../user/own/db ../closed/f .; chown -hR 1234 .`,
  );
  makeDatabase('/mnt/user/own/db');
  const files = new DiskFiles('/mnt/release', {}, { names: [], excluded: [], owner: ACCOUNT });
  assert.equal((await files.entryAt('db')).kind, 'sqlite');
  assert.equal((await buffer(files.read('db'))).length, 8192);
  await assert.rejects(files.entryAt('f'), /belongs to the user 1234/);
});

test('holes stay holes on the way in and out, and the commands refuse foreign links', async () => {
  await using machines = await Machines.make(1);
  machines.start(0, [], null);
  await createVolumes(machines, []);
  const run = (script: string): Promise<string> =>
    sh(
      machines.path(0),
      `volume() { QUORLITE_URL=${machines.url(0)} '${process.execPath}' '${MAIN}' volume "$@"; }
       ${script}`,
    );
  await run(`mkdir from; truncate -s 100M from/f
    dd if=/dev/urandom of=from/f bs=1M seek=10 count=2 conv=notrunc
    echo x | dd of=from/f bs=1M seek=50 conv=notrunc`);
  assert.match(await run('volume create shop --from from 2>&1'), /1 file, 2\.\d MB/);
  await run('volume mount shop shop; cmp from/f shop/f; volume export shop out; cmp from/f out/f');
  assert.equal(await run(`${RANGES} shop/f`), '10-12 50-50');
  assert.equal(await run(`${RANGES} out/f`), '10-12 50-50');
  // Scattered writes make more blocks than one query returns.
  const scatter = `perl -e 'open F, "+<shop/f"; for (0..511) {
    sysseek F, 60 * 2**20 + $_ * 16000, 0; syswrite F, "x" }'`;
  await run(`${scatter}; volume unmount shop; volume mount shop shop`);
  assert.equal(await run(`${RANGES} shop/f`), '10-12 50-50 60-68');
  assert.equal(await run(`exec 3<> shop/f; ${RANGES} shop/f`), '0-100');

  const { entries } = await openFolder(machines.path(0, 'from'), {}, () => {});
  assert.ok((await buffer(encodeUpload({}, entries))).length < 3e6);

  await sh('/', FOLDERS);
  for (const command of ['export shop', 'mount shop'])
    await assert.rejects(run(`volume ${command} /mnt/user/bad/empty`), FOREIGN);
  await run('volume export shop /mnt/user/good/empty; volume unmount shop');
});
