import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ByteWriter, fromHex, toHex } from '../../base/pure/bytes.ts';
import { shardOf } from './cluster/store.ts';
import { digestsOf, RowCodec } from './rows/codec.ts';
import {
  decodeLineage,
  encodeLineage,
  inserted,
  lineageIn,
  stampAfter,
  withLineage,
  writerOf,
} from './rows/lineage.ts';
import { readRows, writeRow } from './rows/row.ts';
import { deletionOf, repetitionOf } from './rows/tombstone.ts';
import { hashOf, nextTime } from './rows/version.ts';
import { decodeRevision, encodeRevision } from './schema/revision.ts';

const codec = new RowCodec(
  [1, 2, 3, 4, 7].map((id) => {
    const keyPlace = id <= 2 ? 3 - id : 0;
    return { id, name: `c${id}`, keyPlace, collation: 'NOCASE', affinity: 'none', absent: '00' };
  }),
);
const CELLS = [5n, '4B', null, 1.5, Uint8Array.of(255)];
const DATA = '01010a0204014b0403000000000000f83f070501ff';

test('rows, keys and hashes match their expected encodings', () => {
  assert.equal(toHex(codec.encode(CELLS)), DATA);
  assert.equal(toHex(codec.keyOf(CELLS) as Uint8Array), '04016b010a');
  assert.equal(hashOf(fromHex(DATA)), 116843299451835);
  assert.deepEqual(
    [1n, 2n, 3n, 4n].map((key) => shardOf({ object: 1, key }, 16)),
    [3, 2, 14, 9],
  );
  const row = { object: 1, revision: 2, key: 3n, time: 4n, hash: 5, data: null };
  const bytes = writeRow(new ByteWriter(), row).view();
  assert.equal(toHex(bytes), '010201060400000000000000050000000000000000');
  assert.deepEqual(readRows(bytes), [row]);
  assert.throws(() => readRows(bytes.subarray(0, -1)), { code: 'corrupt' });
});

test('lineages, digests and deletions match their expected encodings', () => {
  const born = inserted({ time: 1n, writer: writerOf('a') }, null);
  const stamp = stampAfter({ time: 3n, writer: 5 }, [stampAfter({ time: 2n, writer: 4 }, [])]);
  const lineage = { ...born, updates: new Map([[7, stamp]]) };
  const data = withLineage(fromHex(DATA), encodeLineage(lineage));
  assert.equal(
    toHex(data),
    `0005220089e6a9880501000000000000000701050300000000000000040200000000000000${DATA}`,
  );
  assert.deepEqual(decodeLineage(lineageIn(data) ?? assert.fail()), lineage);
  assert.throws(() => decodeLineage(encodeLineage(lineage).subarray(0, -1)), { code: 'corrupt' });
  assert.deepEqual(codec.decode(Uint8Array.from(data)), CELLS);
  assert.equal(toHex(digestsOf(data)), '012229304f0275f509ff048797c275072b7a0074');
  const deletion = { time: 5n << 10n, hash: deletionOf(9) };
  assert.deepEqual([deletion.hash, repetitionOf(deletion)], [2 ** 48 + 9, 2 ** 52 + 5]);
});

test('the parents of a row and the reuse of its key match their expected encodings', () => {
  const parents = new Map([[2, { time: 3n, writer: 4, key: 5n, hash: 6 }]]);
  const born = inserted({ time: 1n, writer: 9 }, null);
  const lineage = { ...born, parents, reuse: { time: 7n, writer: 8 } };
  assert.equal(
    toHex(encodeLineage(lineage)),
    '00090100000000000000' +
      '8280400104030000000000000086808080100500000000000000' +
      '80804000080700000000000000',
  );
  assert.deepEqual(decodeLineage(encodeLineage(lineage)), lineage);
});

test('decode() skips unknown columns and rejects a truncated row', () => {
  assert.deepEqual(codec.decode(fromHex(`090102${DATA}`)), CELLS);
  assert.throws(() => codec.decode(fromHex(DATA.slice(0, -2))), { code: 'corrupt' });
});

test('nextTime() follows the wall clock, never goes back, and keeps the low 10 bits zero', () => {
  assert.equal(nextTime(0n, 2), 2n << 20n);
  assert.equal(nextTime((2n << 20n) + 3n, 1), (2n << 20n) + 1024n);
});

test('decodeRevision() rejects a newer format, and SQL that is not a schema definition', () => {
  const text =
    '{"format":1,"kind":"view","name":"v","table":"v","sql":"CREATE VIEW v AS SELECT 1",' +
    '"number":2,"object":1,"columns":[]}';
  assert.equal(encodeRevision(decodeRevision(text)), text);
  assert.throws(() => decodeRevision(text.replace('1', '2')), { code: 'wrong-version' });
  assert.throws(() => decodeRevision(text.replace('CREATE VIEW', 'ATTACH')), { code: 'corrupt' });
});
