import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';

import { encodeUpload, UploadReader } from './upload.ts';

const ROOT = {
  path: '',
  mode: 0o40_755,
  uid: 1,
  gid: 2,
  size: 0,
  device: 0,
  target: null,
  atimeNs: '3',
  mtimeNs: '4',
  ctimeNs: '5',
  xattrs: { 'user.a': 'Yg==' },
  identity: null,
  isDatabase: false,
  isSqlite: false,
};

const FILE = { ...ROOT, path: 'a', mode: 0o100_644, size: 2 };

/** Version 1, written without the encoder. */
function uploadOf(...frames: readonly (object | string)[]): Buffer {
  const parts = [{ version: 1, volume: 'v' }, ...frames].flatMap((frame) => {
    const bytes = Buffer.from(typeof frame === 'string' ? frame : JSON.stringify(frame));
    return [Buffer.from([bytes.length % 256, bytes.length >> 8, 0, 0]), bytes];
  });
  return Buffer.concat(parts);
}

function asVersion2(upload: Buffer): Buffer {
  const copy = Buffer.from(upload);
  copy.write('2', copy.indexOf('1,"volume"'));
  return copy;
}

async function recoded(bytes: Buffer): Promise<Buffer> {
  const reader = new UploadReader(Readable.from([bytes]));
  return await buffer(encodeUpload(await reader.request(), reader.entries(null)));
}

test('an upload keeps its bytes, and has a file with two names once', async () => {
  const linked = { ...FILE, identity: '7' };
  const bytes = uploadOf(ROOT, linked, 'hi', '', { ...linked, path: 'b' }, '');
  assert.deepEqual(await recoded(bytes), asVersion2(bytes));
});

test('an upload of version 2 has a hole as its length alone', async () => {
  const head = uploadOf(ROOT, FILE);
  const rest = Buffer.from('02000080' + '00000000'.repeat(2), 'hex');
  await assert.rejects(recoded(Buffer.concat([head, rest])), /a frame has more/);
  const bytes = Buffer.concat([asVersion2(head), rest]);
  assert.deepEqual(await recoded(bytes), bytes);
});

test('UploadReader refuses an upload that is cut off anywhere', async () => {
  const bytes = uploadOf(ROOT, FILE, 'hi', '', '');
  for (let length = bytes.length - 1; length >= 0; length -= 3)
    await assert.rejects(recoded(bytes.subarray(0, length)), /cut off/);
});

test('UploadReader refuses what no folder could have', async () => {
  const wrong = [
    ...['', '..', '/b', 'a', 'a/b', 'c/d', 'b\0', '€', 'b'.repeat(256)].map((path) => ({ path })),
    { mode: 0o644 },
    { uid: -1 },
    { size: 1 },
    { size: 3 },
    { target: 'a' },
    { mtimeNs: 'now' },
    { isDatabase: true },
    { xattrs: { 'system.posix_acl_access': 'Yg==' } },
  ];
  const withSecond = (fields: object): Promise<Buffer> =>
    recoded(uploadOf(ROOT, FILE, 'hi', '', { ...FILE, path: 'b', ...fields }, 'hi', '', ''));
  await withSecond({});
  for (const fields of wrong)
    await assert.rejects(withSecond(fields), { code: 'invalid-request' }, JSON.stringify(fields));
  await assert.rejects(recoded(uploadOf('')), { code: 'invalid-request' });
});
