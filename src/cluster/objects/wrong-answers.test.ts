// A store gives the right result or an error, whatever its service or its drive does.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { after, test, type TestContext } from 'node:test';

import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { BucketStore } from './bucket-store.ts';
import { DirectoryStore } from './directory-store.ts';
import { contentOf } from './object-store.ts';
import { listingOf, NO_KEY } from './s3.suite.ts';

type Handler = (request: IncomingMessage, response: ServerResponse, count: number) => unknown;

const OBJECT = Buffer.from('0123456789');
const LARGE = contentOf(new Uint8Array(9_000_000));
const FAILURE = '<?xml version="1.0"?>\n<Error><Code>InternalError</Code></Error>';
const PAGE = '<!DOCTYPE html><html><body>Please sign in</body></html>';

/** A client that asks more often than this for one call is in a loop. */
const REQUESTS_MAX = 20;

let handle: (request: IncomingMessage, response: ServerResponse) => unknown;
const server = createServer((request, response) => {
  request.resume().on('end', () => handle(request, response));
});
await once(server.listen(0, '127.0.0.1'), 'listening');
after(() => server.close().closeAllConnections());

function bucket(handler: Handler, attempts = 1): BucketStore {
  let count = 0;
  handle = (request, response) =>
    count < REQUESTS_MAX ? handler(request, response, count++) : response.writeHead(403).end();
  const endpoint = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const keys = { accessKeyId: 'a', secretAccessKey: 'b', region: 'r' };
  const place = { type: 's3', ...keys, endpoint, bucket: 'b', forcePathStyle: true } as const;
  return new BucketStore(place, { prefix: 'p/', attempts, signal: new AbortController().signal });
}

async function listed(pageAt: (count: number) => string): Promise<string[]> {
  const store = bucket((_, response, count) => response.end(pageAt(count)));
  return (await Array.fromAsync(store.list('log/'))).flat();
}

const ONE = listingOf(['p/log/1']);

const WRONG_LISTINGS: Record<string, [(count: number) => string, RegExp]> = {
  'an empty body': [() => '', /not a list of objects/],
  'a list of buckets': [() => '<ListAllMyBucketsResult/>', /not a list of objects/],
  'a web page': [() => PAGE, /status 200 \(with an error page\)/],
  'an error with status 200': [() => FAILURE, /InternalError/],
  'half a document': [() => ONE.slice(0, ONE.indexOf('<Contents>')), /cut off/],
  'entries of another form': [() => ONE.replace('<Contents>', '<Contents a="">'), /unknown form/],
  'undeclared URL encoding': [() => listingOf(['p%2Flog%2F1']), /does not begin with "p\/log\/"/],
  "the bucket's name before each key": [() => listingOf(['b/p/log/1']), /does not begin with/],
  'truncation without a token': [() => ONE.replace('false', 'true'), /no token/],
  'a token that comes again': [(at) => listingOf([`p/log/${at}`], `${at % 2}`), /not advance/],
  'a page that comes again': [(at) => listingOf(['p/log/1'], `${at}`), /not advance/],
};

for (const [name, [pageAt, error]] of Object.entries(WRONG_LISTINGS))
  test(`list() rejects ${name}`, () => assert.rejects(listed(pageAt), error));

test('list() reads entities, declared URL encoding, empty pages and folders', async () => {
  const encoded = listingOf(['p%2Flog%2Fa+b%2B'], 'c');
  const pages = [
    listingOf(['p/log/', 'p/log/&amp;lt;&#39;&#x27;&#128512;+'], 'a'),
    listingOf([], 'b'),
    encoded.replace('<IsTruncated>', '<EncodingType>url</EncodingType>$&'),
    listingOf([]),
  ];
  assert.deepEqual(await listed((at) => pages[at]), ["log/&lt;''😀+", 'log/a b+']);
});

function sendPart(response: ServerResponse, start: number, end: number, etag = '"1"'): void {
  const headers = { 'content-range': `bytes ${start}-${end - 1}/${OBJECT.length}`, etag };
  response.writeHead(206, headers).end(OBJECT.subarray(start, end));
}

const RANGES: Record<string, (response: ServerResponse, start: number, end: number) => unknown> = {
  obeys: (response, start, end) =>
    start < 10 ? sendPart(response, start, Math.min(end, 10)) : response.writeHead(416).end(),
  ignores: (response) => response.end(OBJECT),
  shifts: (response) => sendPart(response, 1, 4),
  shortens: (response, start) => sendPart(response, Math.min(start, 9), Math.min(start, 9) + 1),
  'does not name': (response, start, end) => response.end(OBJECT.subarray(start, end)),
  refuses: (response) => response.writeHead(416).end(),
};

for (const [name, answer] of Object.entries(RANGES))
  test(`get() returns the right bytes if the service ${name} the range`, async () => {
    const store = bucket(({ headers: { range } }, response) => {
      if (range === undefined) return response.end(OBJECT);
      const [start, last] = range.slice('bytes='.length).split('-').map(Number);
      return answer(response, start, last + 1);
    });
    const parts = [];
    for (const offset of [0, 4, 8, 12]) parts.push(await store.get('a', { offset, bytes: 3 }));
    assert.deepEqual(parts.map(String), ['012', '456', '89', '']);
  });

test('get() downloads no object to learn that a range is beyond its end', async () => {
  const store = bucket(({ headers: { range } }, response) => {
    if (range === undefined) return response.writeHead(403).end();
    return range === 'bytes=0-0' ? sendPart(response, 0, 1) : response.writeHead(416).end();
  });
  assert.equal((await store.get('a', { offset: 10, bytes: 3 }))?.length, 0);
  await assert.rejects(store.get('a', { offset: 9, bytes: 3 }), /status 403/);
});

test('get() downloads no object if the service ignores a range that ends beyond it', async () => {
  const store = bucket(({ headers: { range } }, response) => {
    if (range === undefined) return response.writeHead(403).end();
    const [start, last] = range.slice('bytes='.length).split('-').map(Number);
    return last < OBJECT.length ? sendPart(response, start, last + 1) : response.end(OBJECT);
  });
  assert.equal(String(await store.get('a', { offset: 8, bytes: 3 })), '89');
  assert.equal((await store.get('a', { offset: 10, bytes: 3 }))?.length, 0);
});

test('stream() does not resume with another range, or another version', async () => {
  for (const [start, end, etag] of [
    [0, 10, '"1"'],
    [4, 8, '"1"'],
    [4, 10, '"2"'],
  ] as const) {
    const store = bucket(({ socket }, response, count) => {
      if (count > 0) return sendPart(response, start, end, etag);
      response.writeHead(200, { etag: '"1"', 'content-length': 10 });
      return response.write(OBJECT.subarray(0, 4), () => socket.end());
    }, 2);
    await assert.rejects(buffer(await store.stream('a')), /cannot resume/);
  }
});

const CALLS: Record<string, (store: BucketStore) => Promise<unknown>> = {
  get: (store) => store.get('a'),
  range: (store) => store.get('a', { offset: 1, bytes: 2 }),
  stream: (store) => store.stream('a').then((pieces) => pieces && buffer(pieces)),
  remove: (store) => store.remove('a'),
};

test('no call takes an error with status 200 for a success', async () => {
  const put = (store: BucketStore) => store.put('a', contentOf(OBJECT));
  const create = (store: BucketStore) => store.create('a', OBJECT);
  for (const body of [FAILURE, PAGE])
    for (const [name, call] of Object.entries({ ...CALLS, put, create }))
      await assert.rejects(call(bucket((_, response) => response.end(body))), /status 200/, name);
});

test('no call takes a missing bucket or a wrong endpoint for a missing object', async () => {
  const calls = Object.entries({ ...CALLS, has: (store: BucketStore) => store.has('a') });
  for (const body of ['<Error><Code>NoSuchBucket</Code></Error>', PAGE, ''])
    for (const [name, call] of calls) {
      const store = bucket((_, response) => response.writeHead(404).end(body));
      await assert.rejects(call(store), /status 404/, name);
    }
  for (const body of [NO_KEY, PAGE, ''])
    for (const [name, call] of calls) {
      const store = bucket(({ url }, response) =>
        url.includes('list-type') ? response.end(listingOf([])) : response.writeHead(404).end(body),
      );
      assert.ok(!(await call(store)), name);
    }
});

test('create() tells a taken name from a refused condition, and from a passing error', async () => {
  for (const [status, code, result] of [
    [412, 'PreconditionFailed', 'exists'],
    [501, 'NotImplemented', 'unsupported'],
    [409, 'ConditionalRequestConflict', 'created'],
    [409, 'OperationAborted', 'created'],
    [400, 'IncompleteBody', 'created'],
    [400, 'ClientDisconnect', 'created'],
  ] as const) {
    const store = bucket((_, response, count) => {
      if (count > 0) return response.end();
      return response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`);
    }, 2);
    assert.equal(await store.create('a', OBJECT), result, code);
  }
});

test('put() needs the id and the confirmation of a multipart upload', async () => {
  const methods: string[] = [];
  const silent = bucket(({ method }, response) => methods.push(method) && response.end());
  await assert.rejects(silent.put('a', LARGE), /has not begun/);
  assert.deepEqual(methods, ['POST']);
  const store = bucket((_, response, at) => response.end(at ? ' ' : '<UploadId>u</UploadId>'));
  await assert.rejects(store.put('a', LARGE), /has not confirmed/);
});

function directory(t: TestContext): { root: string; store: DirectoryStore } {
  const root = fs.mkdtempSync(join(tmpdir(), 'quorlite-store-'));
  t.after(() => fs.rmSync(root, { recursive: true, force: true }));
  const options = { place: root, clock: SYSTEM_CLOCK, signal: t.signal };
  return { root, store: new DirectoryStore(root, options) };
}

test('a link to a missing drive, or a missing directory, is not an empty folder', async (t) => {
  const { root, store } = directory(t);
  const calls = [
    () => store.has('log/1'),
    () => store.get('log/1'),
    () => store.remove('log/1'),
    async () => (await Array.fromAsync(store.list('log/'))).length,
  ];
  for (const call of calls) assert.ok(!(await call()));
  fs.symlinkSync(join(root, 'drive'), join(root, 'log'));
  for (const call of calls) await assert.rejects(call(), /the link log\/? does not exist/);
  fs.rmSync(root, { recursive: true });
  for (const call of calls) await assert.rejects(call(), /the directory does not exist/);
});

test('put() replaces nothing on a drive that appears between two pieces', async (t) => {
  const { root, store } = directory(t);
  const read: typeof LARGE.read = (range) => {
    if (range.offset > 0) {
      fs.rmSync(root, { recursive: true });
      fs.mkdirSync(root);
      fs.writeFileSync(join(root, 'db'), 'theirs');
    }
    return LARGE.read(range);
  };
  await assert.rejects(store.put('db', { ...LARGE, read }), /has changed while/);
  assert.deepEqual(fs.readdirSync(root), ['db']);
  assert.equal(fs.readFileSync(join(root, 'db'), 'utf8'), 'theirs');
});
