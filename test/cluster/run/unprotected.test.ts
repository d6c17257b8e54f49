// Tier: long

import assert from 'node:assert/strict';
import { mkdirSync, realpathSync, rmSync } from 'node:fs';
import { test } from 'node:test';

import { until } from '../nodes.ts';
import { Program } from '../program.ts';
import { Machines } from './machines.ts';

const WRITER = `const { DatabaseSync } = require('node:sqlite');
  const write = (path) => {
    const db = new DatabaseSync(path);
    db.exec('CREATE TABLE t(a)');
    return db;
  };
  globalThis.held = [write('cache.db'), write('../held')];
  write('data/short.db').close();
  if (process.argv[1]) setInterval(() => {}, 1000);`;

const WITHOUT_HOOK = ['sh', '-c', 'NODE_OPTIONS= "$0" "$@"; exit', process.execPath, '-e', WRITER];

test('files that bypass the drivers are in the log, status, doctor and a metric', async () => {
  await using machines = await Machines.make(1);
  mkdirSync(machines.path(0, 'data'));
  const node = machines.start(0, ['--exclude', 'cache.db'], [...WITHOUT_HOOK, 'stay']);
  const counts = (count: number) =>
    until(`${count} files`, async () => {
      const response = await fetch(`${machines.url(0)}/metrics`).catch(() => null);
      return (await response?.text())?.includes(`\nquorlite_unprotected_files ${count}\n`) || null;
    });
  await counts(2);
  const root = realpathSync(machines.root);
  const { unprotected_files: files } = await (await fetch(`${machines.url(0)}/status`)).json();
  assert.deepEqual(
    new Set(files.map(({ path }) => path)),
    new Set([`${root}/held`, `${root}/m0/data/short.db`]),
  );
  rmSync(`${root}/held`);
  await counts(1);
  const output = async (...words: string[]) =>
    (await new Program([...words, '--url', machines.url(0)], '').ended()).stdout;
  assert.match(await output('status'), /short.db is not protected/);
  assert.match(await output('doctor', 'cluster'), /short.db is not protected.*\n.*NODE_OPTIONS/);
  node.signal('SIGTERM');
  assert.match((await node.ended()).stderr, /short.db.*NODE_OPTIONS.*not protected/);
});

test('a file is reported even if the command ends at once', async () => {
  await using machines = await Machines.make(1);
  mkdirSync(machines.path(0, 'data'));
  const { stderr } = await machines.start(0, [], WITHOUT_HOOK).ended();
  assert.match(stderr, /short.db.*not protected/);
});
