// Tier: long

import assert from 'node:assert/strict';
import { open } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';

import { openFolder } from '../../src/cli/volume/folder-source.ts';
import { readMountTable } from '../../src/process/mount-table.ts';
import { encodeUpload } from '../../src/volume/service/manage/upload.ts';
import type { VolumesStatus } from '../../src/volume/service/reports.ts';
import { poll } from '../cluster/poll.ts';
import { runProgram } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { createVolumes } from './attached-machines.ts';
import { says } from './commands.ts';
import { describe, IDLE, logs, nextStart, processTests, sh, step, VOLUME } from './volume-test.ts';

const test = processTests(
  import.meta.filename,
  'sqlite3 -version; getfattr --version; setfacl --version; setpriv --reuid 65534 true',
);

/** The database's rows are only in its WAL. */
const FILES = `mkdir -p from/files/é from/cache; cd from; echo 1 > cache/local
  sqlite3 app.db 'PRAGMA journal_mode = WAL; CREATE TABLE t AS SELECT 7 AS n' \
    '.system kill -9 $PPID' || :
  test -s app.db-wal; cd files; head -c 3000000 /dev/urandom > é/large; ln é/large link; : > empty
  echo 2 > é.txt; ln -s é/large symlink; chown 12:34 link; setfacl -m u:56:r é.txt; mkfifo pipe`;

async function volumesOf(machines: Machines): Promise<VolumesStatus['volumes']> {
  const response = await fetch(`${machines.url(0)}/volumes`);
  return ((await response.json()) as VolumesStatus).volumes;
}

/** Drops the volumes, and removes the folders that a case has made. */
async function clear(machines: Machines): Promise<void> {
  const isInUse = readMountTable('self').some(({ point }) => point === machines.path(0, 'mount'));
  if (isInUse) await says(machines, 'volume unmount mount');
  for (const { volume } of await volumesOf(machines)) await says(machines, `volume drop ${volume}`);
  await sh(machines.path(0), 'rm -rf from mount out');
}

function whenListed(machines: Machines, expected: string): Promise<unknown> {
  return poll(`the list "${expected}"`, async () => {
    const volumes = await volumesOf(machines);
    return volumes.map(({ volume, state }) => `${volume} ${state}`).join() === expected || null;
  });
}

async function now(): Promise<string> {
  const time = new Date().toISOString();
  await delay(5);
  return time;
}

test('a folder survives its upload, a drop, a fork and the loss of the cluster', async () => {
  await using machines = await Machines.make(1);
  const home = machines.path(0);
  const archive = `file://${await sh(home, 'mkdir archive; realpath archive')}`;
  const node = machines.start(0, ['--archive', archive], null);
  await createVolumes(machines, []);
  await sh(home, FILES);
  const before = await describe(`${home}/from`);
  await says(machines, 'volume create shop --from from --exclude cache --max-size 1GiB');
  assert.equal(await describe(`${home}/from`), before);

  const [, undo] = (await says(machines, 'volume drop shop')).trim().split('quorlite ');
  const { port } = new URL(machines.url(0));
  const stranger = `setpriv --reuid 65534 bash -c 'exec 3<>/dev/tcp/127.0.0.1/${port}
    printf "POST /volumes/undrop HTTP/1.0\\r\\n\\r\\n" >&3; head -1 <&3'`;
  assert.match(await sh('/', stranger), / 401 /);
  await says(machines, String(undo));
  await says(machines, 'volume fork shop copy');
  await says(machines, 'volume drop shop');
  node.signal('SIGTERM');
  await node.ended();

  await sh(home, 'rm -r quorlite-data');
  machines.start(0, ['--restore-from', archive], null);
  await createVolumes(machines, []);
  await says(
    machines,
    'volume list',
    /EXCLUDE +CACHE\ncopy +attach +free +- +2.9 MiB +1.0 GiB +- +cache +-\n$/,
  );
  await says(machines, 'volume mount copy mount');
  assert.equal(await describe(`${home}/mount/files`), await describe(`${home}/from/files`));
  assert.match(await sh(home, 'getfacl -n mount/files/é.txt'), /user:56:r--/);
  assert.equal(await sh(home, 'ls mount/cache; sqlite3 mount/app.db "SELECT n FROM t"'), '7');
  await says(machines, 'volume drop copy', /^[12]: .*in use on node m0/);

  await says(
    machines,
    `volume export out --from ${archive} --volume copy`,
    /^0: .*: quorlite volume set copy --max-size=1GiB --exclude=cache\n/s,
  );
  await says(machines, 'volume create back --from out --owner 5:6');
  await using db = machines.client();
  assert.equal((await db.database('back.app').query<{ n: number }>('SELECT n FROM t'))[0]?.n, 7);
});

test('the commands that manage attached volumes', async () => {
  await using machines = await Machines.make(1);
  machines.start(0, [], null);
  await createVolumes(machines, []);
  const alone = (name: string, scenario: () => Promise<void>): Promise<void> =>
    step(name, () => clear(machines).then(scenario));

  await alone('a folder that is in use, changes or is too large makes no volume', async () => {
    const home = machines.path(0);
    await sh(home, 'mkdir sparse; truncate -s 40000000 sparse/a');
    await says(machines, 'volume create shop --from sparse --max-size 1MiB', /^1: .*Raise --max/s);
    await whenListed(machines, '');
    await sh(home, 'mkdir from; echo 1 > from/a; head -c 40000000 /dev/urandom > from/b');
    await says(
      machines,
      'volume create shop --from from --max-size 1MiB',
      /^1: .*Raise --max-size/,
    );
    await whenListed(machines, '');

    const { entries } = await openFolder(`${home}/from`, {}, (text) => assert.fail(text));
    async function* changing(): typeof entries {
      for await (const entry of entries) {
        if (entry.path === 'b') {
          await whenListed(machines, 'shop unfinished');
          await says(machines, 'volume mount shop mount', /^[12]: .*creation has not finished/);
          await sh(home, 'echo 2 > from/a');
        }
        yield entry;
      }
    }
    const body = encodeUpload({ volume: 'shop' }, changing());
    await assert.rejects(
      fetch(`${machines.url(0)}/volumes/upload`, { method: 'POST', body, duplex: 'half' }),
      ({ cause }: Error) => String(cause).includes('changed while it was read'),
    );
    await whenListed(machines, '');

    await says(machines, 'volume create shop --from mount', /^[12]: .*its files are in a volume/);
    await using _writer = await open(`${home}/from/a`, 'a');
    const { code, stdout, stderr } = await runProgram([
      'volume',
      'create',
      'shop',
      '--from',
      `${home}/from`,
      '--url',
      machines.url(0),
    ]);
    assert.match(`${code}: ${stdout}${stderr}`, /^[12]: .*open for writing/);
  });

  await alone('dropped volumes without excluded files leave no folders on the node', async () => {
    for (const name of ['monday', 'daily', 'daily']) {
      await createVolumes(machines, [name]);
      await says(machines, `volume mount ${name} mount -- touch mount/file`);
      await says(machines, `volume drop ${name}`);
    }
    assert.equal(await sh(machines.path(0), 'ls -A quorlite-data/volumes'), '');
  });

  await alone('an interrupted export makes no volume', async () => {
    await sh(machines.path(0), 'mkdir -p from/QUORLITE-EXPORT-UNFINISHED');
    await says(machines, 'volume create shop --from from', /^[12]: .*export that has not finished/);
  });

  await alone('a copy names the links that still lead to its original', async () => {
    await sh(
      machines.path(0),
      `mkdir -p from/d; cd from; ln -s "$PWD/d" absolute
       ln -s ../../from d/up; ln -s ../d d/within`,
    );
    const warned = /^0: (?!.*d\/within).*leads out.*\/absolute".*leads out.*\/d\/up"/s;
    await says(machines, 'volume create shop --from from', warned);
    await says(machines, 'volume fork shop copy', warned);
    await says(machines, 'volume export --volume shop out', /^0: .*export: absolute, d\/up$/ms);
  });

  await alone('files with the names of our own marks move in and out', async () => {
    const names = 'QUORLITE-EXPORT-UNFINISHED QUORLITE-VOLUME.txt .before-quorlite-notes';
    const run = (script: string) => sh(machines.path(0), script);
    await run(`mkdir -p from/lost+found/a out/lost+found; cd from; echo own | tee ${names}`);
    await says(machines, 'volume create shop --from from', /^0: .*reserved.*lost\+found/s);
    await says(machines, 'volume mount shop mount -- mkdir -p mount/lost+found/a');
    await says(machines, 'volume export out');
    await run('diff -r from out; mkdir -p used/lost+found/b');
    await says(machines, 'volume export used', /^1: .*lost\+found of the volume is exported as/s);
    await run('test -d used/lost+found/b; test -d used/lost+found-*/a');
  });

  await alone('each command takes the name first, and a single argument stays a path', async () => {
    await says(machines, 'volume create shop');
    await says(machines, 'volume mount shop mount -- mkdir -p mount/shop/inner');
    await says(machines, 'volume ls shop', /^0: (?=.*as in: shop \/\n).* shop\/inner\/\n/s);
    await says(machines, 'volume fork shop _büro');
    await says(machines, 'volume ls shop /', /^0: directory .* shop\/\n$/);
    await says(machines, 'volume mount _büro mount');
    await sh(machines.path(0), "sqlite3 mount/app.db 'CREATE TABLE t (n)'");
    const at = await now();
    await sh(machines.path(0), 'echo text > mount/file');
    await says(machines, 'volume unmount shop mount', /^1: .*has the volume _büro, not shop/);
    await says(machines, 'volume unmount _büro mount');
    await says(machines, 'volume cat _büro file', /^0: text/);
    await says(machines, `volume diff _büro / --at ${at}`, /^0: .*added [^\n]* file\n$/s);
    await says(machines, 'volume export _büro out', /Exported 2 files of the volume _büro to out/);
    for (const verb of ['status', 'compact'])
      assert.doesNotMatch(await says(machines, `volume ${verb} shop`, /^0: .*volume shop/), /büro/);
  });

  await alone('a size limit refuses growth, and still lets files and rows be deleted', async () => {
    const mount = machines.path(0, 'mount');
    await createVolumes(machines, ['shop']);
    await says(machines, 'volume set shop --max-size 4MiB --owner 5:6', /^0: .*only the top/s);
    await says(machines, 'volume mount shop mount');
    assert.equal(
      await sh(mount, 'stat -c %u:%g .; echo $(df -k --output=size . | tail -1)'),
      '5:6\n4096',
    );
    const insert = (bytes: number): string => `'INSERT INTO t VALUES (randomblob(${bytes}))'`;
    await sh(
      mount,
      `for mode in wal delete; do
       sqlite3 $mode.db "PRAGMA journal_mode = $mode; CREATE TABLE t (a)" ${insert(1e6)}; done`,
    );
    await assert.rejects(sh(mount, 'head -c 3000000 /dev/urandom > file'), /No space left/);
    await assert.rejects(sh(mount, 'truncate -s 5M file'), /No space left/);
    for (const file of ['wal.db', 'delete.db']) {
      await assert.rejects(sh(mount, `sqlite3 ${file} ${insert(1e5)}`), /disk is full/);
      const reuse = `sqlite3 ${file} 'DELETE FROM t' ${insert(9e5)} 'PRAGMA integrity_check'`;
      assert.equal(await sh(mount, reuse), 'ok');
    }
    await says(
      machines,
      'status',
      /Volumes: +1, 1 mounted.*shop is at (?:99|100) % of its limit on size/s,
    );
    await sh(mount, 'rm wal.db; head -c 900000 /dev/urandom > second');
    await says(machines, 'volume set shop --max-size 0');
    await sh(mount, 'head -c 5000000 /dev/urandom > file');
  });

  await alone(
    'a new volume does not get the excluded files of a dropped one with its name',
    async () => {
      await createVolumes(machines, ['shop'], { exclude: ['key'] });
      await says(machines, 'volume list', /free +- +0 B/);
      await says(machines, 'volume mount shop mount -- truncate -s 9 mount/key mount/file');
      await says(machines, 'volume list', /free +- +9 B/);
      const [, undo] = (await says(machines, 'volume drop shop')).trim().split('quorlite ');
      await createVolumes(machines, ['shop'], { exclude: ['key'] });
      await says(machines, 'volume mount shop mount -- test ! -e mount/key');
      await says(machines, 'volume drop shop');
      await says(machines, String(undo));
      await says(machines, 'volume mount shop mount -- test -e mount/key');
      await says(machines, 'volume drop shop');
      machines.programs[0]?.signal('SIGTERM');
      await machines.programs[0]?.ended();
      machines.start(0, ['--volume', 'data=shop', '--exclude', 'data/key'], IDLE);
      await nextStart(machines);
      assert.equal(await sh(machines.path(0), 'ls data'), '');
    },
  );
});

test('every command that takes a moment takes a log index', async () => {
  await using machines = await Machines.make(1);
  const archive = `file://${await sh(machines.root, 'mkdir archive; realpath archive')}`;
  machines.start(0, ['--archive', archive], null);
  await createVolumes(machines, ['shop']);
  await says(machines, 'volume mount shop mount -- truncate -s 3 mount/file');
  const refusal = await fetch(`${machines.url(0)}/volumes/restore`, {
    method: 'POST',
    body: JSON.stringify({ volumes: ['shop'], at: '99999' }),
  });
  const at = `--at ${/ends at index (\d+)/.exec(await refusal.text())?.[1]}.1`;
  await says(machines, 'volume mount shop mount -- rm mount/file');
  await says(machines, `volume ls ${at}`, /^0: .*file/s);
  await says(machines, `volume diff ${at}`, /^0: .*file/s);
  assert.equal((await says(machines, `volume cat file ${at}`)).length, 3);
  await says(machines, `volume export out ${at}`, /Exported 1 file/);
  const archived = `volume export archived --from ${archive} ${at}`;
  await poll('the upload', () => says(machines, archived, /Exported 1 file/).catch(() => null));
  await says(machines, `volume fork shop copy ${at}`);
  await says(machines, `volume restore --volume shop ${at}`);
  for (const volume of ['shop', 'copy'])
    await says(machines, `volume ls --volume ${volume}`, /^0: .*file/s);
});

test('a restore takes back one application, and the others go on', async () => {
  await using machines = await Machines.make(1);
  const home = machines.path(0);
  const node = machines.start(0, VOLUME, IDLE);
  await nextStart(machines);
  await sh(home, 'echo old > data/file; sqlite3 data/quiet.db "CREATE TABLE t (a)"');
  await says(machines, 'volume fork data shop');
  await says(machines, 'volume drop data', /^[12]: .*--mode attach/);
  await says(machines, 'volume mount shop mount');
  const at = await now();
  await sh(home, 'echo new | tee data/file mount/file');

  await says(machines, `volume restore --at ${at}`, /^0: Restored the volume data .*\nTo undo/);
  await nextStart(machines);
  assert.equal(await sh(home, 'echo newer >> mount/file; cat data/file'), 'old');
  await says(machines, `volume restore --at ${at} --volume shop`, /restore shop --undo\n$/);
  await says(machines, 'volume mount shop second --wait -- cat second/file', /^0: old\n/);
  await says(machines, 'volume restore --undo --volume shop');
  await says(machines, 'volume compact --volume shop');
  await says(machines, 'volume export out --volume shop');
  assert.equal(await sh(home, 'cat out/file'), 'new\nnewer');
  assert.doesNotMatch(node.stdout, /started/);

  const body = JSON.stringify({ volumes: ['data', 'shop'], at });
  const both = await fetch(`${machines.url(0)}/volumes/restore`, { method: 'POST', body });
  assert.match(await both.text(), /"volume":"data".*"volume":"shop"/);
});

test('the printed undo takes back the volume that was named', async () => {
  await using machines = await Machines.make(1);
  const home = machines.path(0);
  machines.start(0, [...VOLUME, '--volume', 'more'], IDLE);
  await nextStart(machines);
  await sh(home, 'echo old | tee data/file more/file');
  const at = await now();
  await sh(home, 'echo new | tee data/file more/file');
  const printed = await says(machines, `volume restore data --at ${at}`);
  await says(machines, `volume restore --at ${at} --volume more`);
  await says(machines, printed.replace(/^.*To undo this: quorlite /s, '').trim());
  await says(machines, 'volume cat file --volume data', /^0: new/);
  await says(machines, 'volume cat file --volume more', /^0: old/);
});

test('an application starts once the files of its left-out volume are accepted', async () => {
  await using machines = await Machines.make(1);
  const home = machines.path(0);
  const first = machines.start(0, VOLUME, IDLE);
  await nextStart(machines);
  await sh(home, "echo 1 > data/plain; sqlite3 data/lost.db 'CREATE TABLE t (n)' '.backup copy'");
  await says(machines, 'volume accept data --yes', /^1: .*it is not left out/);
  // The journal cannot rebuild a database that has begun with a copy.
  await using db = machines.client();
  await db.databases.load('lost', `${home}/copy`);
  await nextStart(machines);
  first.signal('SIGTERM');
  await first.ended();
  await sh(`${home}/quorlite-data`, 'rm -rf history pinned databases/$(ls -v databases | tail -1)');
  await says(machines, 'recover --data quorlite-data --yes', /^0: .*left out/s);

  const node = machines.start(0, VOLUME, IDLE);
  await logs(node, /Cannot mount the volume data: .* run: quorlite volume accept data/);
  await says(machines, 'volume list', /^data +run +left-out /m);
  await says(machines, 'volume list --json', /"isLeftOut": ?true/);
  await says(machines, 'volume status', /has left it out.*volume accept data/);
  await says(machines, 'volume accept data', /^[12]: .*--yes/);
  await says(machines, 'volume accept data --yes', /^1: .*database lost .*"force"/);
  await says(machines, 'database drop lost --force --yes');
  await says(machines, 'volume accept data --yes', /^0: Accepted.*"lost.db" has lost its/s);
  await nextStart(machines);
  assert.equal(await sh(home, 'cat data/plain'), '1');
  await says(machines, 'volume list', /^data +run +held /m);
  await says(machines, 'status', /volume data may have missing files/);
});
