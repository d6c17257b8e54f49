import assert from 'node:assert/strict';
import { test } from 'node:test';

import { toHex } from '../../base/pure/bytes.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { nextTurn } from '../../base/system/waiting.ts';
import { Pace } from '../history/pace.ts';
import { decodeEntry, encodeEntry, FIRST_DIGEST, NO_BODY } from '../state/entry.ts';
import { emptyBlob, pieceAfter, storedAt } from './format.ts';
import { type BlobNode, makeBlobNodes } from './nodes.suite.ts';
import { encodePush } from './peers.ts';
import { blobUsesIn, encodeBlobUse } from './use.ts';

const ID = '0123456789abcdef-000000102a';
const PATH = '/data/blobs/key/0123456789abcdef-0000001/02a';
const CONTENT = Buffer.alloc(200_000, 'content');
const FIRST = pieceAfter(emptyBlob(ID), [CONTENT.subarray(0, 70_000)]);
const SECOND = pieceAfter(FIRST.ref, [CONTENT.subarray(70_000)]);
const { ref } = SECOND;

async function store(...nodes: BlobNode[]) {
  for (const { blobs } of nodes) await Promise.all([blobs.put(FIRST), blobs.put(SECOND)]);
}

function damage({ disk }: BlobNode, position: number) {
  disk.open(PATH, 'existing').write(Uint8Array.of(0), storedAt(position));
}

async function checkRead({ blobs }: BlobNode, from = 0, named = ref) {
  const read = Buffer.alloc(named.length - from);
  await blobs.read(named, from, read);
  assert.ok(read.equals(CONTENT.subarray(from, named.length)));
}

test('a blob, its push and its entry have their golden bytes', async () => {
  const { a } = makeBlobNodes();
  await store(a);
  const file = a.disk.readAll(PATH);
  assert.equal(file.length, 512 + 200_000 + 3 * 4);
  assert.equal(toHex(file.subarray(0, 16)), '51424c4201000000400d0300b5cc1051');
  assert.equal(toHex(file.subarray(512 + 65_535, 512 + 65_541)), '6f01f0828e6e');
  const piece = pieceAfter(emptyBlob(ID), [Uint8Array.of(0xaa)]);
  const named = `1b${toHex(Buffer.from(ID))}01047f46ec`;
  assert.equal(toHex(encodePush({ group: 2, after: 9, pieces: [piece] })), `0209${named}000001aa`);
  const use = { after: 9, bytes: 1, refs: [piece.ref] };
  const flags = { begins: true, ends: true, holds: false, clockMs: 0, settings: 0 };
  const header = { ...flags, base: FIRST_DIGEST, replies: [], rows: null, newHeader: null };
  const data = encodeEntry({ ...header, blobs: encodeBlobUse(use) }, NO_BODY);
  assert.equal(toHex(data), `0403${'00'.repeat(27)}2724090101${named}0000`);
  assert.deepEqual(blobUsesIn({ kind: 'normal', data }), [use]);
  assert.partialDeepStrictEqual(decodeEntry(data), header);
});

test('VolumeBlobs.read() serves an earlier reference after an append', async () => {
  const { a } = makeBlobNodes();
  await store(a);
  await checkRead(a, 65_000, FIRST.ref);
});

test('VolumeBlobs.put() outlasts a power failure, although its header does not', async () => {
  const { a } = makeBlobNodes();
  await store(a);
  a.disk.crash(() => true);
  assert.equal(a.blobs.has(ref), false);
  await a.blobs.fetch(ref);
  assert.equal(a.blobs.has(ref), true);
  await checkRead(a);
});

test('VolumeBlobs.put() stops the node after a failed sync', async () => {
  const { a } = makeBlobNodes();
  a.disk.fault = ({ operation }) => (operation === 'sync' ? 'disk' : null);
  await assert.rejects(a.blobs.put(FIRST), { code: 'disk' });
  assert.deepEqual([a.failedSyncs.length, a.blobs.has(FIRST.ref)], [1, false]);
});

test('VolumeBlobs.fetch() gets only the chunks that a missed push has left out', async () => {
  const { a, b } = makeBlobNodes();
  await store(a);
  await b.blobs.put(SECOND);
  assert.equal(b.blobs.has(ref), false);
  await b.blobs.fetch(ref);
  await checkRead(b);
  assert.equal(a.sentBytes, 2 * 65_540);
});

test('VolumeBlobs.read() repairs a blob from two copies that are damaged elsewhere', async () => {
  const { a, b, c } = makeBlobNodes();
  await store(a, b, c);
  for (const node of [a, b]) damage(node, 5);
  for (const node of [a, c]) damage(node, 199_999);
  await checkRead(a);
  b.isDown = true;
  c.isDown = true;
  await checkRead(a);
});

test('VolumeBlobs.fetch() goes on without a chunk only if all members have lost it', async () => {
  const { a, b, c } = makeBlobNodes();
  await assert.rejects(b.blobs.fetch(ref), { code: 'not-kept' });
  await store(a);
  damage(a, 5);
  c.isDown = true;
  await assert.rejects(b.blobs.fetch(ref), { code: 'unavailable' });
  c.isDown = false;
  await b.blobs.fetch(ref);
  await assert.rejects(checkRead(b), { code: 'corrupt' });
  await checkRead(b, 65_536);
  assert.equal(await b.blobs.verify(ref, new Pace(SYSTEM_CLOCK, null)), false);
  assert.deepEqual([...b.blobs.lost], [ID]);
});

test('VolumeBlobs takes a repair that was made while it waited for the archive', async () => {
  const silence = Promise.withResolvers<null>();
  const { a, b, c } = makeBlobNodes(() => silence.promise);
  await store(a, b, c);
  for (const node of [a, b, c]) damage(node, 5);
  const reading = checkRead(a);
  const verifying = a.blobs.verify(ref, new Pace(SYSTEM_CLOCK, null));
  await nextTurn(SYSTEM_CLOCK);
  b.blobs.files.write(ID, FIRST.from, FIRST.stored);
  await checkRead(a);
  silence.resolve(null);
  await reading;
  assert.equal(await verifying, true);
  assert.deepEqual([...a.blobs.lost], []);
});
