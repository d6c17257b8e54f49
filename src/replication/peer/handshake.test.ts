import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';

import * as fc from 'fast-check';

import { FRAME_HEADER_BYTES, type Frame, FrameReader } from './frame.ts';
import {
  CONNECTION_KINDS,
  type Identity,
  PROTOCOL_VERSION,
  type Preamble,
  decodeHello,
  decodePreamble,
  decodeRefusal,
  decodeWelcome,
  encodeHello,
  encodePreamble,
  encodeRefusal,
  encodeSignal,
  encodeWelcome,
} from './handshake.ts';
import { helloOf } from './transport.suite.ts';

const preamble = (nonce: number): Preamble => ({
  version: PROTOCOL_VERSION,
  channel: 'bulk',
  secret: true,
  nonce: new Uint8Array(16).fill(nonce),
});
const transcript = {
  dialler: encodePreamble(preamble(1)),
  acceptor: encodePreamble(preamble(2)),
};
const identity: Identity = {
  session: '0123456789abcdef',
  hello: {
    ...helloOf('b', '10.0.0.2:4002'),
    cluster: 'c'.repeat(32),
    founders: 'a:1,b:2',
    recovering: [0, 1, 300],
  },
};
const refusal = { reason: 'wrong-cluster: ändere es', self: false };

function frameOf(bytes: Uint8Array): Frame {
  const frames: Frame[] = [];
  const wrong = new FrameReader(16 * 1024).push(bytes, (frame) => frames.push(frame) > 0);
  assert.equal(wrong, null);
  const [frame] = frames;
  assert.ok(frame !== undefined);
  return frame;
}

function goldenLines(): string[] {
  const lines: string[] = [];
  const add = (name: string, bytes: Uint8Array): void => {
    lines.push(`${name} ${Buffer.from(bytes).toString('hex')}`);
  };
  add('preamble', transcript.dialler);
  for (const secret of [null, 'correct horse']) {
    const hello = encodeHello(identity, transcript, secret);
    add('hello', hello);
    add('welcome', encodeWelcome(identity, frameOf(hello), transcript, secret));
    add('refusal', encodeRefusal(refusal, frameOf(hello).payload, transcript, secret));
  }
  add('confirm', encodeSignal(CONNECTION_KINDS.confirm));
  add('ping', encodeSignal(CONNECTION_KINDS.ping));
  return lines;
}

describe('the handshake', () => {
  test('writes the golden bytes', () => {
    const golden = readFileSync(new URL('./testdata/handshake.txt', import.meta.url), 'utf8')
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('#'));
    assert.deepEqual(goldenLines(), golden);
  });

  test('appends the process to a hello, after the role, the zone and the abilities', () => {
    for (const [journalPosition, end] of [
      [300, '00000005ac02'],
      [null, '0000000500'],
    ] as const) {
      const process = { startedAtMs: 5, journalPosition };
      const sent = { ...identity, hello: { ...identity.hello, process } };
      const frame = frameOf(encodeHello(sent, transcript, null));
      assert.equal(Buffer.from(frame.payload).toString('hex').slice(-end.length), end);
      assert.deepEqual(decodeHello(frame, transcript, null), sent);
    }
  });

  test('appends the predecessors to a hello, and refuses too many or invalid ones', () => {
    const one = { cluster: 'c', atMs: 300, survivor: 's', address: 'a:1' };
    const sent = (...predecessors: (typeof one)[]): Identity => ({
      ...identity,
      hello: { ...identity.hello, predecessors },
    });
    const frame = frameOf(encodeHello(sent(one), transcript, null));
    assert.match(Buffer.from(frame.payload).toString('hex'), /^05.*000000010163ac02017303613a31$/);
    assert.deepEqual(decodeHello(frame, transcript, null), sent(one));
    for (const wrong of [Array.from({ length: 17 }, () => one), [{ ...one, atMs: 9e15 }]]) {
      const refused = frameOf(encodeHello(sent(...wrong), transcript, null));
      const text = 'the hello frame of the handshake is malformed';
      assert.equal(decodeHello(refused, transcript, null), text);
    }
  });

  for (const secret of [null, 'correct horse']) {
    const how = secret === null ? 'without a secret' : 'with a secret';

    test(`decodes what it encodes ${how}`, () => {
      assert.deepEqual(decodePreamble(transcript.dialler), preamble(1));
      const hello = frameOf(encodeHello(identity, transcript, secret));
      assert.deepEqual(decodeHello(hello, transcript, secret), identity);
      const welcome = frameOf(encodeWelcome(identity, hello, transcript, secret));
      assert.deepEqual(decodeWelcome(welcome, hello.payload, transcript, secret), identity);
      const no = frameOf(encodeRefusal(refusal, hello.payload, transcript, secret));
      assert.deepEqual(decodeRefusal(no, hello.payload, transcript, secret), refusal);
    });

    test(`never throws on arbitrary bytes ${how}`, async () => {
      await fc.assert(
        fc.property(fc.uint8Array({ maxLength: 200 }), fc.nat(6), (payload, kind) => {
          const frame = { kind, flags: 0, group: 0, payload };
          decodePreamble(payload);
          decodeHello(frame, transcript, secret);
          decodeWelcome(frame, payload, transcript, secret);
          decodeRefusal(frame, payload, transcript, secret);
        }),
        { numRuns: 500 },
      );
    });
  }

  test('ignores unknown fields in the hello of a newer node', () => {
    const hello = frameOf(encodeHello(identity, transcript, null));
    const payload = Uint8Array.of(...hello.payload, 0, 0, 0, 1, 2, 3);
    assert.deepEqual(decodeHello({ ...hello, payload }, transcript, null), identity);
  });

  test('abilities follow the role and zone, where release 0.2 ignores them', () => {
    const able = { ...identity, hello: { ...identity.hello, abilities: ['a', 'bc'] } };
    const hello = frameOf(encodeHello(able, transcript, null));
    const plain = frameOf(encodeHello(identity, transcript, null));
    assert.deepEqual([...hello.payload], [...plain.payload, 0, 0, 2, 1, 97, 2, 98, 99]);
    assert.deepEqual(decodeHello(hello, transcript, null), able);
  });

  test('an HMAC is valid for only one side, one hello and one connection', () => {
    const secret = 'correct horse';
    const bytes = encodeHello(identity, transcript, secret);
    const hello = frameOf(bytes);
    const refused = (frame: Frame, over = transcript, known = secret): void => {
      const seen = decodeHello(frame, over, known);
      assert.ok(typeof seen === 'string' && seen.endsWith('different cluster secrets'));
    };
    refused(hello, { ...transcript, acceptor: encodePreamble(preamble(3)) });
    refused(hello, { dialler: transcript.acceptor, acceptor: transcript.dialler });
    refused(hello, transcript, 'another');
    for (let at = 0; at < hello.payload.length; at++) {
      const payload = hello.payload.slice();
      payload[at] = (payload[at] ?? 0) ^ 1;
      refused({ ...hello, payload });
    }
    // An attacker sends the connecting node's own signed hello frame back to it as the reply.
    const echo = { ...hello, kind: CONNECTION_KINDS.welcome };
    const seen = decodeWelcome(echo, hello.payload, transcript, secret);
    assert.ok(typeof seen === 'string' && seen.includes('does not have'));
  });

  test('an unauthenticated refusal is marked as such and cannot stop a node', () => {
    const payload = encodeHello(identity, transcript, 'one').subarray(FRAME_HEADER_BYTES);
    const forged = frameOf(
      encodeRefusal({ reason: 'not-member: go away', self: true }, payload, transcript, 'two'),
    );
    const seen = decodeRefusal(forged, payload, transcript, 'one');
    assert.match(
      seen?.reason ?? '',
      /^the remote node does not have.*it reported: not-member: go away/,
    );
    assert.equal(seen?.self, false);
  });

  test('reads only the version from a preamble of another protocol version', () => {
    const later = encodePreamble({ ...preamble(1), version: 9 });
    later[10] = 77;
    assert.equal(decodePreamble(later)?.version, 9);
  });
});
