// Tier: long

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { createServer, request, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { must } from '../../src/base/pure/assert.ts';
import { open, type Quorlite } from '../../src/index.ts';
import { TRANSPORT_NAMES } from '../../src/replication/peer/transport-names.ts';
import { loadTransport } from '../../src/replication/peer/transports.ts';
import { ELECTION_TIMEOUT_MS } from './nodes.ts';

const DATABASES = ['main', 'chained'];

for (const name of TRANSPORT_NAMES) {
  test(`${name}: a Raft database and a chain survive the restart of a node`, async (context) => {
    using root = mkdtempDisposableSync(join(tmpdir(), 'quorlite-transports-'));
    await using stack = new AsyncDisposableStack();
    const addresses = (await findFreePorts(6)).map((port) => `127.0.0.1:${port}`);
    const at = (index: number): string => must(addresses[index], () => 'no port');
    // With WebSockets, nodes know each other only by the addresses of their proxies.
    const offset = name === 'websocket' ? 3 : 0;
    for (let n = 0; n < offset; n++) stack.use(await reverseProxy(at(n + offset), at(n)));
    const own = context.mock.fn(await loadTransport(name));
    const start = async (n: number): Promise<Quorlite> =>
      stack.use(
        await open({
          directory: join(root.path, String(n)),
          listen: at(n),
          advertise: at(n + offset),
          peers: addresses.slice(offset, offset + 3),
          transport: n === 0 ? own : name,
          secret: 'correct horse battery staple',
          readWorkers: 1,
          electionTimeoutMs: ELECTION_TIMEOUT_MS,
          timeoutMs: 30_000,
        }),
      );
    const [first, second, third] = await Promise.all([start(0), start(1), start(2)]);
    assert.equal(own.mock.callCount(), 1);
    await first.databases.create('chained', { protocol: 'chain' });
    await write(second, 'CREATE TABLE t (b)');
    await third.close();
    await write(first, 'INSERT INTO t VALUES (randomblob(300000))');
    const again = await start(2);
    await write(again, 'INSERT INTO t VALUES (randomblob(1))');
    for (const node of [first, second, again]) {
      for (const database of DATABASES) {
        const [row] = await node.database(database).query`SELECT sum(length(b)) AS n FROM t`;
        assert.equal(row?.['n'], 300_001);
      }
    }
  });
}

async function write(node: Quorlite, sql: string): Promise<void> {
  for (const name of DATABASES) await node.database(name).execute(sql);
}

/** Starts a proxy that forwards only HTTP upgrade requests. It answers 502 if `target` is down. */
async function reverseProxy(listen: string, target: string): Promise<Server> {
  const server = createServer().on('upgrade', ({ url, headers }, client) => {
    const upstream = request(`http://${target}${url}`, { headers, agent: false }).end();
    client.on('error', () => upstream.destroy());
    upstream.on('error', () =>
      client.end('HTTP/1.1 502 Bad Gateway\r\n\r\n', () => client.destroy()),
    );
    upstream.on('upgrade', (response, node) => {
      const lines = Object.entries(response.headers).map((field) => field.join(': '));
      client.write(['HTTP/1.1 101 Switching Protocols', ...lines, '', ''].join('\r\n'));
      pipeline(client, node.setNoDelay(), client, () => client.destroy());
    });
  });
  await once(server.listen(Number(listen.split(':')[1]), '127.0.0.1'), 'listening');
  return server;
}
