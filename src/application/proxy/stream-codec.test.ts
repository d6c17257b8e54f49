import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  decodeStreamNote,
  encodeStreamNote,
  qualifiedTarget,
  type StreamStep,
} from './stream-codec.ts';

const request = {
  target: 'a:1',
  client: { host: '::1', port: 258 },
  listener: { host: '::2', port: 80 },
};

const GOLDEN: readonly [StreamStep, string][] = [
  [{ kind: 'open', request }, '0100ac020703613a31033a3a310201033a3a325000'],
  [
    { kind: 'open', request: { ...request, target: qualifiedTarget('a:1', 'v') } },
    '0100ac02070d766f6c756d6520763a20613a31033a3a310201033a3a325000',
  ],
  [{ kind: 'opened' }, '0101ac0207'],
  [{ kind: 'data', bytes: Uint8Array.of(254, 255) }, '0102ac0207feff'],
  [{ kind: 'credit', cost: 65_536 }, '0103ac0207808004'],
  [{ kind: 'end' }, '0104ac0207'],
  [{ kind: 'reset', reason: 'no' }, '0105ac0207026e6f'],
];

const bytesOf = (hex: string): Uint8Array => new Uint8Array(Buffer.from(hex, 'hex'));

test('the notes of a stream keep their bytes', () => {
  for (const [step, hex] of GOLDEN) {
    const note = { stream: 300, sequence: 7, step };
    assert.equal(Buffer.from(encodeStreamNote(note)).toString('hex'), hex);
    assert.deepEqual(decodeStreamNote(bytesOf(hex)), note);
  }
});

test('decodeStreamNote() refuses other versions, wrong lengths, and text as an address', () => {
  for (const hex of ['', '0201ac0207', '0106ac0207', '0101ac02', '0101ac020700'])
    assert.equal(decodeStreamNote(bytesOf(hex)), null);
  const client = { host: '::1\r\nGET /', port: 1 };
  const step = { kind: 'open', request: { ...request, client } } as const;
  assert.equal(decodeStreamNote(encodeStreamNote({ stream: 0, sequence: 0, step })), null);
});
