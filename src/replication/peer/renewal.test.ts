import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { test } from 'node:test';

import type { ClusterSecrets } from '../../base/net/cluster-secrets.ts';
import { FRAME_HEADER_BYTES } from './frame.ts';
import { SecretRenewal } from './renewal.ts';
import { TcpTransport } from './tcp.ts';
import { loopbackArena, Stage } from './transport.suite.ts';

function stage(secrets: Readonly<Record<string, ClusterSecrets>>): Stage {
  const limits = { pingIntervalMs: 20, refusedBackoffMsMin: 20 };
  return new Stage(
    loopbackArena(
      (options) => new TcpTransport({ ...options, secrets: secrets[options.hello.id] }),
      { limits },
    ),
  );
}

test('nodes connect without a refusal if they have any secret in common', async () => {
  for (const current of [['old'], ['new'], ['old', 'new'], ['other', 'old']]) {
    await using nodes = stage({ a: { current: ['new', 'old'] }, b: { current } });
    const [a, b] = await nodes.pair();
    assert.deepEqual([a.log, b.log], [['+b'], ['+a']]);
  }
});

test('removing a secret disconnects only the peer that has no other', async () => {
  const changing = { current: ['old'] };
  await using nodes = stage({ a: changing, b: changing, c: { current: ['old'] } });
  const a = await nodes.start('a');
  a.transport.connect([await nodes.start('b'), await nodes.start('c')]);
  await a.until(() => a.isConnectedTo('b') && a.isConnectedTo('c'), 'two connections');
  changing.current = ['new'];
  await a.until(() => a.log.join().includes('different cluster secrets'), 'the refusal');
  assert.deepEqual(
    a.log.filter((line) => line.startsWith('-')),
    ['-c'],
  );
});

test('a ping has the documented proof, which counts only for its side and its connection', () => {
  const renewal = (side: 'dialler' | 'acceptor', dialler: string): SecretRenewal => {
    const transcript = { dialler: Buffer.from(dialler), acceptor: Buffer.from('A') };
    return new SecretRenewal({ current: ['new'] }, { side, transcript, secret: 'old' });
  };
  const proof = renewal('dialler', 'D').ping().subarray(FRAME_HEADER_BYTES);
  const expected = createHmac('sha256', 'new').update('quorlite peer dialler ping\nDA').digest();
  assert.deepEqual(Buffer.from(proof), expected);
  const revokes = (receiver: SecretRenewal): boolean => {
    receiver.received = proof;
    return Array.from({ length: 10 }, () => receiver.checkRevoked()).includes(true);
  };
  assert.equal(revokes(renewal('acceptor', 'D')), false);
  assert.equal(revokes(renewal('dialler', 'D')), true);
  assert.equal(revokes(renewal('acceptor', 'E')), true);
});
