import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type IncomingHttpHeaders } from 'node:http2';
import { after, test } from 'node:test';

import { listenGrpc } from '../../base/net/grpc-listener.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { BodyBudget } from '../http/body-budget.ts';
import { limitCalls } from './limits.ts';
import { statementOf } from './messages.ts';
import { resqliteServices } from './resqlite.ts';

const REFLECTION = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo';

const limits = { callsMax: 10, arriving: new BodyBudget(1e8), unread: new BodyBudget(1e8) };
const listener = await listenGrpc('127.0.0.1:0', {
  services: resqliteServices(() => Promise.resolve([]), silentLogger),
  interceptors: [limitCalls(limits)],
});
// The session is opened on first use, not when this file loads. Other test files may run in
// between, and the server would close the idle connection during that time.
let session: ReturnType<typeof connect> | undefined;
after(async () => {
  session?.destroy();
  await listener.stop(0);
});

/** Builds a framed gRPC message in which field 1 occurs `count` times, each time empty. */
function repeated(count: number): Buffer {
  const header = Buffer.alloc(5);
  header.writeUInt32BE(2 * count, 1);
  return Buffer.concat([header, Buffer.alloc(2 * count, '0a00', 'hex')]);
}

async function statusOf(path: string, body: Buffer): Promise<string> {
  const fields = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' };
  session ??= connect(`http://${listener.address}`);
  const stream = session.request(fields).end(body).resume();
  const trailers = once(stream, 'trailers');
  const [first] = (await once(stream, 'response')) as [IncomingHttpHeaders];
  const [last] = 'grpc-status' in first ? [first] : ((await trailers) as [IncomingHttpHeaders]);
  return decodeURI(String(last['grpc-message']));
}

test('a method that needs no permission refuses a large message', async () => {
  assert.match(await statusOf(REFLECTION, repeated(20_000)), /more than 32768 bytes/);
});

test('a method that needs no permission refuses many messages at once', async () => {
  assert.match(await statusOf(REFLECTION, Buffer.alloc(5 * 500)), /more than 100 messages/);
});

test('a message with too many fields is refused', async () => {
  const path = '/proto_raft.Raft/ClientCommand';
  assert.match(await statusOf(path, repeated(1_100_000)), /too many fields/);
});

test('statementOf() rejects a long script without counting all its statements', () => {
  const message = { sql: 'a;'.repeat(100_000), positional: [], named: [] };
  assert.throws(() => statementOf(message), /exactly one statement, not more/);
  assert.ok(statementOf({ ...message, sql: `SELECT '${message.sql}'` }));
});
