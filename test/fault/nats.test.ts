// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Authority, CertificateFolder } from '../../src/base/net/certificates.suite.ts';
import { loadNats } from '../../src/cluster/targets/nats-client.ts';
import { openTarget } from '../../src/cluster/targets/open-target.ts';
import { DEFAULT_SINK, type SinkSettings } from '../../src/sqlite/request/sink-settings.ts';
import { LibraryCluster } from '../library/nodes.ts';
import { NatsServer } from './nats.ts';

/** Opens a sink, sends one message, and returns the largest size that the sink would send. */
async function publish(settings: Partial<SinkSettings> & { url: string }): Promise<unknown> {
  const place = { database: 'main', sinkId: 'a', directory: '' };
  const target = await openTarget({ ...DEFAULT_SINK, timeoutMs: 30_000, ...settings }, place);
  const messages = [{ id: '1', table: settings.envelope ? 'a.b' : null, text: '{}' }];
  await target.send({ messages, body: '' }, AbortSignal.any([])).finally(() => void target.close());
  return target.shape?.bytesMax;
}

test('JetStream keeps equal changes of two clusters, and of a sink added again', async () => {
  await using nats = await NatsServer.start();
  const messages = nats.messages<{ changes: unknown }>('shop');
  const out = { url: `${nats.url}/shop`, position: '0' };
  for (const times of [1, 2]) {
    await using cluster = await LibraryCluster.start(1);
    const db = cluster.node(0);
    await db.databases.configure('main', { changes: true });
    await db.execute('CREATE TABLE t (x)');
    for (let time = 0; time < times; time++) {
      await db.databases.configure('main', { sinks: { out } });
      const { value } = await messages.next();
      assert.deepEqual(value?.json().changes, [{ op: 'schema', sql: 'CREATE TABLE t (x)' }]);
      await db.databases.configure('main', { sinks: { out: null } });
    }
  }
  await messages.return(null);
});

test("the sink obeys an existing stream's limit, and tries the next server", async () => {
  await using nats = await NatsServer.start();
  await nats.define({ name: 'own', subjects: ['shop.main.*'], max_msg_size: 20_000 });
  const url = `${nats.url.replace('//', '//127.0.0.1:1,')}/shop`;
  assert.equal(await publish({ url, envelope: 'debezium' }), 20_000 - 128);
});

test('the sink logs in with a token, a password or an NKey, and only publishes', async () => {
  using folder = new CertificateFolder();
  await using byToken = await NatsServer.start('authorization { token: secret }');
  await publish({ url: byToken.url.replace('//', '//secret@') });
  await assert.rejects(publish({ url: byToken.url }), /Authorization/);
  const { nkeys } = (await loadNats()) as unknown as {
    nkeys: { createUser(): { getSeed(): Uint8Array; getPublicKey(): string } };
  };
  const key = nkeys.createUser();
  const limited = '{ user: a, password: "b@c", permissions: { publish: "quorlite.>" } }';
  const users = `authorization { users: [${limited}, { nkey: ${key.getPublicKey()} }] }`;
  await using nats = await NatsServer.start(users);
  const credentialsFile = folder.write('seed', `${Buffer.from(key.getSeed()).toString()}\n`);
  await publish({ url: nats.url, credentialsFile });
  await publish({ url: nats.url.replace('//', '//a:b%40c@') });
});

test('the sink uses its certificates, and tls:// refuses a server without TLS', async () => {
  using folder = new CertificateFolder();
  const authority = new Authority('ca');
  const caFile = folder.write('ca.crt', authority.cert);
  const { cert, key } = folder.pair(
    'a',
    authority.issue({ commonName: 'a', names: ['a.test', '127.0.0.1'] }),
  );
  const files = `cert_file: "${cert}", key_file: "${key}", ca_file: "${caFile}"`;
  await using nats = await NatsServer.start(`tls { ${files}, verify: true, timeout: 30 }`);
  const sink = { url: nats.url, certFile: cert, keyFile: key, serverName: 'a.test' };
  await publish({ ...sink, caFile });
  await publish({ ...sink, caFile, serverName: '' });
  await assert.rejects(publish({ ...sink, caFile, serverName: 'b.test' }), /altnames/);
  await publish({ ...sink, insecure: true });
  await assert.rejects(publish(sink), /certificate/);
  await using plain = await NatsServer.start();
  await assert.rejects(publish({ url: plain.url.replace('nats:', 'tls:') }), /tls/i);
});
