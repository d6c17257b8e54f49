// Tier: long
// Guards data: a mount starts and works on a disk without a free byte or inode.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';

import { Randomness, STREAM } from '../../sim/common/random.ts';
import { SEGMENT_HEADER_BYTES } from '../../src/replication/journal/segment.ts';
import { PAGE_BYTES } from '../../src/volume/core/protocol.ts';
import type { MountedVolume } from '../../src/volume/fuse/channel.ts';
import { readLentPages } from '../../src/volume/fuse/lent-pages.ts';
import { ScratchFiles } from '../../src/volume/fuse/scratch-files.ts';
import { makeStateFiles } from '../../src/volume/mount/state-files.ts';
import { ownFoldersOf } from '../../src/volume/mount/volume-options.ts';
import { poll } from '../cluster/poll.ts';
import { Machines } from '../cluster/run/machines.ts';
import { run } from '../fault/isolated.ts';
import { createVolumes, volumeCommand } from './attached-machines.ts';
import { MIB } from './small-site.ts';
import {
  holds,
  IDLE,
  listed,
  logs,
  nextStart,
  sh,
  step,
  VOLUME,
  volumeTests,
} from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

const ROOMY = 'size=900m,nr_inodes=50000';

const LOCAL = ['--exclude', 'data/logs/**', '--cache', 'data/cache/**', '--durability', 'fsync'];

test('scratch files keep every byte while their disk fills and empties', () => {
  mountDisk('/mnt');
  const scratch = new ScratchFiles('/mnt/scratch', MIB);
  const draw = new Randomness(1).stream(STREAM.plan, 0);
  const source = randomBytes(MIB);
  const models = Array.from({ length: 11 }, () => Buffer.alloc(MIB));
  const counts = { lent: 0, refused: 0 };
  for (let turn = 0; turn < 4000; turn++) {
    if (turn % 100 === 0) {
      run('mount', '-o', `remount,${ROOMY}`, '/mnt');
      if (turn % 300 === 0) leave('/mnt', { inodes: 0 });
      if (turn % 300 === 100) leave('/mnt', { pages: draw.pick([0, 3, 100]) });
    }
    const ino = draw.below(models.length);
    const model = models[ino] as Buffer;
    const length = draw.pick([1, 24, 4096, 4120, 60_000, 300_000]);
    const position = draw.below(MIB - Math.max(length, PAGE_BYTES));
    const bytes = model.subarray(position, position + length);
    const call = draw.below(100);
    if (call < 50) {
      source.copy(bytes, 0, draw.below(MIB - length));
      scratch.write(ino, position, bytes);
    } else if (call < 80) assert.ok(bytes.equals(scratch.view(ino, { position, length })));
    else if (call < 90) {
      const size = call < 84 ? 0 : position;
      scratch.resize(ino, size);
      model.fill(0, size);
    } else if (scratch.lend([{ ino, position }]) === null) counts.refused++;
    else {
      for (const page of readLentPages('/mnt/scratch', [{ ino, position }]))
        assert.ok(model.subarray(position, position + PAGE_BYTES).equals(page));
      counts.lent++;
    }
  }
  for (const [ino, model] of models.entries())
    assert.ok(model.equals(scratch.read(ino, { position: 0, length: MIB })));
  assert.ok(counts.lent > 50 && counts.refused > 50, JSON.stringify(counts));
  return Promise.resolve();
});

test('a mount removes the state files that an earlier process of its node has left', () => {
  mountDisk('/mnt');
  mountDisk('/dev/shm');
  fs.mkdirSync('/mnt/own');
  fs.mkdirSync('/mnt/other');
  leave('/mnt', { inodes: 0 });
  const volumesOf = (node: string, name: string): MountedVolume[] => [
    { name, ...ownFoldersOf(`/mnt/${node}`, name) } as MountedVolume,
  ];
  const leaveFolderOf = (node: string): string => {
    const source = import.meta.resolve('../../src/volume/mount/state-files.ts');
    const call = `makeStateFiles(${JSON.stringify(volumesOf(node, 'old'))})`;
    const script = `console.log(require(new URL('${source}').pathname).${call})`;
    return execFileSync(process.execPath, ['-e', script], { encoding: 'utf8' }).trim();
  };
  const folders = [leaveFolderOf('own'), leaveFolderOf('other')];
  const living = String(makeStateFiles(volumesOf('own', 'shop')));
  run('mount', '-o', `remount,${ROOMY}`, '/mnt');
  folders.push(living);
  assert.equal(makeStateFiles(volumesOf('own', 'stock')), null);
  assert.deepEqual(folders.map(fs.existsSync), [false, true, true]);
  return Promise.resolve();
});

test('the volume of an application is readable on a full disk, and its files can go', async () => {
  await using machines = await Machines.make(1);
  const disk = machines.path(0, 'disk');
  mountDisk(disk);
  mountDisk('/dev/shm');
  fs.mkdirSync(`${disk}/tmp`);
  machines.environments[0] = { TMPDIR: `${disk}/tmp` };
  const start = () => machines.start(0, [...VOLUME, ...LOCAL, '--data', 'disk/node'], IDLE);
  const inVolume = (script: string) => sh(machines.path(0, 'data'), script);
  const sql = (text: string) => inVolume(`sqlite3 app.db "${text}"`);
  const free = async (): Promise<void> => {
    run('mount', '-o', `remount,${ROOMY}`, disk);
    await inVolume('until echo c > cache/c; do sleep 0.1; done');
  };
  const first = start();
  await nextStart(machines);
  await sql('PRAGMA journal_mode = WAL; CREATE TABLE t (a); INSERT INTO t VALUES (1)');
  await inVolume('mkdir -p logs/old cache; echo a > logs/old/a; echo b > logs/b');
  await inVolume('for name in one two; do head -c 2M /dev/urandom > $name; done; sync one two');

  await step('calls fail cleanly although the disk reports free bytes', async () => {
    leave(disk, { inodes: 0 });
    await assert.rejects(sql('INSERT INTO t VALUES (zeroblob(20000000))'), /disk is full/);
    await assert.rejects(inVolume('touch logs/new'), /No space left/);
    assert.equal(await sql('SELECT count(*) FROM t'), '1');
    await free();
  });

  await step('a commit waits for its scratch file, and other calls go on', async () => {
    leave(disk, { inodes: 0 });
    const insert = 'exec sqlite3 app.db "INSERT INTO t VALUES (zeroblob(3000000))"';
    const committing = inVolume(`echo $$ > ../writer; ${insert}`);
    // Some kernels make a `stat` of the WAL wait for its write, so this asks about the writer.
    const written = '$(sed -n "s/^wchar: //p" /proc/$(cat ../writer)/io)';
    await inVolume(`until [ "${written}" -gt 3000000 ]; do sleep 0.1; done`);
    assert.equal(await inVolume('cat logs/b; wc -c < one'), `b\n${2 * MIB}`);
    await free();
    await committing;
  });

  await step('an excluded file keeps its length after a refused write', async () => {
    leave(disk, { pages: 1 });
    await assert.rejects(inVolume('dd if=one of=logs/b bs=64k oflag=append conv=notrunc'), /No sp/);
    assert.equal(fs.readFileSync(`${disk}/node/volumes/data/excluded/logs/b`, 'utf8'), 'b\n');
    await free();
  });
  assert.doesNotMatch(first.stderr, /The application was killed/);

  const rounds = [
    ['one', { pages: 0 }],
    ['two', { pages: 0, inodes: 0 }],
  ] as const;
  for (const [name, room] of rounds)
    await step(`a start with ${JSON.stringify(room)}`, async () => {
      await machines.kill(0);
      await poll('the end of the state files', () => Promise.resolve(isEmpty('/dev/shm') || null));
      fs.rmSync(`${disk}/node/volumes/data/scratch`, { recursive: true, force: true });
      leave(disk, room);
      const node = start();
      await nextStart(machines);
      leave(disk, room);
      assert.equal(await sql('SELECT count(*) FROM t; PRAGMA integrity_check'), '2\nok');
      assert.equal(await inVolume('ls cache; cat logs/b logs/old/*'), 'b\na');
      assert.equal(await inVolume(`wc -c < ${name}; rm ${name}; sync .`), String(2 * MIB));
      assert.doesNotMatch(node.stderr, /The application was killed/);
      await free();
    });

  await step(
    'excluded files that were found on the full disk move, and outlast their names',
    async () => {
      await inVolume('mv logs/old logs/new; echo more >> logs/new/a');
      const script = 'exec 3>> logs/b; rm logs/b; echo d >&3; cat /dev/fd/3 logs/new/a';
      assert.equal(await inVolume(script), 'b\nd\na\nmore');
      await sql('INSERT INTO t VALUES (zeroblob(20000000))');
    },
  );
});

test('with one file of the journal, files can go, and a volume reports its wait', async () => {
  await using machines = await Machines.make(1);
  const disk = machines.path(0, 'disk');
  mountDisk(disk);
  mountDisk('/dev/shm');
  const start = () => machines.start(0, [...VOLUME, '--data', 'disk/node'], IDLE);
  const inVolume = (script: string) => sh(machines.path(0, 'data'), script);
  // The journal has lent or used its spares, and another program has taken their room.
  const restartWithoutSpares = async () => {
    await machines.kill(0);
    const journal = `${disk}/node/journal`;
    for (const name of fs.readdirSync(journal))
      if (name.endsWith('.tmp') || isSpare(`${journal}/${name}`)) fs.rmSync(`${journal}/${name}`);
    leave(disk, { pages: 256 });
    return start();
  };
  start();
  await nextStart(machines);
  await inVolume('head -c 4M /dev/urandom > large; sync large');

  await restartWithoutSpares();
  await nextStart(machines);
  await inVolume('rm large; sync .');
  await holds(disk, 'test "$(du -sk node/blobs | cut -f1)" -lt 100');

  run('mount', '-o', `remount,${ROOMY}`, disk);
  await listed(machines, 'disk-full', 0);
  await machines.client().execute('CREATE TABLE filler AS SELECT randomblob(7500000)');
  await logs(await restartWithoutSpares(), /The volume data waits, because a disk has no room/);
  run('mount', '-o', `remount,${ROOMY}`, disk);
  await nextStart(machines);
  await listed(machines, 'volume-full', 0);
});

test('an attached volume is readable on a full disk, and its files can go', async () => {
  await using machines = await Machines.make(1);
  const disk = machines.path(0);
  mountDisk(disk);
  mountDisk('/dev/shm');
  machines.start(0, [], null);
  await createVolumes(machines, ['shop']);
  const use = async (script: string): Promise<string> => {
    const words = ['mount', 'shop', 'shop', '--', 'sh', '-ec', script];
    const { code, stdout, stderr } = await volumeCommand(machines, 0, words).ended();
    assert.equal(code, 0, stderr);
    return stdout;
  };
  await use('echo one > shop/one; echo two > shop/two');
  leave(disk, { pages: 0 });
  assert.equal(await use('cat shop/one; rm shop/one'), 'one\n');
  leave(disk, { pages: 0, inodes: 0 });
  assert.equal(await use('cat shop/two; rm shop/two; ls shop'), 'two\n');
  await poll('the end of the state files', () => Promise.resolve(isEmpty('/dev/shm') || null));
});

test('a node goes on while its application waits for a temporary folder', async () => {
  await using machines = await Machines.make(1);
  const disk = machines.path(0, 'tmp');
  mountDisk(disk);
  fs.writeFileSync(`${disk}/other`, 'x');
  leave(disk, { pages: 0 });
  machines.environments[0] = { TMPDIR: disk };
  await logs(machines.start(0, [], IDLE), /the disk of the temporary folder is full/);
  await machines.client().execute('CREATE TABLE t (a)');
  run('mount', '-o', `remount,${ROOMY}`, disk);
  await nextStart(machines);
});

function mountDisk(folder: string): void {
  run('mount', '--mkdir', '-t', 'tmpfs', '-o', ROOMY, 'none', folder);
}

/** Another program takes room. A disk cannot become smaller than its files, which may grow. */
function leave(folder: string, { pages, inodes }: { pages?: number; inodes?: number }): void {
  const optionsNow = (): string => {
    const { blocks, bfree, bsize, files, ffree } = fs.statfsSync(folder);
    const size = pages === undefined ? '' : `,size=${Math.max(1, blocks - bfree + pages) * bsize}`;
    return inodes === undefined ? size : `${size},nr_inodes=${files - ffree + inodes}`;
  };
  for (;;) {
    const options = optionsNow();
    try {
      return void run('mount', '-o', `remount${options}`, folder);
    } catch (error) {
      if (optionsNow() === options) throw error;
    }
  }
}

/** A spare segment has only zeros after its header. */
function isSpare(path: string): boolean {
  const start = fs.readFileSync(path).subarray(SEGMENT_HEADER_BYTES, 2 * SEGMENT_HEADER_BYTES);
  return start.every((byte) => byte === 0);
}

function isEmpty(folder: string): boolean {
  return fs.readdirSync(folder).length === 0;
}
