import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { test } from 'node:test';

import { blobIdOf, emptyBlob, pieceAfter } from './format.ts';
import { makeBlobNodes } from './nodes.suite.ts';

const ID = blobIdOf('0123456789abcdef', 1);
const SPAN = { from: 0, to: 5000 };
const { ref, stored } = pieceAfter(emptyBlob(ID), [Buffer.alloc(SPAN.to, 'content')]);

function writtenBlob() {
  const { disk, blobs } = makeBlobNodes().a;
  blobs.files.write(ID, 0, stored);
  return { disk, files: blobs.files };
}

test('a confirmed blob keeps its name and its content through a power cut', async () => {
  const { disk, files } = writtenBlob();
  await files.confirm(ref);
  disk.crash(() => true);
  assert.deepEqual(Buffer.from(files.read(ID, SPAN)), Buffer.from(stored));
});

// Simulated disks never lose a directory, so only the calls show this.
test('confirm() syncs each directory above a new blob, also one that is made again', async () => {
  const { disk, files } = writtenBlob();
  const synced: string[] = [];
  disk.fault = ({ operation, path }) => {
    if (operation === 'sync-directory') synced.push(path);
    return null;
  };
  const expected = ['/data', '/data/blobs', files.path, dirname(files.pathOf(ID))];
  await files.confirm(ref);
  assert.deepEqual(synced.splice(0).sort(), expected);

  files.remove(ID);
  for (const shard of files.shards()) files.removeIfEmpty(shard);
  files.write(ID, 0, stored);
  await files.confirm(ref);
  assert.deepEqual(synced.sort(), expected);
});

test('a blob is not confirmed if its directory cannot be synced', async () => {
  const { disk, files } = writtenBlob();
  disk.fault = ({ operation }) => (operation === 'sync-directory' ? 'disk' : null);
  await assert.rejects(files.confirm(ref), { code: 'disk' });
  assert.equal(files.confirmedLength(ID), 0);
});

test("the collector is shown no file or folder that is not quorlite's", () => {
  const { disk, files } = writtenBlob();
  disk.open(`${files.pathOf(ID)}.saved`, 'create').close();
  disk.makeDirectory(`${files.path}/lost+found`);
  assert.deepEqual(
    files.shards().map((shard) => files.list(shard)),
    [[ID]],
  );
});
