// Tier: long

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { buffer } from 'node:stream/consumers';

import { readVersion } from '../../src/application/launch/inspection.ts';
import { readVariables } from '../../src/application/launch/profile/variables-file.ts';
import { loggerOfWarnings } from '../../src/base/pure/logger.ts';
import { ExportFolder } from '../../src/cli/volume/export-folder.ts';
import { openFolder } from '../../src/cli/volume/folder-source.ts';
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

test("root follows its own links, and a user's only to that user's files", async () => {
  await sh('/', `${FOLDERS}; ${NOBODY} ln -s good chained; ${NOBODY} ln -s own/../.. up`);
  for (const link of ['bad', 'chained', 'up/closed']) {
    const path = `/mnt/user/${link}`;
    await assert.rejects(readVersion(`${path}/version`), FOREIGN);
    await assert.rejects(readVariables(`${path}/f`), FOREIGN);
    await assert.rejects(
      openFolder(path, [], () => {}),
      FOREIGN,
    );
    assert.match(String(await prepareFolder(`${path}/new`, 'run')), FOREIGN);
    assert.match(String(await prepareFolder(`${path}/empty`, 'attached')), FOREIGN);
    assert.match(String(await bind('/mnt/user/own', path, new AbortController().signal)), FOREIGN);
  }
  await sh('/mnt/user', `${NOBODY} ln -s missing/../../closed detour`);
  await assert.rejects(
    openFolder('/mnt/user/detour', [], () => {}),
    /ENOENT/,
  );
  await assert.rejects(readVersion('/proc/self/root/mnt/user/bad/version'), FOREIGN);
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
  await sh('/', `${FOLDERS}; rm bad good current`);
  const { entries } = await openFolder('/mnt/user', [], () => {});
  const file = (await Array.fromAsync(entries)).find(({ path }) => path === 'own/version');
  assert.ok(file);
  await sh('/mnt/user', `mv own old; ${NOBODY} ln -s ../closed own`);
  await assert.rejects(buffer(file.read()), /a symbolic link is in its place/);
});

test('excluded files are not written or removed behind a link', async () => {
  await sh('/', FOLDERS);
  const volume = { name: 'v', path: '', scratch: '', local: '/mnt/user', excluded: ['**/*'] };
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

  const { entries } = await openFolder(machines.path(0, 'from'), [], () => {});
  assert.ok((await buffer(encodeUpload({}, entries, 2))).length < 3e6);

  await sh('/', FOLDERS);
  for (const command of ['export shop', 'mount shop'])
    await assert.rejects(run(`volume ${command} /mnt/user/bad/empty`), FOREIGN);
  await run('volume export shop /mnt/user/good/empty; volume unmount shop');
});
