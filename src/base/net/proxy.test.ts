import assert from 'node:assert/strict';
import { test } from 'node:test';

import { proxyFor } from './proxy.ts';

const PROXIES = { HTTP_PROXY: 'plain:3128', HTTPS_PROXY: 'https://ann:secret@secure' };

function isDirect(url: string, excluded: string): boolean {
  return proxyFor(new URL(url), { ...PROXIES, NO_PROXY: excluded }) === null;
}

test("proxyFor() takes the variable of the URL's scheme, the lowercase one first", () => {
  const chosen = (url: string, more = {}): unknown =>
    proxyFor(new URL(url), { ...PROXIES, ...more })?.description;
  assert.equal(chosen('http://a'), 'the proxy http://plain:3128 of HTTP_PROXY');
  assert.equal(chosen('https://a'), 'the proxy https://secure of HTTPS_PROXY');
  assert.equal(chosen('http://a', { http_proxy: 'b' }), 'the proxy http://b of http_proxy');
  assert.equal(chosen('https://a', { HTTPS_PROXY: '' }), undefined);
  assert.equal(chosen('https://a', { no_proxy: 'a', NO_PROXY: 'b' }), undefined);
});

test('proxyFor() leaves out loopback and what NO_PROXY covers', () => {
  const local = ['localhost:4001', 'a.localhost', '127.8.9.1', '[::1]:80', '[::ffff:127.0.0.1]'];
  for (const host of local) assert.ok(isDirect(`http://${host}`, ''), host);
  const cases: readonly (readonly [excluded: string, direct: string, proxied: string])[] = [
    ['example.com', 'example.com b.s3.example.com example.com.', 'myexample.com example.com.cn'],
    ['.Example.com', 'example.com a.example.com', 'myexample.com'],
    ['*.example.com', 'a.example.com', 'com'],
    ['a, b c,,', 'a b c', 'd 127.example.com'],
    ['a:443,b:9000', 'a b:9000', 'a:9000 b'],
    ['10.0.0.0/8,fd00::/8', '10.9.8.7 [fd12::1]', '11.0.0.1 [fe80::1] 10.example.com'],
    ['10.0.0.1,2001:db8::1', '10.0.0.1:9000 [2001:db8:0::1]', '10.0.0.11 110.0.0.1'],
    ['[2001:db8::1]:9000,10.0.0.1:1', '[2001:db8::1]:9000 10.0.0.1:1', '[2001:db8::1] 10.0.0.1'],
    ['10.0.0.0/33,10.0.0.0/,0.1,/,.,a', 'a', '10.0.0.1 b b.'],
  ];
  for (const [excluded, direct, proxied] of cases) {
    for (const host of direct.split(' ')) assert.ok(isDirect(`https://${host}`, excluded), host);
    for (const host of proxied.split(' ')) assert.ok(!isDirect(`https://${host}`, excluded), host);
  }
  assert.ok(isDirect('https://any', 'a,*'));
});

test('proxyFor() refuses another kind of proxy, without its password', () => {
  for (const HTTPS_PROXY of ['socks5://ann:secret@proxy', 'ann:secret@a b']) {
    assert.throws(() => proxyFor(new URL('https://s3'), { HTTPS_PROXY }), {
      code: 'configuration',
      message: /^Cannot use HTTPS_PROXY as a proxy\. (?!.*secret).* add s3 to NO_PROXY$/,
    });
  }
});

test('proxyFor() warns once and connects directly if Node cannot use a proxy', (t) => {
  const flags = process.allowedNodeEnvironmentFlags;
  t.after(() => Object.assign(process, { allowedNodeEnvironmentFlags: flags }));
  process.allowedNodeEnvironmentFlags = new Set();
  const warn = t.mock.method(process, 'emitWarning', () => {});
  assert.deepEqual([isDirect('http://a', ''), isDirect('https://a', '')], [true, true]);
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments[0]),
    ['HTTP_PROXY is ignored: a proxy needs Node 22.21, 24.5 or newer'],
  );
});
