// Tier: service

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';

import { Machines } from '../cluster/run/machines.ts';

const BODY = `
  new DatabaseSync('a.db').exec('CREATE TABLE IF NOT EXISTS t(a); INSERT INTO t VALUES (1)');
  console.log(new Database('a.db').prepare('SELECT count(*) FROM t').pluck().get());`;

const IMPORTS = `import { DatabaseSync } from 'node:sqlite';
  import Database from 'better-sqlite3';`;

const FILES = {
  'package.json': '{}',
  'require.cjs': `const { DatabaseSync } = require('node:sqlite');
    const Database = require('better-sqlite3'); ${BODY}`,
  'import.mjs': IMPORTS + BODY,
  'typed.ts': IMPORTS + BODY,
  'register.mjs': `(await import('node:module')).register('data:text/javascript,');
    await import('./import.mjs');`,
};

const STARTS = ['require.cjs', 'import.mjs', 'register.mjs', '--import tsx typed.ts'];

test('an application starts on the oldest supported Node, also with loaders', async () => {
  await using machines = await Machines.make(1);
  for (const [name, text] of Object.entries(FILES)) writeFileSync(machines.path(0, name), text);
  const node = `node-linux-${process.arch}`;
  const install = ['install', '--ignore-scripts', '--no-audit', `${node}@22.15.0`, 'tsx@4.23.16'];
  execFileSync('npm', install, { cwd: machines.path(0) });
  const script = STARTS.map((start) => `node_modules/${node}/bin/node ${start}`).join(' && ');
  const { stdout, stderr } = await machines
    .start(0, ['--restarts', '0'], ['sh', '-c', script])
    .ended();
  assert.equal(stdout, '1\n2\n3\n4\n', stderr);
});
