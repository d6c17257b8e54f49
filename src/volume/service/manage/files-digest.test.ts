import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MODE } from '../../core/inode.ts';
import type { Attributes } from '../../core/protocol.ts';
import type { SourceEntry } from '../../tables/local-folder.ts';
import { emptyRoot } from './creation.ts';
import { FilesDigest } from './files-digest.ts';

function file(path: string, text: string, change: Partial<Attributes> = {}): SourceEntry {
  const root = emptyRoot(0);
  const own = { mode: MODE.file | 0o600, uid: 1, gid: 1, size: text.length };
  const attributes = { ...root.attributes, ...own, ...change };
  const read = () => ReadableStream.from([Buffer.from(text)]);
  return { ...root, path, attributes, isDatabase: path.endsWith('.db'), read };
}

async function digestOf(entries: SourceEntry[], hasClaim = false): Promise<string> {
  const digest = new FilesDigest(hasClaim);
  for await (const { read } of digest.watch(ReadableStream.from(entries)))
    await Array.fromAsync(read());
  return `${digest.names} ${digest.contents}`;
}

const GOLDEN = '1:05d843ac990a28b034edbd1df85fb1ec 1:13110f357492aa70979e210804236be4';

test('FilesDigest gives its golden text, whatever a reader leaves behind', async () => {
  assert.equal(await digestOf([file('a.db', 'x')]), GOLDEN);
  const read = [file('a.db', 'x', { mtimeNs: 1n }), file('a.db-shm', 'y'), file('a.db-wal', '')];
  assert.equal(await digestOf(read), GOLDEN);
  for (const added of [file('a.db-wal', 'y'), file('b-shm', ''), file('empty', '')])
    assert.notEqual(await digestOf([file('a.db', 'x'), added]), GOLDEN);
});

test("FilesDigest overlooks a pod's fsGroup only for a claim", async () => {
  const mounted = [file('a.db', 'x', { gid: 2, mode: MODE.file | 0o660 })];
  assert.notEqual(await digestOf(mounted), GOLDEN);
  assert.equal(await digestOf(mounted, true), await digestOf([file('a.db', 'x')], true));
});

test('FilesDigest sees that a file has come and gone, except beside a database', async () => {
  const at = (ms: number, name: string) => digestOf([emptyRoot(ms), file(name, 'x')]);
  assert.notEqual(await at(0, 'plain'), await at(1, 'plain'));
  assert.equal(await at(0, 'a.db'), await at(1, 'a.db'));
});
