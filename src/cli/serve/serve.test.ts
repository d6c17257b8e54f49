import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../base/pure/logger.ts';
import { checkSettings } from '../../node/check.ts';
import { resolveOptions } from '../options/table.ts';
import { serveOptions } from './options.ts';
import { FLAGS, settingsOf } from './serve.ts';

function check(flags: Readonly<Record<string, string>>): void {
  const sources = { flags, env: {}, envPrefix: 'QUORLITE_', file: null };
  checkSettings(settingsOf(resolveOptions(serveOptions, sources), silentLogger), FLAGS);
}

function refuses(flags: Readonly<Record<string, string>>, message: RegExp): void {
  assert.throws(() => check(flags), { code: 'configuration', message });
}

test('serve accepts the defaults and a complete cluster configuration', () => {
  check({});
  check({
    http: '0.0.0.0:4001',
    httpAdvertise: 'db1:4001',
    auth: 'users.json',
    peer: '0.0.0.0:4002',
    peerAdvertise: 'db1:4002',
    clusterSecret: 'x',
    join: 'db1:4002,db2:4002,db3:4002',
    bootstrapExpect: '3',
  });
});

test('serve requires an address that others can reach', () => {
  refuses({ http: '0.0.0.0:4001' }, /set --http-advertise to a reachable/);
  refuses({ peer: '[::]:4002', clusterSecret: 'x' }, /set --peer-advertise to a reachable/);
});

test('serve requires a secret when the peer address is not loopback', () => {
  refuses({ peer: '10.0.0.1:4002' }, /same --cluster-secret-file$/);
});

test('serve requires a secret when there are users', () => {
  refuses(
    { auth: 'users.json' },
    /Cannot use --auth without a cluster secret: .* same --cluster-secret-file$/,
  );
  check({ auth: 'users.json', clusterSecret: 'x' });
});

test('serve accepts certificates from a private CA instead of a secret', () => {
  const tls = { peerCert: 'n.crt', peerKey: 'n.key', peerVerifyClient: 'true' };
  check({ peer: '10.0.0.1:4002', peerCa: 'ca.crt', ...tls });
  refuses({ peer: '10.0.0.1:4002', ...tls }, /same --cluster-secret-file$/);
});

test('serve rejects incomplete TLS options', () => {
  refuses({ httpCert: 'a.crt' }, /its key are required \(--http-cert and --http-key\)$/);
  refuses({ peerVerifyName: 'a' }, /its key are required \(--peer-cert and --peer-key\)$/);
  const http = { httpCert: 'a.crt', httpKey: 'a.key', httpVerifyCommonName: 'app' };
  refuses(http, /common name app: client verification is off; also set --http-verify-client$/);
  check({ ...http, httpVerifyClient: 'true' });
});

test('serve rejects a heartbeat interval above half of the election timeout', () => {
  refuses({ heartbeat: '600ms' }, /at most half of --election-timeout/);
});

test('serve requires --join with --bootstrap-expect', () => {
  refuses({ bootstrapExpect: '3' }, /needs --join with the peer addresses of the nodes$/);
});

test('serve requires users when remote clients can connect', () => {
  refuses(
    { http: '10.0.0.1:4001' },
    /Set --auth to a file with users, or set --allow-anonymous if/,
  );
  check({ http: '10.0.0.1:4001', allowAnonymous: 'true' });
});

test('serve requires users if any certificate from a public CA is accepted', () => {
  const tls = { httpCert: 'a.crt', httpKey: 'a.key', httpVerifyClient: 'true' };
  refuses({ http: '10.0.0.1:4001', ...tls }, /Set --auth to a file with users/);
  check({ http: '10.0.0.1:4001', ...tls, httpCa: 'ca.crt' });
  check({ http: '10.0.0.1:4001', ...tls, httpVerifyCommonName: 'app.example.com' });
});

test('serve accepts --discovery instead of --join', () => {
  check({ discovery: 'dns', bootstrapExpect: '3' });
  check({ discovery: 'consul-kv' });
  refuses({ discovery: 'dns', join: 'db1:4002' }, /--join and --discovery together/);
  refuses({ discovery: 'etcd-kv', bootstrapExpect: '3' }, /--bootstrap-expect with etcd-kv/);
  refuses({ discovery: 'zookeeper' }, /must be one of dns, dns-srv, etcd-kv, consul-kv, gossip$/);
});
