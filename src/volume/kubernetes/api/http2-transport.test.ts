import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import https from 'node:https';
import net from 'node:net';
import os from 'node:os';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';

import { Authority } from '../../../base/net/certificates.suite.ts';
import { MockApiServer } from './mock-server.suite.ts';
import type { KubernetesApi } from './port.ts';

const KEY = { namespace: 'shop', name: 'web' };
const POD = { metadata: { ...KEY, uid: 'u', resourceVersion: '7' }, spec: { nodeName: 'ä' } };

/** Reads a pod, and returns the credentials that the server has seen. */
async function roundTrip(mock: MockApiServer, api: KubernetesApi): Promise<string | undefined> {
  const serving = mock.next().then(({ request, answer }) => {
    answer(POD);
    return request.headers.authorization;
  });
  assert.deepEqual(await api.get('Pod', KEY), POD);
  return await serving;
}

test('Http2Transport sends deletions with their preconditions, and merge patches', async () => {
  using mock = new MockApiServer();
  const api = await mock.start();
  const seen = async (asking: Promise<unknown>): Promise<unknown[]> => {
    const { request, answer } = await mock.next();
    const body = await json(request);
    answer(POD);
    await asking;
    return [`${request.method} ${request.url}`, request.headers['content-type'], body];
  };
  assert.deepEqual(await seen(api.delete('Pod', KEY, { uid: 'u', gracePeriodSeconds: 0 })), [
    'DELETE /api/v1/namespaces/shop/pods/web',
    'application/json',
    { preconditions: { uid: 'u' }, gracePeriodSeconds: 0 },
  ]);
  assert.deepEqual(
    await seen(api.patchStatus('PersistentVolume', { name: 'v' }, { status: null })),
    ['PATCH /api/v1/persistentvolumes/v/status', 'application/merge-patch+json', { status: null }],
  );
});

test('Http2Transport sends no request for a name that would lead to another path', async () => {
  using mock = new MockApiServer();
  const api = await mock.start();
  for (const name of ['', '..', 'web/log', 'web?watch=true'])
    assert.equal(await api.get('Pod', { ...KEY, name }), null);
  assert.equal(mock.sessions.length, 0);
});

test('Http2Transport follows a new token and a new authority, and trusts no other', async () => {
  using mock = new MockApiServer();
  const api = await mock.start();
  mock.account.write('ca.crt', mock.changeAuthority(['other.test']));
  await assert.rejects(api.get('Pod', KEY), { failure: 'unavailable', message: /does not match/ });
  const authority = mock.changeAuthority();
  await assert.rejects(api.get('Pod', KEY), { failure: 'unavailable', message: /certificate/ });
  mock.account.write('ca.crt', authority);
  assert.equal(await roundTrip(mock, api), 'Bearer first');
  mock.account.write('token', 'second');
  assert.equal(await roundTrip(mock, api), 'Bearer second');
});

test('Http2Transport reaches a server at an IPv6 address', async (t) => {
  const addresses = Object.values(os.networkInterfaces()).flat();
  if (!addresses.some((one) => one?.address === '::1'))
    return t.skip('the kernel lacks IPv6 on the loopback interface');
  using mock = new MockApiServer();
  assert.equal(await roundTrip(mock, await mock.start('::1')), 'Bearer first');
});

test('Http2Transport keeps a quiet watch, and replaces a cut one after four seconds', async () => {
  using mock = new MockApiServer();
  const api = await mock.start();
  const changes = new EventEmitter();
  const cache = api.watch('Pod', mock.scope, {
    fields: { 'spec.nodeName': 'a,b' },
    onChange: () => changes.emit('change'),
  });
  (await mock.next()).answer({ metadata: { resourceVersion: '9' }, items: [POD] });
  (await mock.next()).response.writeHead(200);
  await once(changes, 'change');
  for (let second = 0; second < 6; second++) {
    mock.clock.advance(1000);
    await roundTrip(mock, api);
  }
  assert.deepEqual([cache.isSynced, mock.sessions.length], [true, 1]);

  mock.cut();
  mock.clock.advance(4000);
  await once(changes, 'change');
  assert.match(String(cache.problem), /^Cannot watch the pods: .* \(it does not answer\)$/);
  assert.deepEqual([cache.isSynced, cache.list()], [false, [POD]]);
  await setImmediate();
  mock.clock.advance(100);
  assert.deepEqual(Object.fromEntries((await mock.next()).query), {
    fieldSelector: 'spec.nodeName=a\\,b',
    watch: 'true',
    resourceVersion: '9',
    allowWatchBookmarks: 'true',
    timeoutSeconds: '120',
  });
});

test('Http2Transport gives up a handshake that hangs, and closes its socket', async () => {
  using mock = new MockApiServer();
  const mute = net.createServer();
  const asking = (await mock.clientOf(mute)).get('Pod', KEY);
  const [socket] = (await once(mute, 'connection')) as [net.Socket];
  const closed = once(socket.resume(), 'close');
  mock.clock.advance(3000);
  await assert.rejects(asking, { failure: 'unavailable', message: /does not answer/ });
  await closed;
});

test('Http2Transport connects again after a broken answer, and after a 503', async () => {
  using mock = new MockApiServer();
  const api = await mock.start();
  const broken = api.get('Pod', KEY);
  (await mock.next()).response.write('{"metadata":', () => mock.sessions[0]?.destroy());
  await assert.rejects(broken, { failure: 'unavailable' });
  const refused = api.get('Pod', KEY);
  (await mock.next()).answer({ kind: 'Status', code: 503, message: 'not ready' }, 503);
  await assert.rejects(refused, { message: 'Cannot get the Pod shop/web: not ready' });
  await roundTrip(mock, api);
  assert.equal(mock.sessions.length, 3);
});

test('Http2Transport says so if a server lacks HTTP/2, or refuses connections', async () => {
  using mock = new MockApiServer();
  const authority = new Authority('old');
  mock.account.write('ca.crt', authority.cert);
  const server = https.createServer(authority.issue({ commonName: 'api', names: ['127.0.0.1'] }));
  const api = await mock.clientOf(server);
  await assert.rejects(api.get('Pod', KEY), /must offer HTTP\/2/);
  server.close();
  await assert.rejects(api.get('Pod', KEY), { failure: 'unavailable' });
});
