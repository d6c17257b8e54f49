import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';

import { connect, type ConnectOptions } from './connect.ts';
import {
  DEAD_ADDRESS,
  type FakeAnswer,
  FakeServer,
  DONE,
  refusal,
  type Seen,
} from './fake-server.suite.ts';
import { portTo } from './port-to.ts';

const [authority, node] = ['authority', 'node'].map((name) =>
  readFileSync(path.join(import.meta.dirname, 'testdata', `${name}.pem`), 'utf8'),
);
/** node.pem contains both the certificate and the key. */
const TLS = { cert: node, key: node };
const ANN = { user: 'ann', password: 's:3cret%' };
const BASIC = `Basic ${Buffer.from('ann:s:3cret%').toString('base64')}`;

/** Returns a request handler for `FakeServer` that lists `urls` in response to `/nodes`. */
function nodesAre(urls: readonly string[]): (seen: Seen) => FakeAnswer {
  const nodes = urls.map((url, at) => ({ id: `n${at}`, api_addr: url }));
  return ({ target }) => (target.startsWith('/nodes') ? { body: JSON.stringify({ nodes }) } : DONE);
}

async function ask(options: ConnectOptions): Promise<void> {
  await using db = connect({ discover: false, connectTimeoutMs: 30_000, ...options });
  await db.query('SELECT 1');
}

/** Sends one request, without retries, and returns the reason why it got no response. */
async function failureOf(options: ConnectOptions): Promise<string> {
  await using port = portTo({ connectTimeoutMs: 30_000, ...options });
  const outcome = await port.ask(null, '/', 30_000);
  assert(outcome.kind !== 'answered');
  return outcome.reason.message;
}

test('connect() sends a user or token, and URL credentials take precedence', async () => {
  await using server = await FakeServer.start(() => DONE);
  const { url } = server;
  await ask({ nodes: [url], ...ANN });
  await ask({ nodes: [url], token: 'abc' });
  await ask({ nodes: [url.replace('//', '//bob:x@')], ...ANN });
  await ask({ nodes: [url] });
  const bob = `Basic ${Buffer.from('bob:x').toString('base64')}`;
  const sent = server.seen.map(({ authorization }) => authorization);
  assert.deepEqual(sent, [BASIC, 'Bearer abc', bob, '']);
});

test('connect() sends HTTPS credentials to discovered nodes only over TLS', async () => {
  await using plain = await FakeServer.start(() => DONE);
  await using second = await FakeServer.start(() => DONE, TLS);
  await using first = await FakeServer.start(() => DONE, TLS);
  first.script = nodesAre([first.url, plain.url, second.url]);
  await using db = connect({
    nodes: [first.url],
    ...ANN,
    connectTimeoutMs: 30_000,
    tls: { ca: authority },
  });
  while (second.seen.length === 0) {
    await db.query('SELECT 1');
    // After discovery, the first node rejects all requests so that the client fails over.
    const isKnown = first.seen.some(({ target }) => target.startsWith('/nodes'));
    if (isKnown) first.script = () => refusal(503, 'stopping', 'stopping');
  }
  assert.equal(second.seen[0]?.authorization, BASIC);
  assert.deepEqual(plain.seen, []);
});

test('connect() verifies the server certificate unless insecure is set', async () => {
  await using server = await FakeServer.start(() => DONE, TLS);
  await ask({ nodes: [server.address], tls: { ca: authority } });
  await ask({ nodes: [server.address], tls: { insecure: true } });
  assert.match(await failureOf({ nodes: [server.url] }), /unable to verify the first certificate/);
  assert.equal(server.seen.length, 2);
});

test('connect() presents a client certificate', async () => {
  const strict = { ...TLS, ca: authority, requestCert: true, rejectUnauthorized: true };
  await using server = await FakeServer.start(() => DONE, strict);
  await ask({ nodes: [server.url], tls: { ...TLS, ca: authority } });
  await failureOf({ nodes: [server.url], tls: { ca: authority } });
  assert.equal(server.seen.length, 1);
});

test('client errors never contain the password', async () => {
  await using server = await FakeServer.start(() => refusal(401, 'Unauthorized'));
  const addresses = ['ftp://ann:s3cret@db1', 'http://ann:s3cret%@db1', 'http://ann:12/s3cret@db1'];
  for (const address of addresses) {
    assert.throws(() => connect({ nodes: [address] }), /^QuorliteError: Cannot connect to …@db1: /);
  }
  const url = server.url.replace('//', '//ann:s3cret@');
  await assert.rejects(ask({ nodes: [url] }), (error: Error) => {
    assert.match(error.message, /^Not allowed: the user name or password is wrong/);
    return !JSON.stringify(error).includes('s3cret');
  });
  const nodes = [`http://ann:s3cret@${DEAD_ADDRESS}`];
  await assert.rejects(ask({ nodes, timeoutMs: 1 }), (error: Error) => {
    return !`${error.message}${error.stack}`.includes('s3cret');
  });
});

test('connect() rejects conflicting credentials and invalid certificates', () => {
  const refuses = (options: Partial<ConnectOptions>, message: RegExp): void => {
    assert.throws(() => connect({ nodes: ['db1:4001'], ...options }), message);
  };
  refuses({ ...ANN, token: 'abc' }, /a user or a token, not both/);
  refuses({ password: 'x' }, /without a user/);
  refuses({ user: 'a:b' }, /must not contain a colon/);
  refuses({ token: 'a\nb' }, /invalid in an HTTP header/);
  for (const part of ['ca', 'cert', 'key']) {
    refuses({ tls: { [part]: 'nonsense' } }, /Cannot use the certificates: /);
  }
});
