import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { after, test } from 'node:test';

import {
  Authority,
  CertificateFolder,
  type CertificateOptions,
  daysFromNow,
} from '../../base/net/certificates.suite.ts';
import { PeerTls } from '../../base/net/tls-peers.ts';
import { completeTls, type PeerTlsSettings } from '../../base/net/tls-settings.ts';
import { parseAddress } from '../../base/pure/address.ts';
import { must } from '../../base/pure/assert.ts';
import { recordingLogger } from '../../base/pure/logger.suite.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { WRONG_PORT_MESSAGE } from './handshake.ts';
import { TcpTransport } from './tcp.ts';
import {
  type Arena,
  Stage,
  describeTransport,
  loopbackArena,
  numbered,
} from './transport.suite.ts';

const folder = new CertificateFolder();
after(() => folder[Symbol.dispose]());
const authority = new Authority('cluster authority');
const ca = folder.write('ca.crt', authority.cert);
const LOCAL = { commonName: 'node', names: ['127.0.0.1'] };
let made = 0;

/** Returns mutual TLS settings with a new certificate that has the given `fields`. */
function settings(
  fields: Partial<CertificateOptions> = {},
  { by = authority, ...rest }: Partial<PeerTlsSettings> & { readonly by?: Authority } = {},
): PeerTlsSettings {
  const issued = by.issue({ ...LOCAL, ...fields });
  return completeTls({ ...folder.pair(`n${made++}`, issued), ca, verifyClient: true, ...rest });
}

/** Creates a test network in which `tls` returns each node's settings. Logs go to `lines`. */
function arena(tls: (id: string) => PeerTlsSettings | null, lines: string[] = []): Arena {
  return loopbackArena(
    (options) => {
      const own = tls(options.hello.id);
      return new TcpTransport({ ...options, tls: own && new PeerTls(own, silentLogger) });
    },
    { logger: recordingLogger(lines), limits: { refusedBackoffMsMin: 10 } },
  );
}

const good = settings();
describeTransport('tcp with mutual TLS', () => arena(() => good));

/** Makes node `a` dial node `b`, expecting failure. Resolves when their logs match `wanted`. */
async function failsToConnect(
  tls: Readonly<Record<string, PeerTlsSettings | null>>,
  ...wanted: readonly RegExp[]
): Promise<void> {
  const lines: string[] = [];
  await using nodes = new Stage(arena((id) => tls[id] ?? null, lines));
  const [a, b] = [await nodes.start('a'), await nodes.start('b')];
  a.transport.connect([{ id: 'b', address: b.address }]);
  for (const pattern of wanted) {
    await until(() => lines.some((line) => pattern.test(line)), `${pattern} in the log`);
  }
  assert.ok(!a.isConnectedTo('b') && !b.isConnectedTo('a'));
}

async function until(condition: () => boolean, what: string): Promise<void> {
  const deadline = performance.now() + 30_000;
  while (!condition()) {
    assert.ok(performance.now() < deadline, `timed out waiting for ${what}`);
    const { promise, resolve } = Promise.withResolvers<void>();
    setImmediate(resolve);
    await promise;
  }
}

test('a certificate for the wrong name is rejected, and both names are logged', async () => {
  await failsToConnect(
    { a: good, b: settings({ names: ['db2.example', '10.0.0.2'] }) },
    /^warn Cannot verify .*the remote certificate is for db2.example, 10.0.0.2, expected 127.0.0.1/,
  );
});

test('a node with an untrusted certificate is told why it is rejected', async () => {
  const by = new Authority('stranger');
  await failsToConnect(
    { a: settings({}, { by }), b: good },
    /^warn Rejected .*untrusted authority: CN=stranger/,
    /^debug connection refused by a peer .*TLS: the remote certificate was issued by an untrusted/,
  );
  await failsToConnect({ a: good, b: settings({}, { by }) }, /^warn Cannot verify .*CN=stranger/);
});

test('expired and not yet valid certificates are reported as such', async () => {
  const expired = settings({ from: daysFromNow(-3), to: daysFromNow(-2) });
  const early = settings({ from: daysFromNow(2), to: daysFromNow(3) });
  await failsToConnect(
    { a: expired, b: good },
    /^warn Rejected .*the remote certificate expired on /,
  );
  await failsToConnect(
    { a: good, b: expired },
    /^warn Cannot verify .*the remote certificate expired on /,
  );
  await failsToConnect({ a: good, b: early }, /^warn Cannot verify .*is not valid before /);
});

test('the common name is checked on both sides', async () => {
  const strict = settings({}, { verifyCommonName: 'node' });
  const other = settings({ commonName: 'guest' });
  const problem = /the common name of the remote certificate is guest, expected node/;
  await failsToConnect({ a: other, b: strict }, new RegExp(`^warn Rejected .*${problem.source}`));
  await failsToConnect(
    { a: strict, b: other },
    new RegExp(`^warn Cannot verify .*${problem.source}`),
  );
});

test('verifyName is checked instead of the host name', async () => {
  const shared = settings({ names: ['cluster.example'] }, { verifyName: 'cluster.example' });
  await using nodes = new Stage(arena(() => shared));
  const [a, b] = await nodes.pair();
  a.transport.send('b', numbered(1, 1));
  await b.until(() => b.packets.length === 1, 'a packet');
});

test('noVerify accepts any certificate, but the other node may still verify', async () => {
  const by = new Authority('stranger');
  const loose = settings({ names: [] }, { by, noVerify: true, verifyClient: false });
  await using nodes = new Stage(arena(() => loose));
  await nodes.pair();
  await failsToConnect({ a: loose, b: good }, /^warn Rejected .*CN=stranger/);
});

test('a connection between a TLS node and a plaintext node reports the mismatch', async () => {
  await failsToConnect({ a: good, b: null }, /the other side does not use TLS, and this node does/);
  await failsToConnect({ a: null, b: good }, /its TLS or/, /^warn Rejected .*not use TLS/);
});

test('a plaintext client on a TLS port receives an explanation', async () => {
  await using nodes = new Stage(arena(() => good));
  const { address } = await nodes.start('a');
  const socket = connect(must(parseAddress(address), () => address));
  socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
  let text = '';
  for await (const chunk of socket) text += String(chunk);
  assert.equal(text, WRONG_PORT_MESSAGE);
});

test('a certificate error is logged only once, even if the node keeps reconnecting', async (t) => {
  const lines: string[] = [];
  const tls: Readonly<Record<string, PeerTlsSettings>> = {
    a: good,
    b: settings({ names: ['other.example'] }),
  };
  await using nodes = new Stage(arena((id) => tls[id] ?? null, lines));
  const [a, b] = [await nodes.start('a'), await nodes.start('b')];
  const dial = t.mock.method(PeerTls.prototype, 'dial');
  a.transport.connect([{ id: 'b', address: b.address }]);
  await until(() => dial.mock.callCount() >= 4, 'four connection attempts');
  assert.equal(lines.filter((line) => line.startsWith('warn')).length, 1);
});

test('a certificate with an empty issuer or subject is rejected without a crash', async () => {
  const noIssuer = settings({}, { by: new Authority('') });
  await failsToConnect({ a: noIssuer, b: good }, /^warn Rejected .*untrusted.*an empty name/);
  const noNames = settings({ commonName: '', names: [] });
  await failsToConnect({ a: good, b: noNames }, /certificate is for an empty name/);
  const strict = settings({}, { verifyCommonName: 'node' });
  await failsToConnect({ a: noNames, b: strict }, /common name .* is missing/);
});
