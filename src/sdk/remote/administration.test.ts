import assert from 'node:assert/strict';
import { test } from 'node:test';

import { FakeServer } from './fake-server.suite.ts';
import { portTo } from './port-to.ts';

test('nodes(), status() and verify() parse the server responses', async () => {
  const node =
    '{"id":"n1","api_addr":"http://127.0.0.1:4001","addr":"127.0.0.1:4002","version":"0.1.0",' +
    '"voter":true,"reachable":true,"leader":true}';
  const silent =
    '{"id":"n2","version":"","voter":false,"reachable":false,"leader":false,"error":"refused"}';
  const pages: Readonly<Record<string, string>> = {
    '/nodes?ver=2&nonvoters': `{"nodes":[${node},${silent}]}`,
    '/status': '{"store":{"raft":{"term":3}}}',
    '/verify?timeout=5000ms&full':
      '{"index":9,"nodes":[{"id":"n1","api_addr":"http://127.0.0.1:4001","hash":"ab","error":null}]}',
  };
  await using server = await FakeServer.start(({ target }) => ({ body: pages[target] ?? '' }));
  await using port = portTo({ nodes: [server.url], discover: false });
  const { administration } = port;
  const [first, second] = await administration.nodes();
  assert.deepEqual(first, {
    id: 'n1',
    url: 'http://127.0.0.1:4001',
    peerAddress: '127.0.0.1:4002',
    version: '0.1.0',
    voter: true,
    reachable: true,
    leader: true,
    error: '',
  });
  assert.deepEqual([second?.url, second?.error], ['', 'refused']);
  assert.deepEqual(await administration.status(), { store: { raft: { term: 3 } } });
  const nodes = [{ id: 'n1', url: 'http://127.0.0.1:4001', hash: 'ab', error: null }];
  const verification = await administration.verify({ timeoutMs: 5000, full: true });
  assert.deepEqual(verification, { index: 9, nodes });
});

test('remove() and transferLeadership() send the node id', async () => {
  await using server = await FakeServer.start(() => ({ body: '' }));
  const url = server.url.replace('//', '//ann:s%40cret@');
  await using port = portTo({ nodes: [url], discover: false });
  await port.administration.remove('n2');
  await port.administration.transferLeadership('n3');
  await port.administration.transferLeadership(null);
  const authorization = `Basic ${Buffer.from('ann:s@cret').toString('base64')}`;
  const common = { authorization, key: '' };
  assert.deepEqual(server.seen, [
    { ...common, method: 'DELETE', target: '/remove', body: '{"id":"n2"}' },
    { ...common, method: 'POST', target: '/leader?wait', body: '{"id":"n3"}' },
    { ...common, method: 'POST', target: '/leader?wait', body: '' },
  ]);
});
