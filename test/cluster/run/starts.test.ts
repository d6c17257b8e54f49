// Tier: long

import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';

import { Program } from '../program.ts';
import { Machines } from './machines.ts';

/** Writes with one driver, and reads with the other, which is not installed. */
const APPLICATION = `
  new (require('node:sqlite').DatabaseSync)('a.db').exec('CREATE TABLE t AS SELECT 42');
  console.log(new (require('better-sqlite3'))('a.db').prepare('SELECT * FROM t').pluck().get());`;

/** Takes `import.meta.resolve` from every module, as a conversion to CommonJS does. */
const LOADER = `require('node:module').registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    const source = String(loaded.source).replaceAll('import.meta.resolve', 'undefined');
    return url.startsWith('file:') && loaded.source ? { ...loaded, source } : loaded;
  },
});`;

async function run(script: string, temporary: (root: string) => string = (root) => root) {
  await using machines = await Machines.make(1);
  writeFileSync(machines.path(0, 'app.cjs'), APPLICATION);
  writeFileSync(machines.path(0, 'loader.cjs'), LOADER);
  const flags = ['--http', '127.0.0.1:0', '--peer', '127.0.0.1:0', '--restarts', '0'];
  const words = ['run', ...flags, '--', 'sh', '-c', script, process.execPath];
  const env = { ...process.env, TMPDIR: temporary(machines.root) };
  return await new Program(words, '', { cwd: machines.path(0), env }).ended();
}

test('NODE_OPTIONS is the only variable that must reach the application', async () => {
  const { stdout, stderr } = await run('env -i NODE_OPTIONS="$NODE_OPTIONS" "$0" app.cjs');
  assert.equal(stdout, '42\n', stderr);
  assert.match(stderr, /new data directory inside the application's folder/);
});

test("the drivers work after the application's loader has converted them", async () => {
  const { stdout, stderr } = await run('"$0" -r ./loader.cjs app.cjs');
  assert.equal(stdout, '42\n', stderr);
});

test('TMPDIR may be too long for a socket', async () => {
  const long = (root: string) => mkdirSync(`${root}/${'t'.repeat(100)}`, { recursive: true });
  const { stdout, stderr } = await run('"$0" app.cjs', long);
  assert.equal(stdout, '42\n', stderr);
});

test('a missing TMPDIR is refused before the node starts', async () => {
  const { code, stderr } = await run('"$0" app.cjs', (root) => `${root}/missing`);
  assert.equal(code, 1);
  assert.match(stderr, /missing does not exist. Create it, or change TMPDIR/);
  assert.doesNotMatch(stderr, /serves/);
});
