import assert from 'node:assert/strict';
import { mkdirSync, mkdtempDisposableSync, renameSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { checkInstalled, readVersion } from './inspection.ts';

test('readVersion() takes a line or a package.json, and never quotes another file', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-version-'));
  const file = join(folder.path, 'version');
  const read = (text: string | Buffer): Promise<string> => {
    writeFileSync(file, text);
    return readVersion(file);
  };
  await assert.rejects(readVersion(file), /ENOENT/);
  await assert.rejects(readVersion(folder.path), /expected a file/);
  assert.equal(await read('\uFEFF1.2 \r\nnotes'), '1.2');
  assert.equal(await read('{ "version": "3.0.0-rc.1" }'), '3.0.0-rc.1');
  assert.equal(await read(Buffer.from('\uFEFF1.3\r\n', 'utf16le')), '1.3');
  assert.equal(await read(Buffer.from('\uFEFF1.4', 'utf16le').swap16()), '1.4');
  await assert.rejects(read(Buffer.from('1.5', 'utf16le')), /UTF-16.*Save it in UTF-8/);
  for (const text of ['', 'secret', '{secret', '{"version": 1.10}', `1${' '.repeat(2 ** 19)}1`])
    await assert.rejects(read(text), { message: /^(?!.*secret).*expected a version/ });
  await assert.rejects(read('1\n'.repeat(2 ** 20)), /at most 1 MiB/);
});

test('checkInstalled() finds a missing program, script or working directory', async (t) => {
  const original = process.cwd();
  t.after(() => process.chdir(original));
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-installed-'));
  const check = (...words: string[]): Promise<void> => checkInstalled({ words, volumes: [] });
  const work = join(folder.path, 'work');
  mkdirSync(work);
  process.chdir(work);
  writeFileSync('app.js', '');
  await check('sh', '-c', 'absent.sh');
  await check(process.execPath, 'app.js');
  await assert.rejects(check('./app.js'), /not executable/);
  await assert.rejects(check('no-such-program'), /no such program/);
  await assert.rejects(check('sh', 'absent.sh'), /absent.sh is missing/);
  renameSync(work, `${work}.old`);
  mkdirSync(work);
  await assert.rejects(check('sh'), /removed or replaced/);
  await check('/bin/sh');
});
