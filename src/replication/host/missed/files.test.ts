import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryDisk } from '../../../base/disk/memory-disk.ts';
import { finished } from '../../../base/disk/task.ts';
import { entriesFrom } from '../../journal/harness.suite.ts';
import type { WantedEntries } from '../../raft/compacted-entries.ts';
import { MissedFiles } from './files.ts';

const GROUP = 5;

/** Has the entries 11 to 16 of term 2, two in each file. */
async function withFiles(): Promise<{ disk: MemoryDisk; files: MissedFiles }> {
  const disk = new MemoryDisk({ later: setImmediate });
  const files = new MissedFiles(disk, '/data/missed');
  const run = { previous: { index: 10, term: 1 }, entries: entriesFrom(11, 6, 2, 600_000) };
  await finished(files.append(GROUP, run, () => 0));
  return { disk, files };
}

/** Returns the index before the entries, and theirs. */
function indexesOf(files: MissedFiles, wanted: Partial<WantedEntries>): number[] | null {
  const usual = { after: 10, logStart: { index: 16, term: 2 }, bytesMax: Infinity };
  const run = files.entriesOf(GROUP, { ...usual, ...wanted });
  return run && [run.previous, ...run.entries].map(({ index }) => index);
}

test('entriesOf() ends with a file, at the size, or at the start of the log', async () => {
  const { files } = await withFiles();
  assert.deepEqual(indexesOf(files, {}), [10, 11, 12]);
  assert.deepEqual(indexesOf(files, { after: 13 }), [13, 14]);
  assert.deepEqual(indexesOf(files, { bytesMax: 1 }), [10, 11]);
  assert.deepEqual(indexesOf(files, { bytesMax: 0 }), [10]);
  assert.deepEqual(indexesOf(files, { logStart: { index: 11, term: 2 } }), [10, 11]);
});

test('entriesOf() gives no entries that do not lead up to the log', async () => {
  const { files } = await withFiles();
  assert.equal(indexesOf(files, { after: 9 }), null);
  assert.equal(indexesOf(files, { logStart: { index: 17, term: 2 } }), null);
  assert.equal(indexesOf(files, { logStart: { index: 16, term: 3 } }), null);
});

test('a lost file takes the older ones with it', async () => {
  const { disk, files } = await withFiles();
  disk.remove(`/data/missed/${disk.list('/data/missed')[1]}`);
  assert.equal(indexesOf(files, { after: 12 }), null);
  assert.equal(disk.list('/data/missed').length, 1);
  assert.deepEqual(indexesOf(files, { after: 14 }), [14, 15, 16]);
});
