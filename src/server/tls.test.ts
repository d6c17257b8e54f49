import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, test } from 'node:test';
import { connect, type ConnectionOptions } from 'node:tls';

import { WebSocket } from 'ws';

import { Authority, CertificateFolder, type Issued } from '../base/net/certificates.suite.ts';
import { HTTP_PROTOCOLS, TlsAcceptor } from '../base/net/tls-acceptor.ts';
import { CredentialStore } from '../base/net/tls-credentials.ts';
import { silentLogger } from '../base/pure/logger.ts';
import type { HttpLimits } from './http/limits.ts';
import { RawClient } from './http/raw-client.suite.ts';
import { post, type Setup, setUp } from './http/server.suite.ts';

const folder = new CertificateFolder();
after(() => folder[Symbol.dispose]());
const authority = new Authority('authority');
const server = authority.issue({ commonName: 'server', names: ['127.0.0.1'] });
const files = { ...folder.pair('server', server), ca: folder.write('ca.crt', authority.cert) };

interface Choices {
  readonly verifyClient?: boolean;
  readonly verifyCommonName?: string;
  readonly timeoutMs?: number;
  readonly limits?: Partial<HttpLimits>;
}

function start({ limits, ...choices }: Choices = {}): Promise<Setup> {
  const tls = new TlsAcceptor({
    store: new CredentialStore(files, silentLogger),
    verifyClient: false,
    verifyCommonName: null,
    protocols: HTTP_PROTOCOLS,
    timeoutMs: 600_000,
    ...choices,
  });
  return setUp(limits, { tls });
}

async function dial(
  { server: { address } }: Setup,
  more: ConnectionOptions = {},
): Promise<RawClient> {
  const [host = '', port] = address.split(':');
  const options = { host, port: Number(port), ca: authority.cert, ALPNProtocols: ['http/1.1'] };
  const socket = connect({ ...options, ...more });
  await once(socket, 'secureConnect');
  return new RawClient(socket);
}

const INSERT = post('["INSERT INTO t VALUES(1)"]');

test('HTTPS: one connection works on the fast path and in the Node.js server', async () => {
  await using setup = await start();
  await using client = await dial(setup);
  // Our own fast HTTP parser reads the first two requests. Node's HTTP server reads the rest.
  client.write(INSERT + INSERT);
  assert.match(await client.answer(), /^HTTP\/1.1 200 OK\r\n/);
  assert.match(await client.answer(), /^HTTP\/1.1 200 OK\r\n/);
  client.write('GET /status?key=http.tls HTTP/1.1\r\nHost: a\r\n\r\n');
  assert.match(await client.answer(), /"enabled":"true","client_auth":"NoClientCert"/);
  client.write(INSERT);
  assert.match(await client.answer(), /^HTTP\/1.1 200 OK\r\n/);
});

test('HTTPS: large request bodies are accepted, with or without chunked encoding', async () => {
  await using setup = await start();
  const body = JSON.stringify([['INSERT INTO t VALUES(?)', 'x'.repeat(5_000_000)]]);
  await using client = await dial(setup);
  client.write(post(body));
  assert.match(await client.answer(), /^HTTP\/1.1 200 OK\r\n/);
  const chunk = `${body.length.toString(16)}\r\n${body}\r\n0\r\n\r\n`;
  client.write(
    `POST /db/execute HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n${chunk}`,
  );
  assert.match(await client.answer(), /^HTTP\/1.1 200 OK\r\n/);
});

test('HTTPS: an HTTP/1.0 connection is closed after the response', async () => {
  await using setup = await start();
  await using client = await dial(setup);
  client.write('GET /db/query?q=SELECT%201 HTTP/1.0\r\n\r\n');
  assert.match(await client.answer(), /^HTTP\/1.1 200 OK\r\n/);
  await client.closed();
});

test('HTTPS: WebSockets work, as wss://', async () => {
  await using setup = await start();
  const url = `wss://${setup.server.address}/`;
  const socket = new WebSocket(url, ['hrana3'], { ca: authority.cert });
  await once(socket, 'open');
  socket.send('{"type":"hello","jwt":null}');
  const [message] = (await once(socket, 'message')) as [Buffer];
  assert.equal(String(message), '{"type":"hello_ok"}');
  socket.close();
  await once(socket, 'close');
});

test('HTTPS: a plain HTTP client is told to use https', async () => {
  await using setup = await start();
  await using client = await setup.connect();
  client.write('GET /status HTTP/1.1\r\nHost: a\r\n\r\n');
  assert.match(
    await client.answer(),
    /^HTTP\/1.1 400 .*\r\n\r\nthis port speaks HTTPS: use a URL/s,
  );
  await client.closed();
});

test('HTTPS: a rejected client certificate is reported with the reason', async () => {
  await using setup = await start({ verifyClient: true, verifyCommonName: 'app' });
  const ask = async (issued: Partial<Issued>, session?: Buffer): Promise<string> => {
    await using client = await dial(setup, { ...issued, ...(session && { session }) });
    client.write(INSERT);
    return await client.answer();
  };
  assert.match(await ask(authority.issue({ commonName: 'app' })), /^HTTP\/1.1 200 OK\r\n/);
  assert.match(
    await ask({}),
    /^HTTP\/1.1 403 .*clients need a certificate: no certificate was presented/s,
  );
  const stranger = new Authority('stranger').issue({ commonName: 'app' });
  assert.match(await ask(stranger), /^HTTP\/1.1 403 .*untrusted authority: CN=stranger/s);
  const other = authority.issue({ commonName: 'bücher' });
  assert.match(await ask(other), /^HTTP\/1.1 403 .*is bücher, expected app\n$/s);
  assert.equal(setup.database.calls.length, 1);
});

test('HTTPS: resuming a session does not bypass the client certificate check', async () => {
  await using setup = await start({ verifyClient: true });
  await using first = await dial(setup);
  const [session] = (await once(first.socket, 'session')) as [Buffer];
  await using second = await dial(setup, { session });
  second.write(INSERT);
  assert.match(await second.answer(), /^HTTP\/1.1 403 /);
});

test('HTTPS: pending handshakes count as connections', async () => {
  await using setup = await start({ limits: { connectionsMax: 2 } });
  const oldest = await setup.connect();
  await setup.connect();
  await using client = await dial(setup);
  await oldest.closed();
  client.write(INSERT);
  assert.match(await client.answer(), /^HTTP\/1.1 200 OK\r\n/);
});

test('HTTPS: pending handshakes time out', async () => {
  await using setup = await start({ timeoutMs: 50 });
  await using client = await setup.connect();
  await client.closed();
});

test('HTTPS: stop() does not wait for pending handshakes', async () => {
  await using setup = await start();
  await using client = await setup.connect();
  await setup.server.stop(60_000);
  await client.closed();
});
