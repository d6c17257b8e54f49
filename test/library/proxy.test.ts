// Tier: long

// Every name resolves to loopback here, so no request leaves the servers of this file.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, beforeEach, test } from 'node:test';

import { Authority } from '../../src/base/net/certificates.suite.ts';
import { openStore } from '../../src/cluster/archive/open-store.ts';
import { ask } from '../../src/cluster/discovery/http.ts';
import { openHttp } from '../../src/cluster/targets/http-target.ts';
import { DEFAULT_SINK, type SinkSettings } from '../../src/sqlite/request/sink-settings.ts';
import { until } from '../cluster/nodes.ts';
import { Program } from '../cluster/program.ts';
import { LibraryCluster } from './nodes.ts';

const STS = `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
  <AccessKeyId>identity</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
  <SessionToken>token</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration>
  </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`;

const { signal } = new AbortController();
const folder = mkdtempSync(join(tmpdir(), 'quorlite-proxy-'));
const LOCAL_NAMES = file(
  'names.cjs',
  `const dns = require('node:dns');
   const { lookup } = dns;
   dns.lookup = (_name, ...more) => lookup('127.0.0.1', ...more);`,
);
await import(LOCAL_NAMES);

/** What the proxy and the servers behind it have received. */
const proxied: string[] = [];
const served: string[] = [];
const sockets: Socket[] = [];

const serve: http.RequestListener = ({ method, url, headers }, response) => {
  const login = headers.authorization?.replace(/^AWS4.*?=(\w+).*/, '$1') ?? 'anonymous';
  served.push(`${method} ${headers.host?.replace(/:\d+$/, '')}${url} ${login}`);
  response.end(STS);
};
const authority = new Authority('test');
const names = ['bucket.s3.test', 'hook.test', 'sts.test'];
const plainPort = await listen(http.createServer(serve));
const securePort = await listen(
  https.createServer(authority.issue({ commonName: 'server', names }), serve),
);
const proxyPort = await listen(
  http
    .createServer((request, response) => {
      const { method, url = '' } = request;
      const { 'proxy-authorization': login, ...headers } = request.headers;
      proxied.push(`${method} ${new URL(url).hostname} ${atob(login?.slice(6) ?? '')}`.trim());
      const forwarded = http.request(url, { method, headers, agent: false }, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
      );
      request.pipe(forwarded);
    })
    .on('connect', ({ url = '', headers }, socket: Socket) => {
      const [host, port] = url.split(':');
      proxied.push(
        `CONNECT ${host} ${atob(headers['proxy-authorization']?.slice(6) ?? '')}`.trim(),
      );
      sockets.push(socket.on('error', () => {}));
      if (host === 'forbidden.test') socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
      if (host === 'forbidden.test' || host === 'silent.test') return;
      const onward = connect(Number(port), '127.0.0.1').on('error', () => socket.destroy());
      sockets.push(onward);
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      socket.pipe(onward).pipe(socket);
    }),
);
const PROXY = `http://127.0.0.1:${proxyPort}`;

after(() => {
  for (const socket of sockets) socket.destroy();
  rmSync(folder, { recursive: true });
});

beforeEach(() => {
  proxied.length = 0;
  served.length = 0;
  for (const name of Object.keys(process.env))
    if (/proxy|^AWS_/i.test(name)) Reflect.deleteProperty(process.env, name);
  Object.assign(process.env, {
    HOME: folder,
    SSL_CERT_FILE: file('ca.pem', authority.cert),
    HTTP_PROXY: PROXY,
    HTTPS_PROXY: PROXY,
    AWS_ACCESS_KEY_ID: 'keys',
    AWS_SECRET_ACCESS_KEY: 's',
    AWS_EC2_METADATA_DISABLED: 'true',
  });
});

test('requests to S3 go through the proxy of their scheme, with its password', async () => {
  process.env['HTTP_PROXY'] = `plain:a%40b@127.0.0.1:${proxyPort}`;
  process.env['HTTPS_PROXY'] = `http://secure:c@127.0.0.1:${proxyPort}`;
  await getObject(`http://s3.test:${plainPort}`);
  await getObject(`https://s3.test:${securePort}`);
  assert.deepEqual(proxied, ['GET bucket.s3.test plain:a@b', 'CONNECT bucket.s3.test secure:c']);
  assert.deepEqual(served, Array(2).fill('GET bucket.s3.test/a%20b keys'));
});

test('the request for the keys of a role goes through the proxy', async () => {
  delete process.env['AWS_ACCESS_KEY_ID'];
  delete process.env['AWS_SECRET_ACCESS_KEY'];
  Object.assign(process.env, {
    AWS_WEB_IDENTITY_TOKEN_FILE: file('identity', 'jwt'),
    AWS_ROLE_ARN: 'arn:aws:iam::1:role/r',
    AWS_ENDPOINT_URL_STS: `https://sts.test:${securePort}`,
    NO_PROXY: 's3.test',
  });
  await getObject(`https://s3.test:${securePort}`);
  assert.deepEqual(proxied, ['CONNECT sts.test']);
  assert.deepEqual(served, ['POST sts.test/ anonymous', 'GET bucket.s3.test/a%20b identity']);
});

test('an HTTP sink goes through the proxy, and still checks its receiver', async () => {
  await post(`http://a:b@hook.test:${plainPort}/in?x=1`);
  await post(`https://hook.test:${securePort}/in`);
  await post(`https://other.test:${securePort}/in`, { serverName: 'hook.test' });
  await assert.rejects(post(`https://other.test:${securePort}/in`), /does not match/);
  assert.deepEqual(proxied, [
    'POST hook.test',
    'CONNECT hook.test',
    'CONNECT other.test',
    'CONNECT other.test',
  ]);
  assert.deepEqual(served, [
    'POST hook.test/in?x=1 Basic YTpi',
    'POST hook.test/in anonymous',
    'POST other.test/in anonymous',
  ]);
});

test('requests to Consul and etcd go through the proxy', async () => {
  const url = new URL(`http://consul.test:${plainPort}/v1/kv`);
  await ask({ url, method: 'PUT', headers: {}, body: 'x', tls: {} }, signal);
  assert.deepEqual(proxied, ['PUT consul.test']);
});

test('loopback and the hosts of NO_PROXY are reached directly', async () => {
  process.env['NO_PROXY'] = 'example.test, s3.test';
  await getObject(`https://s3.test:${securePort}`);
  await getObject(`http://127.0.0.1:${plainPort}`);
  await post(`http://localhost:${plainPort}/in`);
  assert.deepEqual([proxied, served.length], [[], 3]);
});

test('a failure names the proxy, but not its password', async () => {
  process.env['HTTPS_PROXY'] = `http://ann:secret@127.0.0.1:${proxyPort}`;
  const closed = http.createServer();
  const closedPort = await listen(closed);
  await once(closed.close(), 'close');
  process.env['HTTP_PROXY'] = `http://ann:secret@127.0.0.1:${closedPort}`;
  const messageOf = (url: string): Promise<string> => post(url).then(() => 'delivered', String);
  const refused = await messageOf(`https://forbidden.test:${securePort}/`);
  assert.match(refused, /403 Forbidden.* HTTPS_PROXY/);
  const absent = await messageOf(`http://hook.test:${plainPort}/`);
  assert.match(absent, /ECONNREFUSED.* HTTP_PROXY/);
  assert.doesNotMatch(refused + absent, /secret/);
});

test('a request ends with its signal while the proxy does not answer', async () => {
  const stop = new AbortController();
  const sent = post(`https://silent.test:${securePort}/`, {}, stop.signal);
  const outcome = sent.then(() => 'delivered', String);
  await until('the request for a tunnel', () => proxied.length > 0 || null);
  stop.abort();
  assert.match(await outcome, /abort/i);
});

test('the client uses the proxy only with NODE_USE_ENV_PROXY, and not for loopback', async () => {
  await using cluster = await LibraryCluster.start(1);
  const [address = ''] = cluster.urls;
  const named = address.replace('127.0.0.1', 'db.test');
  const shell = (node: string): Promise<string> =>
    run(['shell', `http://${node}`, '--command', 'SELECT 6 * 7']);
  assert.match(await shell(named), /42/);
  process.env['NODE_USE_ENV_PROXY'] = '1';
  assert.match(await shell(address), /42/);
  // `quorlite dev` and `quorlite demo` ask their nodes in this way.
  const script = file(
    'ready.mjs',
    `import { isReady } from '${import.meta.resolve('../../src/cli/ask.ts')}';
     console.log(await isReady({ url: 'http://${address}', timeoutMs: 60_000 }));`,
  );
  assert.equal(await run([], script), 'true\n');
  assert.deepEqual(proxied, []);
  assert.match(await shell(named), /42/);
  assert.ok(proxied.includes('POST db.test'), proxied.join());
});

test('the client gives up a node whose tunnel the proxy does not open', async () => {
  process.env['NODE_USE_ENV_PROXY'] = '1';
  const script = file(
    'client.mjs',
    `import { connect } from '${import.meta.resolve('../../src/sdk/remote/index.ts')}';
     const nodes = ['https://silent.test:${securePort}'];
     const db = connect({ nodes, discover: false, connectTimeoutMs: 600_000 });
     const outcome = (options) => db.execute('SELECT 1', [], options).catch(String);
     console.log(await outcome({ timeoutMs: 200 }));
     console.log(await outcome({ timeoutMs: 600_000, signal: AbortSignal.timeout(1500) }));
     process.exit();`,
  );
  assert.match(await run([], script), /timed out.*\n.*aborted/);
  // The short time limit of the first call does not apply to the tunnel of the second.
  assert.ok(proxied.length <= 3, proxied.join());
});

async function listen(server: http.Server): Promise<number> {
  after(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

function file(name: string, content: string): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

async function getObject(endpoint: string): Promise<void> {
  await openStore(`s3://bucket?endpoint=${endpoint}`, signal).get('a b');
}

async function post(url: string, more: Partial<SinkSettings> = {}, stop = signal): Promise<void> {
  const target = openHttp(url, { ...DEFAULT_SINK, url, ...more });
  await target.send({ messages: [], body: '[]' }, stop).finally(() => void target.close());
}

/** Runs `quorlite` or a script, with the same local names, and returns its output. */
async function run(args: readonly string[], script?: string): Promise<string> {
  const env = { ...process.env, NODE_OPTIONS: `--require=${LOCAL_NAMES}` };
  await using program = new Program(args, '', { env, ...(script && { script }) });
  const { stdout, stderr } = await program.ended();
  return stdout || stderr;
}
