import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type ClientHttp2Stream, connect, type IncomingHttpHeaders } from 'node:http2';
import type { Writable } from 'node:stream';
import { after, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';

import { listenGrpc } from '../../base/net/grpc-listener.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { BodyBudget } from '../http/body-budget.ts';
import { limitCalls } from './limits.ts';
import { resqliteServices } from './resqlite.ts';
import { SQL_SERVICE } from './sql.ts';

const limits = {
  callsMax: 2,
  arriving: new BodyBudget(500_000),
  unread: new BodyBudget(1_500_000),
};
const Transaction = (call: Writable): void => void call.on('data', () => call.write({}));
let queries = 0;
const query = (): Promise<string[][]> => {
  queries++;
  return Promise.resolve([['x'.repeat(1_000_000)]]);
};
const listener = await listenGrpc('127.0.0.1:0', {
  services: [
    { ...SQL_SERVICE, handlers: { Transaction } },
    ...resqliteServices(query, silentLogger),
  ],
  interceptors: [limitCalls(limits)],
});
// Connect on first use. Other test files may run between loading this file and running its tests,
// and the server would close a connection that is idle for that long.
let session: ReturnType<typeof connect> | undefined;
after(async () => {
  session?.destroy();
  await listener.stop(0);
});

/** The message `{ query: 'q' }`, encoded with its gRPC frame header. */
const REQUEST = Buffer.from('0000000003120171', 'hex');

function begin(fields: object = {}): ClientHttp2Stream {
  const path = '/proto_raft.Raft/ClientCommand';
  session ??= connect(`http://${listener.address}`);
  return session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    ...fields,
  });
}

async function refusalOf(stream: ClientHttp2Stream): Promise<string> {
  const [fields] = (await once(stream.resume(), 'response')) as [IncomingHttpHeaders];
  return decodeURI(String(fields['grpc-message']));
}

test('limitCalls() refuses an incomplete message that exceeds the memory budget', async () => {
  const stream = begin();
  stream.write(Buffer.concat([Buffer.from('0000200000', 'hex'), Buffer.alloc(1_000_000)]));
  assert.match(await refusalOf(stream), /too many large messages/);
  assert.equal(limits.arriving.bytes, 0);
  while (!stream.closed) await turn();
});

test('limitCalls() does not run a call that it has refused at its last bytes', async () => {
  const outcomes = new Set<string>();
  for (let length = 480_000; length < 620_000; length += 10_000) {
    const head = Buffer.from([
      0,
      0,
      0,
      0,
      0,
      0x12,
      length | 128,
      (length >> 7) | 128,
      length >> 14,
    ]);
    head.writeUInt32BE(length + 4, 1);
    const before = queries;
    const stream = begin().end(Buffer.concat([head, Buffer.alloc(length, 'q')]));
    const isRefused = (await refusalOf(stream)).includes('too many large messages');
    while (!stream.closed) await turn();
    outcomes.add(`${isRefused ? 'refused' : 'answered'} after ${queries - before} runs`);
  }
  assert.deepEqual([...outcomes], ['answered after 1 runs', 'refused after 0 runs']);
});

test('limitCalls() refuses compressed messages', async () => {
  assert.match(await refusalOf(begin({ 'grpc-encoding': 'gzip' }).end()), /turn compression off/);
});

test('limitCalls() drops a response when unread responses fill the memory budget', async () => {
  const slow = begin().end(REQUEST);
  await once(slow, 'response');
  assert.ok(limits.unread.bytes > 0);
  const dropped = Buffer.concat(await begin().end(REQUEST).toArray());
  assert.ok(dropped.length < 1_000_000);
  assert.ok(Buffer.concat(await slow.toArray()).length > 1_000_000);
  while (limits.unread.bytes > 0) await turn();
});

test('limitCalls() stops reading a stream whose client does not read the responses', async () => {
  const stream = begin({ ':path': '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo' });
  // A `list_services` reflection request with 16 KiB of text, which the response echoes.
  const request = Buffer.concat([Buffer.from('00000040043a808001', 'hex'), Buffer.alloc(16_384)]);
  stream.end(Buffer.concat(Array.from({ length: 60 }, () => request)));
  // Transfer 5 MB in other calls on the same connection. A server that kept reading `stream` would
  // have read all of its requests by then.
  for (let count = 0; count < 5; count++) await begin().end(REQUEST).toArray();
  assert.ok(stream.writableLength > 0);
  assert.ok(Buffer.concat(await stream.toArray()).length > 60 * 16_384);
});

test('limitCalls() refuses a call when its service has too many open calls', async () => {
  begin();
  begin();
  assert.match(await refusalOf(begin()), /too many calls are open \(limit 2\)/);
  const other = begin({ ':path': '/proto_resqlite.ReSqlite/SendSqlCommand' }).end(REQUEST);
  assert.ok(Buffer.concat(await other.toArray()).length > 1_000_000);
});

test('limitCalls() counts the latest request of a streaming call while it is idle', async () => {
  const stream = begin({ ':path': '/quorlite.v1.Sql/Transaction' });
  // A request with a string field of 128 KiB.
  const large = Buffer.concat([Buffer.from('00000200041a808008', 'hex'), Buffer.alloc(131_072)]);
  for (const request of [large, Buffer.alloc(5), large]) {
    stream.write(request);
    await once(stream, 'data');
    assert.equal(limits.arriving.bytes > 0, request === large);
  }
  stream.destroy();
  while (limits.arriving.bytes > 0) await turn();
});
