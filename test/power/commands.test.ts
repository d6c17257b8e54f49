// Tier: long

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { brotliCompressSync } from 'node:zlib';

import { ROOT } from '../../scripts/root.ts';
import { isolatedTest, run } from '../fault/isolated.ts';
import { describe } from '../volume/volume-test.ts';
import { POWER_NEEDS, PowerMachine } from './machine.ts';
import { node, QUORLITE } from './stories.ts';

const PUT_OBJECT = `import { SYSTEM_CLOCK as clock } from '${ROOT}/src/base/system/system.ts';
  import { DirectoryStore } from '${ROOT}/src/cluster/objects/directory-store.ts';
  const end = new AbortController();
  const store = new DirectoryStore('archive', { clock, signal: end.signal, place: 'archive' });
  await store.create('a/b/c/object', Buffer.from('content'));
  end.abort();`;

/** Lets the executable's entry point read its assets from the working directory. */
const ASSETS = `require('node:sea').getAsset = require('node:fs').readFileSync;
  import(${JSON.stringify(`${ROOT}/scripts/binary-main.ts`)});`;

machineTest(
  'the unpacked files of the executable are durable when they have their name',
  async (machine) => {
    const { disk } = machine;
    const content = "require('node:fs').mkdirSync('started');";
    const names = ['start.cjs', ...Array.from({ length: 500 }, (_, at) => `${at % 9}/${at}.js`)];
    const files = names.map((name) => [name, content.length]);
    fs.writeFileSync(`${disk}/index`, JSON.stringify({ name: 'package', files }));
    fs.writeFileSync(`${disk}/files`, brotliCompressSync(content.repeat(names.length)));
    fs.writeFileSync(`${disk}/main.cjs`, ASSETS);
    machine.beginCuts();
    const start = `cd $disk && CACHE_DIRECTORY=$disk/cache '${process.execPath}' main.cjs`;
    await machine.runUntil('done', `${start} && sync started cache && report done`);
    assert.ok(machine.cuts.length < 10, 'a sync for each file would slow the first start');
    await machine.bootFrom(await machine.cutNow());
    for (const name of names)
      assert.equal(fs.readFileSync(`${disk}/cache/package/${name}`, 'utf8'), content);
  },
);

machineTest(
  'a backup, a dump and an export are durable when their commands end',
  async (machine) => {
    const { disk } = machine;
    fs.mkdirSync(`${disk}/out`);
    fs.writeFileSync(`${disk}/script`, `.output ${disk}/out/dump.sql\n.dump\n`);
    await machine.runUntil('idle', node(3));
    machine.beginCuts();
    const commands = [
      'backup $disk/out/backup.db',
      'shell --file $disk/script',
      'volume export $disk/out/new/export',
    ].map((words) => `${QUORLITE} ${words}`);
    await machine.runUntil('done', `${commands.join(' && ')} && report done`);
    const unsynced = unsyncedDirectories(machine, `${disk}/out`);
    const written = await describe(`${disk}/out`);
    await machine.bootFrom(await machine.cutNow());
    assert.equal(await describe(`${disk}/out`), written);
    assert.deepEqual(unsynced, []);
  },
);

machineTest('an archive in a directory syncs each new parent of an object', async (machine) => {
  const { disk } = machine;
  fs.mkdirSync(`${disk}/archive`);
  fs.writeFileSync(`${disk}/put.mjs`, PUT_OBJECT);
  machine.beginCuts();
  await machine.runUntil('done', `cd $disk && '${process.execPath}' put.mjs && report done`);
  assert.equal(fs.readFileSync(`${disk}/archive/a/b/c/object`, 'utf8'), 'content');
  assert.deepEqual(unsyncedDirectories(machine, `${disk}/archive`), []);
});

/** A cut does not show these, because XFS commits the changes of all directories together. */
function unsyncedDirectories({ cuts }: PowerMachine, root: string): string[] {
  const directories = run('find', root, '-type', 'd').trim().split('\n');
  return directories.filter((directory) => !cuts.some(({ file }) => file === directory));
}

function machineTest(name: string, use: (machine: PowerMachine) => Promise<void>): void {
  const scenario = async (): Promise<void> => {
    run('ip', 'link', 'set', 'lo', 'up');
    using root = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-power-`);
    await using machine = new PowerMachine(root.path, 'xfs');
    await use(machine);
  };
  isolatedTest({
    file: import.meta.filename,
    name,
    own: 'processes',
    needs: POWER_NEEDS,
    scenario,
  });
}
