// Tier: long

import assert from 'node:assert/strict';
import { type EventEmitter, once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { after, test } from 'node:test';

import { Client, credentials } from '@grpc/grpc-js';
import { WebSocket } from 'ws';

import { Authority, CertificateFolder } from '../../base/net/certificates.suite.ts';
import { PeerTls } from '../../base/net/tls-peers.ts';
import { completeTls } from '../../base/net/tls-settings.ts';
import { parseAddress } from '../../base/pure/address.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { encodePreamble, PROTOCOL_VERSION } from './handshake.ts';
import type { PeerLimits } from './limits.ts';
import { proxied } from './proxy.suite.ts';
import type { TcpOptions } from './tcp.ts';
import { TRANSPORT_NAMES } from './transport-names.ts';
import { describeTransport, loopbackArena, numbered, numberOf, Stage } from './transport.suite.ts';
import { loadTransport, type TransportName } from './transports.ts';
import { CHUNK_BYTES_MAX } from './tunnel.ts';

const MAKE = {
  tcp: await loadTransport('tcp'),
  websocket: await loadTransport('websocket'),
  grpc: await loadTransport('grpc'),
};
const folder = new CertificateFolder();
after(() => folder[Symbol.dispose]());
const authority = new Authority('cluster');
const ca = folder.write('ca.crt', authority.cert);
const NODE = { commonName: 'node', names: ['127.0.0.1', 'localhost'] };
const tls = tlsBy(authority, 'own');
const LONG_TIMEOUT = { limits: { handshakeTimeoutMs: 600_000 } };
const EXCHANGE = '/quorlite.v1.Peer/Exchange';

for (const name of ['websocket', 'grpc'] as const) {
  const limits = { refusedBackoffMsMin: 50 };
  describeTransport(name, () => loopbackArena(MAKE[name], { limits }));
  describeTransport(`${name} with a secret and mutual TLS`, () =>
    loopbackArena(MAKE[name], { limits, tls, secret: 'horse' }),
  );

  test(`${name}: a wrong secret, an untrusted issuer and missing TLS are refused`, async () => {
    const [one, two] = [stage(name, { secret: 'one' }), stage(name, { secret: 'two' })];
    assert.match(await refusal(one, two), /does not have the cluster secret/);
    const foreign = stage(name, { tls: tlsBy(new Authority('other'), name) });
    assert.match(await refusal(foreign, stage(name, { tls })), /untrusted authority/);
    assert.match(await refusal(stage(name), stage(name, { tls })), /TLS on all nodes or on none/);
  });
}

for (const name of TRANSPORT_NAMES) {
  const limited = (limits: Partial<PeerLimits>): Stage => stage(name, { limits });

  for (const other of TRANSPORT_NAMES.filter((one) => one !== name)) {
    test(`${name}: dialling a node that uses ${other} reports the mismatch`, async () => {
      for (const options of [{}, { tls }]) {
        const reason = await refusal(stage(name, options), stage(other, options));
        assert.match(reason, /^refused: .*use the same --peer-transport/);
      }
    });
  }

  test(`${name}: an idle client is disconnected after the handshake timeout`, async () => {
    await using nodes = limited({ handshakeTimeoutMs: 30 });
    const a = await nodes.start('a');
    await closed(dial(a.address));
  });

  test(`${name}: the oldest handshakes are closed when handshakesMax is exceeded`, async () => {
    await using nodes = limited({ handshakesMax: 4, handshakeTimeoutMs: 60_000 });
    const a = await nodes.start('a');
    const strangers: Socket[] = [];
    for (let count = 0; count < 5; count++) {
      const stranger = dial(a.address);
      await once(stranger, 'connect');
      strangers.push(stranger);
    }
    const [first, ...others] = strangers;
    assert.ok(first !== undefined);
    await closed(first);
    // The idle sockets do not prevent a real node from connecting.
    const b = await nodes.start('b');
    b.transport.connect([{ id: 'a', address: a.address }]);
    await b.until(() => b.isConnectedTo('a'), 'a connection');
    for (const socket of others) socket.destroy();
  });

  test(`${name}: send() drops new packets only on the channel that is full`, async () => {
    await using nodes = limited({ bulkBytesMax: 2 ** 20 });
    const [a, b, proxy] = await proxied(nodes);
    await using _ = proxy;
    proxy.clog();
    let sent = 0;
    while (a.transport.send('b', numbered(0x8000, sent, 2 ** 16))) {
      sent++;
      a.transport.flush();
      assert.ok(sent < 10_000, 'the send queue never became full');
    }
    assert.ok(a.transport.send('b', numbered(1, 0)));
    proxy.unclog();
    await b.until(() => b.packets.length === sent + 1, 'the queued packets');
    const bulk = b.packets
      .map(({ packet }) => packet)
      .filter((p) => p.kind === 'note' && p.topic > 1);
    assert.deepEqual(bulk.map(numberOf), [...Array(sent).keys()]);
    assert.ok(a.transport.send('b', numbered(0x8000, 0, 2 ** 16)));
  });

  test(`${name}: both sides close a connection on which no data arrives`, async () => {
    const clock = new ManualClock();
    await using nodes = stage(name, { clock, limits: { pingIntervalMs: 20, silenceMsMax: 120 } });
    const [a, b, proxy] = await proxied(nodes);
    await using _ = proxy;
    proxy.clog();
    clock.advance(20 + 120);
    assert.deepEqual([...a.log, ...b.log], ['+b', '-b', '+a', '-a']);
  });
}

test('websocket: plain requests, browsers and oversized messages are rejected', async () => {
  await using nodes = stage('websocket', LONG_TIMEOUT);
  const url = `http://${(await nodes.start('a')).address}/quorlite/peer/v1`;
  assert.equal((await fetch(url)).status, 426);
  await assert.rejects(once(new WebSocket(url, { origin: 'https://example.com' }), 'open'), /403/);
  const stranger = new WebSocket(url);
  await once(stranger, 'open');
  stranger.send(new Uint8Array(CHUNK_BYTES_MAX + 1), { fin: false });
  await closed(stranger);
});

test('grpc: a request from a browser is rejected', async (context) => {
  await using nodes = stage('grpc', LONG_TIMEOUT);
  const session = connectHttp2(`http://${(await nodes.start('a')).address}`).on('error', () => {});
  context.after(() => session.destroy());
  const call = session
    .request({ ':method': 'POST', ':path': EXCHANGE, origin: 'https://example.com' })
    .on('error', () => {});
  const [headers] = (await once(call, 'response')) as [Record<string, unknown>];
  assert.equal(headers[':status'], 403);
});

test('grpc: a long, compressed or malformed message closes the connection', async () => {
  await using nodes = stage('grpc', LONG_TIMEOUT);
  const { address } = await nodes.start('a');
  for (const hex of ['0000010005', '0100000001', '00000000020a7f']) {
    const session = connectHttp2(`http://${address}`);
    const call = session.request({ ':method': 'POST', ':path': EXCHANGE }).resume();
    call.write(Buffer.from(hex, 'hex'));
    await Promise.all([closed(call), closed(session)]);
  }
});

test('grpc: a grpc-js client can exchange preambles with a node over TLS', async (context) => {
  await using nodes = stage('grpc', { tls });
  const address = (await nodes.start('a')).address.replace('127.0.0.1', 'localhost');
  const security = credentials.createSsl(Buffer.from(authority.cert));
  const client = new Client(address, security, { 'grpc.enable_http_proxy': 0 });
  context.after(() => client.close());
  const open = (path: string) =>
    client.makeBidiStreamRequest(
      path,
      (bytes: Buffer) => bytes,
      (bytes) => bytes.toString('hex'),
    );
  await assert.rejects(open('/other.Service/Method').end().toArray(), /UNIMPLEMENTED/);
  const call = open(EXCHANGE).on('error', () => {});
  const nonce = new Uint8Array(16);
  const preamble = encodePreamble({
    version: PROTOCOL_VERSION,
    channel: 'bulk',
    secret: false,
    nonce,
  });
  call.write(Buffer.of(0x0a, 0x20, ...preamble));
  assert.match(String(await once(call, 'data')), /^0a2051554f524c495445.{48}$/);
});

test('loadTransport() lists the transports when it does not know a name', async () => {
  await assert.rejects(loadTransport('udp' as TransportName), /one of tcp, websocket, grpc/);
});

function stage(name: TransportName, options: Partial<TcpOptions> = {}): Stage {
  return new Stage(loopbackArena(MAKE[name], options));
}

function tlsBy(issuer: Authority, file: string): PeerTls {
  const files = folder.pair(file, issuer.issue(NODE));
  return new PeerTls(completeTls({ ...files, ca, verifyClient: true }), silentLogger);
}

/** Tries to connect a node in `from` to a node in `to`, and returns why that was refused. */
async function refusal(from: Stage, to: Stage): Promise<string> {
  await using diallers = from;
  await using acceptors = to;
  const [a, b] = [await diallers.start('a'), await acceptors.start('b')];
  a.transport.connect([{ id: 'b', address: b.address }]);
  await a.until(() => a.log.length > 0, 'the refusal');
  return a.log.join();
}

function dial(address: string): Socket {
  return connect(parseAddress(address) ?? { host: '', port: 0 })
    .on('error', () => {})
    .resume();
}

function closed(emitter: EventEmitter): Promise<void> {
  return new Promise((resolve) => {
    emitter.on('error', () => {}).on('close', resolve);
  });
}
