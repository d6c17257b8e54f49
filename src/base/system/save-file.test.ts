import assert from 'node:assert/strict';
import fs from 'node:fs';
import { mkdtempDisposable, open, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test, type TestContext } from 'node:test';

import { saveFile } from './save-file.ts';

const EPERM = new Error('EPERM: operation not permitted, fsync');

/** Makes this process look like `platform`, on a system that cannot sync a directory. */
async function refuseDirectorySyncs(t: TestContext, platform: NodeJS.Platform): Promise<void> {
  t.mock.property(process, 'platform', platform);
  const refusal = (descriptor: number): Error | null =>
    fs.fstatSync(descriptor).isDirectory() ? EPERM : null;
  t.mock.method(fs, 'fsync', (descriptor: number, done: fs.NoParamCallback) =>
    done(refusal(descriptor)),
  );
  await using handle = await open(tmpdir());
  const prototype = Object.getPrototypeOf(handle) as typeof handle;
  t.mock.method(prototype, 'sync', function (this: typeof handle) {
    return refusal(this.fd) === null ? this.datasync() : Promise.reject(EPERM);
  });
}

test('saveFile() does not sync the directory on Windows', async (t) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'quorlite-save-'));
  await refuseDirectorySyncs(t, 'win32');
  const file = join(folder.path, 'saved');
  assert.equal(await saveFile(file, Readable.from([Buffer.from('abc')])), 3);
  assert.equal(await readFile(file, 'utf8'), 'abc');
});

test('saveFile() fails on other systems if it cannot sync the directory', async (t) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'quorlite-save-'));
  await refuseDirectorySyncs(t, 'linux');
  await assert.rejects(saveFile(join(folder.path, 'saved'), Readable.from([])), EPERM);
});

test('saveFile() keeps the old file if a program opens it during the write', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'quorlite-save-'));
  const file = join(folder.path, 'saved');
  fs.writeFileSync(file, 'old');
  function* pieces() {
    yield 'new';
    fs.writeFileSync(`${file}-wal`, '');
  }
  await assert.rejects(saveFile(file, Readable.from(pieces())), /saved-wal already exists/);
  assert.equal(await readFile(file, 'utf8'), 'old');
  assert.deepEqual(fs.readdirSync(folder.path), ['saved', 'saved-wal']);
});
