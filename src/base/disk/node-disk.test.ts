import assert from 'node:assert/strict';
import {
  closeSync,
  fstatSync,
  mkdtempSync,
  openSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { test } from 'node:test';

import { NodeDisk } from './node-disk.ts';

const BYTES = 50_000_000;

test('remove() frees the blocks of a large file unless it is open', async (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'quorlite-disk-'));
  t.after(() => {
    rmSync(directory, { recursive: true });
  });
  const disk = new NodeDisk();
  const [used, unused] = ['used', 'unused'].map((name) => path.join(directory, name));
  assert(used !== undefined && unused !== undefined);
  for (const file of [used, unused]) writeFileSync(file, Buffer.alloc(BYTES, 7));
  const reader = disk.open(used, 'existing');
  // Open the file directly, so that `NodeDisk` does not know that it is open.
  const witness = openSync(unused, 'r');
  for (const file of [used, unused]) disk.remove(file);
  assert.deepEqual(disk.list(directory), []);
  while (fstatSync(witness).size > 0) await new Promise((resolve) => setImmediate(resolve));
  closeSync(witness);
  assert.equal(reader.size(), BYTES);
  reader.close();
});

test('remove() keeps few descriptors open for many large files', (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'quorlite-disk-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const disk = new NodeDisk();
  const before = disk.list('/dev/fd').length;
  for (let count = 0; count < 100; count++) {
    const file = disk.open(`${directory}/sparse`, 'create');
    file.write(Uint8Array.of(1), BYTES);
    file.close();
    disk.remove(`${directory}/sparse`);
  }
  assert.ok(disk.list('/dev/fd').length - before < 50);
});

test('makeDirectory() closes a new private directory to others, but no existing one', (t) => {
  const root = mkdtempSync(path.join(tmpdir(), 'quorlite-disk-'));
  t.after(() => rmSync(root, { recursive: true }));
  const modeAfterMaking = (name: string): number => {
    new NodeDisk().makeDirectory(path.join(root, name), 'private');
    return statSync(path.join(root, name)).mode & 0o777;
  };
  new NodeDisk().makeDirectory(`${root}/usual`);
  assert.deepEqual(['a/b', 'a'].map(modeAfterMaking), [
    0o700,
    statSync(`${root}/usual`).mode & 0o777,
  ]);
});
