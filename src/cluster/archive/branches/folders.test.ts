import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';

import { decodeText, encodeText } from '../../../base/pure/bytes.ts';
import { Sfc32 } from '../../../base/pure/prng.ts';
import { EncryptedStore } from '../encrypted-store.ts';
import { memoryStore } from '../log.suite.ts';
import { openStore } from '../open-store.ts';
import {
  announceBranch,
  branchIn,
  drawBranchId,
  isFolderId,
  listBranches,
  storeOfBranch,
  urlOfBranch,
} from './folders.ts';
import { ROOT } from './records.ts';

const ID = '0123456789ab';
const OTHER = 'ba9876543210';

test('isFolderId() accepts a drawn id, and nothing that leaves its folder', () => {
  assert(isFolderId(drawBranchId(new Sfc32(1, 0))));
  for (const text of ['', ROOT, ID.slice(1), `${ID}c`, `${ID}\n`, ID.toUpperCase(), '../../../../'])
    assert.equal(isFolderId(text), false, text);
});

test('storeOfBranch() keeps the objects of the branches in a directory apart', async (t) => {
  const folder = fs.mkdtempSync(`${tmpdir()}/quorlite-branches-`);
  t.after(() => fs.rmSync(folder, { recursive: true }));
  const whole = openStore(pathToFileURL(folder).href, t.signal);
  const stores = [ROOT, ID, OTHER].map((id) => [id, storeOfBranch(whole, id)] as const);
  for (const [id, store] of stores) {
    assert.equal(store.place, whole.place);
    assert.equal(await store.has('log/1'), false);
    assert.equal(await store.create('log/1', encodeText(id)), 'created');
    await new EncryptedStore(store, null).put('log/2', Uint8Array.of(1));
  }
  assert.equal(fs.readFileSync(`${folder}/log/1`, 'utf8'), ROOT);
  assert.equal(fs.readFileSync(`${folder}/branch/${ID}/log/1`, 'utf8'), ID);
  for (const [id, store] of stores) {
    const sizes: Record<string, number> = {};
    const pages = store.list('log/', '', (name, bytes) => void (sizes[name] = bytes));
    assert.deepEqual((await Array.fromAsync(pages)).flat().sort(), ['log/1', 'log/2']);
    assert.deepEqual(sizes, { 'log/1': id.length, 'log/2': 1 });
    assert.deepEqual((await Array.fromAsync(store.list('log/', 'log/1'))).flat(), ['log/2']);
    const part = await store.get('log/1', { offset: 1, bytes: 2 });
    assert.equal(part && decodeText(part), id.slice(1, 3));
    await store.remove('log/1');
    assert.equal(await store.get('log/1'), null);
  }
});

test('announceBranch() writes the golden object, and listBranches() finds only such', async () => {
  const objects = new Map<string, Uint8Array>();
  const store = memoryStore(objects);
  await announceBranch(store, OTHER);
  assert.deepEqual(
    [...objects].map(([name, bytes]) => [name, decodeText(bytes)]),
    [[`branches/${OTHER}`, `The folder branch/${OTHER}/ is a branch of this quorlite archive\n`]],
  );
  await announceBranch(store, ID);
  for (const name of ['branches/root', `branches/${ID}.tmp`, 'branch/aaaaaaaaaaaa/log/1'])
    objects.set(name, Uint8Array.of(1));
  assert.deepEqual(await listBranches(store), [ID, OTHER]);
});

test('branchIn() reads the choice of a URL, and refuses a malformed one', () => {
  const cases = [
    [undefined, null],
    ['file:///archive', null],
    ['file:///archive%3Fbranch=root', null],
    ['file:///archive?branch=root', ROOT],
    [`s3://bucket/shop?region=eu&branch=${ID}&force_path_style`, ID],
  ] as const;
  for (const [url, expected] of cases) assert.equal(branchIn(url), expected, url);
  for (const id of ['', 'main', '../log', ID.toUpperCase()])
    assert.throws(() => branchIn(`file:///archive?branch=${id}`), {
      code: 'configuration',
      message: /is no branch\. "quorlite archive list" shows their ids/,
    });
});

test('urlOfBranch() changes only the choice of a URL', () => {
  const store = { ...memoryStore(new Map()), place: 'file:///place' };
  const bucket = 's3://bucket/shop?endpoint=http://127.0.0.1:9000&force_path_style';
  const cases = [
    [undefined, ID, `file:///place?branch=${ID}`],
    ['file:///a%20b', ROOT, 'file:///a%20b?branch=root'],
    [`file:///archive?branch=${OTHER}`, ID, `file:///archive?branch=${ID}`],
    [`file:///archive?branch=${OTHER}`, null, 'file:///archive'],
    [bucket, ID, `${bucket}&branch=${ID}`],
    [bucket.replace('?', '?branch=root&'), null, bucket],
  ] as const;
  for (const [url, id, expected] of cases) {
    assert.equal(urlOfBranch({ store, keys: [], url }, id), expected);
    assert.equal(branchIn(expected), id);
  }
});

test('urlOfBranch() repeats no credentials of an endpoint, which no request uses', () => {
  const store = memoryStore(new Map());
  const endpoints = [
    'https://key:secret@host:9000/s3',
    'key:secret@host:9000/s3',
    'https://host:9000/s3?token=secret',
    encodeURIComponent('https://key:secret@host:9000/s3'),
  ];
  for (const endpoint of endpoints)
    assert.equal(
      urlOfBranch({ store, keys: [], url: `s3://bucket?endpoint=${endpoint}&region=eu` }, ID),
      `s3://bucket?endpoint=https://host:9000/s3&region=eu&branch=${ID}`,
    );
});
