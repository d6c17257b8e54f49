import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { toHex } from '../../base/pure/bytes.ts';
import {
  blobFieldOf,
  decodeEntry,
  digestOf,
  encodeEntry,
  type EntryHeader,
  FIRST_DIGEST,
  NO_BODY,
  packBody,
  runIn,
} from './entry.ts';
import type { KeptReply } from './reply-clients.ts';
import { packSettings } from './settings.ts';

const HEADER: EntryHeader = {
  begins: true,
  ends: true,
  holds: false,
  clockMs: 1_797_000_000_123,
  settings: 1,
  base: '000102030405060708090a0b0c0d0e0f',
  replies: [],
  rows: null,
  newHeader: null,
};

const SEALED = {
  revision: 300,
  epoch: 2,
  isSealed: true,
  limits: {
    changes: true,
    maxBytes: 3,
    statementTimeoutMs: 4,
    changesMaxBytes: 5,
    changesMaxAgeMs: 6,
  },
};

/** A sample response to a client's write, in the form in which a log entry stores it. */
const REPLY: KeptReply = {
  key: { client: 'c', number: 300, received: 2, since: 1, digest: 'd' },
  results: Uint8Array.of(123, 125),
};

test('decodeEntry() reverses encodeEntry()', async () => {
  await fc.assert(
    fc.property(
      fc.record({
        begins: fc.boolean(),
        ends: fc.boolean(),
        holds: fc.boolean(),
        clockMs: fc.maxSafeNat(),
        settings: fc.oneof(fc.nat(3), fc.nat(2 ** 40)),
        base: fc.string({
          unit: fc.constantFrom('0', '1', '9', 'a', 'f'),
          minLength: 32,
          maxLength: 32,
        }),
        replies: fc.constantFrom([], [REPLY, { ...REPLY, results: null }]),
        rows: fc.constantFrom(null, { compression: 0, bytes: Buffer.of(1, 0, 5) }),
        newHeader: fc.constantFrom(null, SEALED),
      }),
      fc.constantFrom({}, { run: '00ff00ff00ff00ff' }),
      fc.uint8Array({ maxLength: 9000 }),
      (fields, run, body) => {
        const header = { ...fields, ...run };
        const decoded = decodeEntry(encodeEntry(header, packBody(body)));
        assert(decoded !== null && decoded !== 'newer');
        assert.deepEqual(
          { ...decoded, body: Buffer.from(decoded.body) },
          { ...header, body: Buffer.from(body) },
        );
      },
    ),
  );
});

test('packBody() compresses a body over 4096 bytes', () => {
  assert(encodeEntry(HEADER, packBody(new Uint8Array(4097))).length < 100);
  assert.equal(encodeEntry(HEADER, packBody(new Uint8Array(4096))).length, 30 + 4096);
});

test('encodeEntry() matches the golden bytes', () => {
  const bytes = encodeEntry(HEADER, packBody(Uint8Array.of(7, 8, 9)));
  assert.equal(
    Buffer.from(bytes).toString('hex'),
    '010300007bf28b65a201000001000102030405060708090a0b0c0d0e0f00070809',
  );
  assert.equal(
    Buffer.from(encodeEntry({ ...HEADER, newHeader: SEALED }, packBody(Uint8Array.of()))).toString(
      'hex',
    ),
    '030300007bf28b65a201000001000102030405060708090a0b0c0d0e0f0a0008ac02020303040506',
  );
});

test('an entry that begins a run matches the golden bytes of format 5', () => {
  const run = 'a1a2a3a4a5a6a7a8';
  const fixed = '050300007bf28b65a201000001000102030405060708090a0b0c0d0e0f';
  const rows = { compression: 0, bytes: Buffer.of(1, 0, 5) };
  const cases = [
    [{}, `${fixed}0b00${run}0000070809`],
    [
      { blobs: Buffer.of(0xbb, 0xcc), newHeader: SEALED, rows },
      `${fixed}1a02bbcc${run}0008ac020203030405060003010005070809`,
    ],
  ] as const;
  for (const [fields, golden] of cases) {
    const header: EntryHeader = { ...HEADER, ...fields, run };
    const body = Buffer.of(7, 8, 9);
    assert.equal(toHex(encodeEntry(header, packBody(body))), golden);
    const stored = Buffer.from(golden, 'hex');
    const { blobs = null, ...decoded } = header;
    assert.deepEqual(decodeEntry(stored), { ...decoded, body });
    assert.deepEqual([runIn(stored), blobFieldOf(stored)], [run, blobs]);
  }
});

test('an entry that continues its run keeps a format of release 0.8', () => {
  const entries = [{}, { replies: [REPLY] }, { newHeader: SEALED }, { blobs: Buffer.of(1) }].map(
    (fields) => encodeEntry({ ...HEADER, ...fields }, NO_BODY),
  );
  assert.deepEqual(
    entries.map((entry) => [entry[0], runIn(entry)]),
    [1, 2, 3, 4].map((format) => [format, undefined]),
  );
});

test('decodeEntry() never throws, and detects entries of a newer format', () => {
  const bytes = encodeEntry(HEADER, packBody(new Uint8Array(5000)));
  for (let at = 0; at < bytes.length; at++) {
    const changed = Uint8Array.from(bytes);
    changed[at] = (changed[at] ?? 0) ^ 0xff;
    decodeEntry(changed);
    decodeEntry(bytes.subarray(0, at));
  }
  const newer = (at: number): void => {
    const changed = Uint8Array.from(bytes);
    changed[at] = 9;
    assert.equal(decodeEntry(changed), 'newer', `byte ${at}`);
  };
  [0, 1, 2, 3].forEach(newer);
});

test('digestOf() depends on the previous digest', () => {
  const one = digestOf(encodeEntry({ ...HEADER, base: FIRST_DIGEST }, packBody(Uint8Array.of(1))));
  const other = digestOf(encodeEntry(HEADER, packBody(Uint8Array.of(1))));
  assert.notDeepEqual(one, other);
  assert.match(one, /^[0-9a-f]{32}$/);
});

test('foreign keys that are stored as off come with the replacement 0, for release 0.2', () => {
  const settings = packSettings({ foreignKeys: false, recursiveTriggers: true });
  const entry = encodeEntry({ ...HEADER, settings }, NO_BODY);
  assert.deepEqual([entry[0], entry[12], ...entry.subarray(29)], [2, 0x0a, 2, 0, 0]);
  assert.equal((decodeEntry(entry) as EntryHeader).settings, settings);
});
