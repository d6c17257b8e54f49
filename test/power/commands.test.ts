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
  'an archive syncs each of its directories, and commands sync their output',
  async (machine) => {
    const { disk } = machine;
    fs.mkdirSync(`${disk}/archive`);
    machine.beginCuts();
    await machine.runUntil('idle', node(3, '--archive file://$disk/archive'));
    const commands = [
      'volume export $disk/out/a/export',
      'backup $disk/out/backup.db',
      'shell --file $disk/script',
    ].map((words) => `${QUORLITE} ${words}`);
    fs.writeFileSync(`${disk}/script`, `.output ${disk}/out/dump.sql\n.dump\n`);
    await machine.runUntil('done', `${commands.join(' && ')} && report done`);
    const directories = run('find', `${disk}/archive`, `${disk}/out`, '-type', 'd')
      .trim()
      .split('\n');
    for (const directory of directories)
      await machine.until(`a sync of ${directory}`, () =>
        machine.cuts.some(({ file }) => file === directory),
      );
    const written = await describe(`${disk}/out`);
    await machine.bootFrom(await machine.cutNow());
    assert.equal(await describe(`${disk}/out`), written);
  },
);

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
