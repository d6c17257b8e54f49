// Tier: long

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import type { Discovery } from '../../src/cluster/discovery/discovery.ts';
import { ask } from '../../src/cluster/discovery/http.ts';
import { parseDiscovery } from '../../src/cluster/discovery/parse.ts';
import { nodeOf, SELF, testStore } from '../../src/cluster/discovery/store.suite.ts';
import { Etcd } from './etcd.ts';

const { signal } = new AbortController();
let etcd: Etcd;

before(async () => {
  etcd = await Etcd.start();
});

after(() => etcd[Symbol.asyncDispose]());

function open(key: string, fields: object = { endpoints: [etcd.address] }): Discovery {
  const options = { mode: 'etcd-kv', key, config: JSON.stringify(fields) } as const;
  return parseDiscovery(options, { self: SELF, environment: {} });
}

testStore(open);

test('the next endpoint is tried when one is unreachable', async () => {
  const [port] = await findFreePorts(1);
  const closed = `127.0.0.1:${port}`;
  const discovery = open('next', { endpoints: [`http://${closed}`, `http://${etcd.address}`] });
  assert.equal(await discovery.claim(nodeOf('a'), signal), true);
  const reason = `${closed}: connect ECONNREFUSED ${closed}`;
  await assert.rejects(open('next', { endpoints: [closed] }).find(signal), {
    code: 'not-ready',
    message: `Cannot read the key /next/leader in etcd-kv: ${reason}`,
  });
});

test('the etcd client supports TLS and password authentication', async () => {
  await using closed = await Etcd.start('--auto-tls');
  const endpoints = [`https://${closed.address}`];
  const trusting = { endpoints, tls_config: { ca_file: closed.certificate } };
  await assert.rejects(open('a', { endpoints }).find(signal), /self-signed certificate/);
  await open('a', trusting).find(signal);
  await open('a', { ...trusting, username: 'root', password: 'not yet needed' }).find(signal);
  await protect(closed, 'secret');
  await assert.rejects(open('a', trusting).find(signal), /user name is empty/);
  const root = { ...trusting, username: 'root', password: 'secret' };
  assert.equal(await open('a', root).claim(nodeOf('a'), signal), true);
  const careless = { ...root, tls_config: { insecure_skip_verify: true } };
  assert.equal((await open('a', careless).find(signal)).hasSelf, true);
  const refused = open('a', { ...root, password: 'guessed' });
  await assert.rejects(refused.find(signal), ({ message }: Error) => {
    assert.match(message, /authentication failed, invalid user ID or password/);
    return !message.includes('guessed');
  });
  assert.doesNotMatch(JSON.stringify(refused.status()), /guessed/);
});

/** Enables authentication in etcd, with `root` as the only user. */
async function protect({ address }: Etcd, password: string): Promise<void> {
  const calls: readonly (readonly [string, object])[] = [
    ['role/add', { name: 'root' }],
    ['user/add', { name: 'root', password }],
    ['user/grant', { user: 'root', role: 'root' }],
    ['enable', {}],
  ];
  for (const [path, fields] of calls) {
    const url = new URL(`https://${address}/v3/auth/${path}`);
    const tls = { rejectUnauthorized: false };
    const call = { url, method: 'POST', headers: {}, body: JSON.stringify(fields), tls } as const;
    assert.notEqual(await ask(call, signal), null);
  }
}
