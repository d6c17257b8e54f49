import assert from 'node:assert/strict';
import childProcess from 'node:child_process';
import fs from 'node:fs';
import { test } from 'node:test';

import { makeDurableDirectory, syncName, syncPath, syncTree } from './durable.ts';
import { WatchedFolder } from './watched-folder.suite.ts';

test('syncPath() and syncName() each keep one half of a new file', (t) => {
  const folder = new WatchedFolder(t);
  fs.writeFileSync(`${folder.path}/a`, 'a');
  assert.deepEqual(folder.unsynced, ['.', 'a']);
  syncPath(`${folder.path}/a`);
  assert.deepEqual(folder.unsynced, ['.']);
  syncName(`${folder.path}/a`);
  assert.deepEqual(folder.unsynced, []);
});

test('syncPath() reports a failed sync, but accepts a file system without syncs', (t) => {
  const error = Object.assign(new Error('no sync'), { code: 'EINVAL' });
  t.mock.method(fs, 'fsyncSync', () => assert.fail(error));
  syncPath(import.meta.dirname);
  error.code = 'EIO';
  assert.throws(() => syncPath(import.meta.dirname), { code: 'EIO' });
});

test('makeDurableDirectory() keeps each new parent, and refuses the name of a file', (t) => {
  const folder = new WatchedFolder(t);
  makeDurableDirectory(`${folder.path}/a/b/c/`, 0o700);
  assert.deepEqual(folder.unsynced, []);
  assert.equal(fs.statSync(`${folder.path}/a`).mode & 0o777, 0o700);
  assert.throws(() => makeDurableDirectory(import.meta.filename), { code: 'EEXIST' });
});

test('syncTree() keeps a tree and its name, and follows no link', async (t) => {
  const folder = new WatchedFolder(t);
  fs.mkdirSync(`${folder.path}/tree/a`, { recursive: true });
  for (const name of ['tree/a/file', 'outside']) fs.writeFileSync(`${folder.path}/${name}`, name);
  fs.symlinkSync('../outside', `${folder.path}/tree/link`);
  await syncTree(`${folder.path}/tree`);
  assert.deepEqual(folder.unsynced, ['outside']);
});

test('syncTree() syncs each file of a large tree if the program sync is missing', async (t) => {
  const folder = new WatchedFolder(t);
  for (let name = 0; name < 201; name++) fs.writeFileSync(`${folder.path}/${name}`, '');
  const { spawn } = childProcess;
  t.mock.method(childProcess, 'spawn', () => spawn(`${folder.path}/missing`));
  await syncTree(folder.path);
  assert.deepEqual(folder.unsynced, []);
});
