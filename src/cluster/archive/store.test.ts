import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';

import { ManualClock } from '../../base/pure/manual-clock.ts';
import { DirectoryStore } from '../objects/directory-store.ts';
import { openStore } from './open-store.ts';
import { type ArchiveStore, Unanswered, withDeadlines } from './store.ts';

const OBJECT = '0123456789';

/** Each piece of a download takes this long. */
const PIECE_MS = 20_000;

/** Returns a bucket that sends `count` bytes of each object, one by one, and ignores ranges. */
async function slowBucket(t: TestContext, count: number): Promise<ArchiveStore> {
  const clock = new ManualClock();
  let sendNext = (): void => {};
  const send = (response: ServerResponse, at: number): void => {
    clock.advance(at < count || count === OBJECT.length ? PIECE_MS : 2 * PIECE_MS);
    sendNext = () => send(response, at + 1);
    if (at < count) response.write(OBJECT[at]);
    else response.end();
  };
  const server = createServer(({ headers }, response) => {
    if (headers.range === undefined) send(response, 0);
    else response.end(OBJECT);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  const url = `s3://b?region=r&endpoint=http://127.0.0.1:${port}`;
  const store = openStore(url, t.signal, { AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b' });
  const timed = withDeadlines(store, clock);
  return { ...timed, get: (name, range) => timed.get(name, range, () => sendNext()) };
}

test('a download from a bucket may take any time while its bytes arrive', async (t) => {
  const store = await slowBucket(t, OBJECT.length);
  assert.equal(String(await store.get('a')), OBJECT);
  assert.equal(String(await store.get('a', { offset: 6, bytes: 2 })), '67');
});

test('a download fails when no more bytes arrive', async (t) => {
  const store = await slowBucket(t, 3);
  await assert.rejects(store.get('a'), Unanswered);
});

test('a read from a directory may take any time while its bytes arrive', async (t) => {
  const root = fs.mkdtempSync(join(tmpdir(), 'quorlite-store-'));
  t.after(() => fs.rmSync(root, { recursive: true }));
  const object = Buffer.alloc(5_000_000, OBJECT);
  fs.writeFileSync(join(root, 'a'), object);
  const clock = new ManualClock();
  const directory = new DirectoryStore(root, { place: root, clock, signal: t.signal });
  const startedAt = clock.now();
  const store = withDeadlines(directory, clock);
  const found = await store.get('a', undefined, () => clock.advance(PIECE_MS));
  assert.ok(found !== null && object.equals(found));
  assert.ok(clock.now() - startedAt >= 3 * PIECE_MS);
});
