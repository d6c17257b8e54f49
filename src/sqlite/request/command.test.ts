import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { cpuMsOf } from '../../base/pure/cpu-time.suite.ts';
import type { Value } from '../../base/pure/value.ts';
import type { Condition, Statement, Work } from './command.ts';
import { decodeWork } from './decode.ts';
import { encodeWork } from './encode.ts';
import type { TableRights } from './table-rights.ts';

const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;

/** Like `fc.record`, but never creates null-prototype objects, which would fail `deepEqual`. */
function plain<T>(model: { [Key in keyof T]: fc.Arbitrary<T[Key]> }): fc.Arbitrary<T> {
  return fc.record<T>(model, { noNullPrototype: true });
}

const values: fc.Arbitrary<Value> = fc.oneof(
  fc.constant(null),
  fc.bigInt({ min: INT64_MIN, max: INT64_MAX }),
  fc.bigInt({ min: -300n, max: 300n }),
  fc.double(),
  fc.string({ unit: 'binary', maxLength: 200 }),
  fc.uint8Array({ maxLength: 200 }),
);

const statements: fc.Arbitrary<Statement> = plain({
  sql: fc.oneof(
    fc.constantFrom('SELECT 1', 'INSERT INTO t VALUES (?)'),
    fc.string({ unit: 'binary' }),
  ),
  positional: fc.array(values),
  named: fc.array(fc.tuple(fc.string(), values), { maxLength: 3 }),
});

const { condition: conditions } = fc.letrec<{ condition: Condition }>((tie) => ({
  condition: fc.oneof(
    { maxDepth: 5 },
    plain<Condition>({ kind: fc.constantFrom('ok', 'error'), step: fc.nat() }),
    fc.constant<Condition>({ kind: 'autocommit' }),
    plain<Condition>({ kind: fc.constant('not'), condition: tie('condition') }),
    plain<Condition>({
      kind: fc.constantFrom('and', 'or'),
      conditions: fc.array(tie('condition'), { maxLength: 3 }),
    }),
  ),
}));

const conditional: fc.Arbitrary<Statement> = fc
  .tuple(statements, conditions)
  .map(([statement, condition]) => ({ ...statement, condition }));

const names = fc.array(fc.string(), { maxLength: 3 });
const rights: fc.Arbitrary<TableRights> = plain({ reads: fc.option(names), writes: names });

const works: fc.Arbitrary<Work> = fc
  .tuple(
    plain({
      statements: fc.array(fc.oneof(statements, conditional), { maxLength: 20 }),
      transaction: fc.boolean(),
      rows: fc.boolean(),
      format: fc.nat(),
    }),
    fc.boolean(),
    fc.option(rights),
  )
  .map(([work, describes, rights]) => ({
    ...work,
    ...(describes ? { describes } : undefined),
    ...(rights === null ? undefined : { rights }),
  }));

function work(list: readonly Statement[]): Work {
  return { statements: list, transaction: false, rows: false, format: 1 };
}

test('decodeWork() reverses encodeWork()', async () => {
  await fc.assert(
    fc.property(works, (given) => {
      assert.deepEqual(decodeWork(encodeWork(given)), given);
    }),
  );
});

test('decodeWork() never throws on truncated, corrupted or random bytes', async () => {
  await fc.assert(
    fc.property(works, fc.nat(), fc.integer({ min: 0, max: 255 }), (given, at, byte) => {
      const bytes = encodeWork(given);
      assert.equal(decodeWork(bytes.subarray(0, at % bytes.length)), null);
      const changed = bytes.slice();
      changed[at % bytes.length] = byte;
      decodeWork(changed);
      assert.equal(decodeWork(new Uint8Array([...bytes, 0])), null);
    }),
  );
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => {
      decodeWork(bytes);
      decodeWork(new Uint8Array([1, 5, 1, 0, 0, 0, 0, ...bytes]));
    }),
  );
});

test('decodeWork() skips unknown header fields, and rejects a newer format version', () => {
  const bytes = encodeWork(work([]));
  const longer = new Uint8Array([
    1,
    9,
    ...bytes.subarray(2, 7),
    42,
    1,
    5,
    42,
    ...bytes.subarray(7),
  ]);
  // The writer and the uses of blobs precede the unknown byte.
  const known = { ...work([]), writer: 42, blobs: Uint8Array.of(5) };
  assert.deepEqual(decodeWork(longer), known);
  assert.deepEqual(decodeWork(encodeWork(known)), known);
  assert.deepEqual(
    [...encodeWork({ ...work([]), writer: 42 })],
    [1, 6, ...longer.subarray(2, 8), ...bytes.subarray(7)],
  );
  assert.equal(decodeWork(new Uint8Array([4, ...bytes.subarray(1)])), null);
  assert.equal(decodeWork(new Uint8Array(0)), null);
});

test('decodeWork() rejects a count that exceeds the input size', () => {
  const header = [1, 5, 1, 0, 0, 0, 0];
  const huge = [0xff, 0xff, 0xff, 0xff, 0x7f];
  assert.equal(decodeWork(new Uint8Array([...header, ...huge])), null);
  assert.equal(decodeWork(new Uint8Array([...header, 0, ...huge])), null);
});

test('encoding preserves a byte order mark', () => {
  const text = `\uFEFF${'é'.repeat(60)}`;
  const list = [{ sql: '\uFEFFSELECT ?', positional: [text, '\uFEFF'], named: [] }];
  assert.deepEqual(decodeWork(encodeWork(work(list)))?.statements, list);
});

test('encodeWork() stores each SQL text once', () => {
  const sql = 'INSERT INTO t(a, b) VALUES (?, ?)';
  const one: Statement = { sql, positional: [1n, 2n], named: [] };
  const two: Statement = { ...one, sql: 'DELETE FROM t' };
  const mixed = encodeWork(work([one, two, one, two])).length;
  const base = encodeWork(work([one, two])).length;
  // A repeated statement adds 6 bytes: 1 for the reference to its SQL text, 1 for the parameter
  // count, and 2 for each of its two values.
  assert.equal(mixed - base, 2 * 6);
});

/** A request that contains every value type. */
const GOLDEN: Work = {
  statements: [
    {
      sql: 'INSERT INTO t VALUES (?, ?, ?, ?, ?, ?)',
      positional: [null, -3n, 2n ** 62n, 1.5, 'é', new Uint8Array([0, 255])],
      named: [],
    },
    { sql: 'SELECT :a', positional: [], named: [['a', 1n]] },
  ],
  transaction: true,
  rows: true,
  format: 257,
};

/** A request that uses the fields `condition` and `describes`, which need format version 2. */
const GOLDEN_CONDITIONS: Work = {
  ...GOLDEN,
  statements: [
    { sql: 'BEGIN', positional: [], named: [] },
    {
      sql: 'COMMIT',
      positional: [],
      named: [],
      condition: {
        kind: 'and',
        conditions: [
          { kind: 'or', conditions: [] },
          { kind: 'not', condition: { kind: 'autocommit' } },
          { kind: 'ok', step: 0 },
          { kind: 'error', step: 300 },
        ],
      },
    },
  ],
  describes: true,
  format: 2,
};

const GOLDEN_RIGHTS: Work = { ...GOLDEN, rights: { reads: ['é', 'city'], writes: ['city'] } };

test('the wire format of a request matches the golden files', () => {
  for (const [name, work] of [
    ['work', GOLDEN],
    ['conditions', GOLDEN_CONDITIONS],
    ['rights', GOLDEN_RIGHTS],
  ] as const) {
    const url = new URL(`testdata/${name}.hex`, import.meta.url);
    assert.equal(Buffer.from(encodeWork(work)).toString('hex'), readFileSync(url, 'utf8').trim());
  }
});

test('encodeWork() uses a newer version only if the request needs it', () => {
  const [begin, commit] = GOLDEN_CONDITIONS.statements;
  assert.ok(begin !== undefined && commit !== undefined);
  assert.equal(encodeWork(work([begin]))[0], 1);
  assert.equal(encodeWork(work([begin, commit]))[0], 2);
  assert.equal(encodeWork({ ...work([begin]), describes: true })[0], 2);
  assert.equal(encodeWork({ ...work([begin]), format: 2 })[0], 2);
  assert.equal(encodeWork({ ...work([begin]), rights: { reads: null, writes: [] } })[0], 3);
});

test('encodeWork() takes linear time for long texts with a common prefix', () => {
  const begin = 'a'.repeat(16_384);
  const sql = Array.from({ length: 1000 }, (_, at) => `${begin}${1000 + at}`);
  const statements = sql.map((text) => ({ sql: text, positional: [], named: [] }));
  const work = { statements, transaction: false, rows: false, format: 1 };
  const cpuMs = cpuMsOf(() => encodeWork(work));
  // Encoding took 6 s when it was quadratic.
  assert(cpuMs < 2000, `${cpuMs} ms`);
  assert.deepEqual(decodeWork(encodeWork(work)), work);
});
