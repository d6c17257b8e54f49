// Tier: service

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { after, before, test } from 'node:test';

import { Authority, CertificateFolder } from '../../src/base/net/certificates.suite.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import type { Environment } from '../../src/base/pure/fields.ts';
import type { Discovery } from '../../src/cluster/discovery/discovery.ts';
import { parseDiscovery } from '../../src/cluster/discovery/parse.ts';
import { SELF, testStore } from '../../src/cluster/discovery/store.suite.ts';
import { until } from '../cluster/nodes.ts';
import { needProgram } from './programs.ts';

needProgram('consul', 'micromamba install -c conda-forge consul');

const { signal } = new AbortController();
const folder = new CertificateFolder();
const authority = new Authority('ca');
const { cert, key } = folder.pair('a', authority.issue({ commonName: 'a', names: ['a.test'] }));
const [https, server, serf] = await findFreePorts(3);
const variables = {
  CONSUL_HTTP_ADDR: `127.0.0.1:${https}`,
  CONSUL_HTTP_SSL: 'true',
  CONSUL_CACERT: folder.write('ca.crt', authority.cert),
  CONSUL_CLIENT_CERT: cert,
  CONSUL_CLIENT_KEY: key,
  CONSUL_TLS_SERVER_NAME: 'a.test',
  CONSUL_HTTP_TOKEN_FILE: folder.write('token', 'secret\n'),
  CONSUL_HTTP_TOKEN: 'wrong',
};
const config = {
  ports: { http: -1, dns: -1, grpc: -1, serf_wan: -1, serf_lan: serf, server, https },
  acl: { enabled: true, default_policy: 'deny', tokens: { master: 'secret' } },
  ca_file: variables.CONSUL_CACERT,
  cert_file: cert,
  key_file: key,
  verify_incoming_https: true,
  disable_update_check: true,
};
const args = ['agent', '-dev', '-config-file', folder.write('a.json', JSON.stringify(config))];
const consul = spawn('consul', args, { stdio: 'ignore' });

before(() =>
  until('Consul', () =>
    open('a')
      .find(signal)
      .catch(() => null),
  ),
);
after(() => {
  consul.kill('SIGKILL');
  folder[Symbol.dispose]();
});

function open(name: string, changed: Environment = {}): Discovery {
  const environment = { ...variables, ...changed };
  return parseDiscovery(
    { mode: 'consul-kv', key: name, config: null },
    { self: SELF, environment },
  );
}

testStore((name) => open(name));

test('each variable for TLS and for the token takes effect', async () => {
  for (const [name, error] of [
    ['CONSUL_HTTP_SSL', /status 400/],
    ['CONSUL_CACERT', /certificate/],
    ['CONSUL_TLS_SERVER_NAME', /altnames/],
    ['CONSUL_HTTP_TOKEN_FILE', /status 403/],
  ] as const)
    await assert.rejects(open('a', { [name]: '' }).find(signal), error, name);
  await open('a', { CONSUL_CACERT: '', CONSUL_HTTP_SSL_VERIFY: 'false' }).find(signal);
});
