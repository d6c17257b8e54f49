import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { findFreePorts } from '../../base/net/free-ports.ts';
import { listenGrpc } from '../../base/net/grpc-listener.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { silentLogger as logger } from '../../base/pure/logger.ts';
import { TcpTransport } from '../../replication/peer/tcp.ts';
import { resqliteServices } from '../../server/grpc/resqlite.ts';
import { ResqliteClient } from './client.ts';
import { RaftTransport } from './raft-transport.ts';
import { startServer } from './server.ts';

const LOST = new QuorliteError('unknown-outcome', 'the reply was lost');

test('a command whose reply is lost is sent again and applied once', async (t) => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'quorlite-resqlite-'));
  await using stack = new AsyncDisposableStack();
  const server = await startServer({
    directory: directory.path,
    address: '127.0.0.1:0',
    functions: null,
    logger,
  });
  stack.defer(() => server.stop());
  const { node } = server;
  await node.read();
  const address = node.members[0]?.address ?? '';
  // The server closes connections that speak neither the peer protocol nor HTTP/2.
  for (const text of ['', 'PR', 'PRI nonsense', 'GET / HTTP/1.1\r\n\r\n']) {
    await once(
      connect(Number(address.split(':')[1]), '127.0.0.1')
        .end(text)
        .resume(),
      'close',
    );
  }
  const client = new ResqliteClient([address]);
  stack.defer(() => client.close());
  await assert.rejects(client.send({ command: '' }), /contains no SQL/);
  await assert.rejects(client.send({ command: '.remove other:1' }), /There is no member other:1;/);
  await client.send({ command: 'CREATE TABLE t (a)' });
  const propose = node.propose.bind(node);
  t.mock.method(node, 'propose').mock.mockImplementationOnce(async (...all) => {
    await propose(...all);
    throw LOST;
  });
  const inserted = await client.send({ command: 'INSERT INTO t VALUES (random()) RETURNING a' });
  assert.equal(await client.send({ query: 'SELECT a FROM t' }), inserted);
});

test('a command is not sent again to a server that ignores idempotency keys', async (t) => {
  const port = t.mock.fn(() => Promise.reject(LOST));
  const listener = await listenGrpc('127.0.0.1:0', { services: resqliteServices(port, logger) });
  t.after(() => listener.stop(0));
  const client = new ResqliteClient([listener.address]);
  t.after(() => client.close());
  await assert.rejects(client.send({ command: 'DELETE FROM t' }), { code: 'unknown-outcome' });
  assert.equal(port.mock.callCount(), 1);
});

test('nodes elect a leader with RequestVote, and replicate with AppendEntries', async (t) => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'quorlite-resqlite-'));
  await using stack = new AsyncDisposableStack();
  const calls = t.mock.method(RaftTransport.prototype, 'onCall');
  const plain = t.mock.method(TcpTransport.prototype, 'send');
  const founders = (await findFreePorts(2)).map((port) => `127.0.0.1:${port}`);
  for (const address of founders) {
    const own = { address, directory: join(directory.path, address), functions: null };
    const server = await startServer({ ...own, founders, logger });
    stack.defer(() => server.stop());
    if (address === founders[1]) await server.node.read({ timeoutMs: 60_000 });
  }
  const client = new ResqliteClient(founders);
  stack.defer(() => client.close());
  await client.send({ command: "CREATE TABLE t AS SELECT 'carried by a call' AS a" });
  await client.send({ query: 'SELECT 1' });
  const paths = new Set(calls.mock.calls.map(({ arguments: [call] }) => call.getPath()));
  assert.deepEqual(
    paths,
    new Set(['/proto_raft.Raft/RequestVote', '/proto_raft.Raft/AppendEntries']),
  );
  const kinds = plain.mock.calls.map(
    ({ arguments: [, one] }) => one.kind === 'raft' && one.message.kind,
  );
  for (const kind of ['append', 'vote', 'heartbeat'] as const)
    assert.ok(!kinds.includes(kind), kind);
  assert.ok(calls.mock.calls.some(({ arguments: [call] }) => call.request['heartbeat'] === true));
  // This command is too large for a call.
  await client.send({ command: `INSERT INTO t VALUES ('b') /* ${'x'.repeat(3_900_000)} */` });
  assert.equal(await client.send({ query: 'SELECT a FROM t' }), 'carried by a call\nb\n');
});
