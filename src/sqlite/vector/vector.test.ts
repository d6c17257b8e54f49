import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';

import * as fc from 'fast-check';

import type { Value } from '../../base/pure/value.ts';
import { Client, type Options } from '../execute/client.suite.ts';
import { readVector } from './format.ts';
import { assembleKernel } from './kernel.ts';

const shared = new Client();

/** Returns the first column of the result, or the error. */
function ask(sql: string, values: Value[] = [], client = shared, options: Options = {}): unknown {
  const [result] = client.run([[sql, ...values]], { rows: true, ...options });
  const { error, values: rows = [] } = result as { error?: string; values?: unknown[][] };
  return error ?? rows.map(([value]) => value);
}

function blob(...numbers: number[]): Uint8Array {
  return new Uint8Array(Float32Array.from(numbers).buffer);
}

function waves(count: number, phase: number): string {
  return JSON.stringify(
    Array.from({ length: count }, (_, i) => (((i + phase) * 7919) % 201) / 100 - 1),
  );
}

test('the kernel and its results have fixed bits, because indexes may store them', () => {
  assert.equal(
    createHash('sha256').update(assembleKernel()).digest('hex').slice(0, 16),
    'a4e8940a070db432',
  );
  const results = ['32', '64', '8'].flatMap((type) =>
    ['cos', 'l2'].flatMap((metric) =>
      ask(`SELECT vector_distance_${metric}(vector${type}(?), vector${type}(?))`, [
        waves(387, 0),
        waves(387, 5),
      ]),
    ),
  );
  assert.deepEqual(
    results,
    [
      0.061476096510887146, 3.999201774597168, 0.06147594004869461, 3.999199867248535,
      0.06163425371050835, 4.0042724609375,
    ],
  );
});

test("sqlite-vec's distances follow their definitions at every length", () => {
  for (let count = 1; count < 20; count++) {
    const [a = [], b = []] = [3, 11].map((k) =>
      Array.from({ length: count }, (_, i) => ((i * k * 37 + k) % 256) - 128),
    );
    const sum = (term: (x: number, y: number) => number): number =>
      a.reduce((total, x, i) => total + term(x, b[i] ?? 0), 0);
    const expected = {
      l1: sum((x, y) => Math.abs(x - y)),
      l2: Math.sqrt(sum((x, y) => (x - y) ** 2)),
      cosine: 1 - sum((x, y) => x * y) / Math.sqrt(sum((x) => x * x) * sum((_, y) => y * y)),
    };
    for (const [metric, distance] of Object.entries(expected))
      for (const type of ['vec_f32', 'vec_int8', '']) {
        const sql = `SELECT vec_distance_${metric}(${type}(?), ${type}(?))`;
        const found = Number(ask(sql, [JSON.stringify(a), JSON.stringify(b)]));
        assert(
          Math.abs(found - distance) < 1e-6 * (1 + distance),
          `${sql}: ${found} != ${distance}`,
        );
      }
    const bits = sum((x, y) => ((x ^ y) & 255).toString(2).replaceAll('0', '').length);
    const blobs = [a, b].map((numbers) => Uint8Array.from(numbers));
    assert.deepEqual(ask('SELECT vec_distance_hamming(vec_bit(?), vec_bit(?))', blobs), [bits]);
  }
});

test('a text argument is parsed again when it changes from row to row', () => {
  const sql = "SELECT vector_distance_l2(format('[%d]', value), ?) FROM generate_series(1, 3)";
  assert.deepEqual(ask(sql, ['[1]']), [0, 1, 2]);
  assert.deepEqual(ask(sql, ['[3]']), [2, 1, 0]);
});

test('an invalid vector is an error that says why', () => {
  const refused: [Value, RegExp][] = [
    ['[1,2,3]', /same length: 3 != 2/],
    ['1,2', /must start with '\['/],
    ['[1,2] x', /must end with '\]'/],
    ['[1,,2]', /invalid float at position 1: ''/],
    ['[1,NaN]', /invalid float at position 1: 'NaN'/],
    ['[1,1e39]', /position 1 is Infinity as float32/],
    [blob(1, NaN), /position 1 is NaN/],
    [blob(-Infinity, 1), /position 0 is -Infinity/],
    [new Uint8Array(10), /divisible by 4/],
    [new Uint8Array(17).fill(2, -1), /same type: float64 != float32/],
    [Uint8Array.of(0, 0, 0, 0, 5), /unexpected binary type: 5/],
    [Uint8Array.of(0, 0, 4), /malformed float8/],
    [new Uint8Array(4 * 65_537), /may have 65536 dimensions/],
    [`[${'0,'.repeat(65_536)}0]`, /may have 65536 dimensions/],
    [null, /got NULL, expected TEXT or BLOB/],
    [7n, /got INTEGER/],
  ];
  for (const [value, message] of refused)
    for (const metric of ['cos', 'l2'])
      assert.match(String(ask(`SELECT vector_distance_${metric}(?, '[1,2]')`, [value])), message);
  assert.match(String(ask("SELECT vec_distance_hamming('[1]', '[1]')")), /vec_bit/);
  assert.match(String(ask("SELECT vec_int8('[128]')")), /from -128 to 127/);
  assert.deepEqual(ask("SELECT vector_distance_cos('[0,0]', '[1,2]')"), [null]);
  assert.deepEqual(ask("SELECT vector_distance_cos('[1e15]', '[1e15]') < 1e-6"), [1]);
});

test('the kernel accepts exactly the BLOBs that JavaScript accepts', async () => {
  const bytes = fc.array(fc.constantFrom(0, 1, 2, 3, 4, 7, 8, 9, 16, 24, 63), {
    maxLength: 20,
    size: 'max',
  });
  const property = fc.property(bytes, (numbers) => {
    const value = Uint8Array.from(numbers);
    let expected: unknown = [1];
    try {
      readVector(value);
    } catch (error) {
      expected = (error as Error).message;
    }
    assert.deepEqual(
      ask('SELECT 1 WHERE typeof(vector_distance_cos(?1, ?1)) NOT NULL', [value]),
      expected,
    );
  });
  await fc.assert(property, { seed: 35, numRuns: 3000 });
});

function indexed(schema: string): Client {
  const client = new Client();
  const rows = `INSERT INTO t (id, e) SELECT 2 * value, iif(value % 50, vector(format('[%f,%f,%f]',
    sin(value), cos(3 * value), sin(7 * value) * value / 99)), NULL) FROM generate_series(1, 300)`;
  assert.doesNotMatch(JSON.stringify(client.run([schema, rows])), /error/);
  return client;
}

test('vector_top_k() returns what ORDER BY does, for every kind of table and index', () => {
  const cases = [
    ['(id INTEGER PRIMARY KEY, e F32_BLOB(3))', '(libsql_vector_idx(e))', 'cos', '1'],
    [
      '(id PRIMARY KEY, e FLOAT32(3)) WITHOUT ROWID',
      `(libsql_vector_idx("e", 'metric=l2'))`,
      'l2',
      '1',
    ],
    [
      '(id INTEGER PRIMARY KEY, rowid, e F32_BLOB(3))',
      "(libsql_vector_idx(e, 'max_neighbors=9', 'metric=cos') ASC) WHERE id > 99 OR id = 2 -- x",
      'cos',
      'id > 99 OR id = 2',
    ],
    [
      '(id PRIMARY KEY, e F32_BLOB(3)) WITHOUT ROWID',
      "(libsql_vector_idx(e, 'prefilter=1bit', 'oversample=50')) WHERE id > 99",
      'cos',
      'id > 99',
    ],
  ];
  for (const [table, index, metric, where] of cases) {
    const client = indexed(`CREATE TABLE t ${table}; CREATE INDEX i ON t ${index}`);
    client.run([
      'DELETE FROM t WHERE id % 14 = 0',
      "UPDATE t SET e = vector('[1,2,3]') WHERE id = 100",
    ]);
    const expected = ask(
      `SELECT id FROM t WHERE e NOT NULL AND (${where})
      ORDER BY vector_distance_${metric}(e, '[1,2,2]') LIMIT 7`,
      [],
      client,
    );
    assert.equal((expected as unknown[]).length, 7);
    assert.deepEqual(ask("SELECT id FROM vector_top_k('I', '[1,2,2]', 7)", [], client), expected);
    const joined = "SELECT t.id FROM t JOIN vector_top_k('main.i', ?, 7.0) v ON v.rowid = t.id";
    assert.deepEqual(ask(joined, [blob(1, 2, 2)], client), expected);
    assert.deepEqual(ask('PRAGMA integrity_check', [], client), ['ok']);
  }
});

test('vector_top_k() returns only rows of its index, and equal distances by key', () => {
  const client = new Client();
  client.run([
    'CREATE TABLE t (k COLLATE NOCASE, e FLOAT32(1), PRIMARY KEY(k COLLATE BINARY)) WITHOUT ROWID',
    'CREATE INDEX exact ON t (libsql_vector_idx(e))',
    "CREATE INDEX quick ON t (libsql_vector_idx(e, 'prefilter=1bit'))",
    "INSERT INTO t VALUES ('c', '[1]'), ('a', '[2]'), ('A', NULL), ('b', '[4]'), ('0', '[0]')",
  ]);
  const search = "SELECT id FROM vector_top_k(?, '[1]', 9)";
  for (const index of ['exact', 'quick'])
    assert.deepEqual(ask(search, [index], client), ['a', 'b', 'c', '0']);
});

test('a vector index refuses what does not fit, also after a rename', () => {
  const client = indexed(
    'CREATE TABLE t (id, e F32_BLOB(3), plain BLOB); CREATE INDEX i ON t (libsql_vector_idx(e))',
  );
  client.run(['ALTER TABLE t RENAME e TO v', 'ALTER TABLE t RENAME TO u']);
  const refused: [string, RegExp][] = [
    ["INSERT INTO u (v) VALUES (vector('[1,2]'))", /dimensions are different: 2 != 3/],
    ["UPDATE u SET v = vector64('[1,2,3]')", /type differs from column type: float64 != float32/],
    [
      'CREATE INDEX j ON u (libsql_vector_idx(plain))',
      /column type 'BLOB'; declare it as F32_BLOB/,
    ],
    ["CREATE INDEX j ON u (libsql_vector_idx(v, 'metric=dot'))", /invalid parameter 'metric=dot'/],
    ['CREATE INDEX j ON u (id, libsql_vector_idx(v))', /write CREATE INDEX name ON table/],
    ["SELECT * FROM vector_top_k('j', '[1,2,3]', 1)", /index not found/],
    ["SELECT * FROM vector_top_k('i', '[1,2]', 1)", /dimensions are different/],
    ["SELECT * FROM vector_top_k('i', '[1,2,3]', -1)", /integer from 0 to 100000/],
    ["SELECT * FROM vector_top_k('i', '[1,2,3]')", /needs the argument "k"/],
  ];
  for (const [sql, message] of refused) assert.match(String(ask(sql, [], client)), message);
  assert.deepEqual(
    ask("SELECT count(*) FROM vector_top_k('i', '[1,2,3]', 999)", [], client),
    [294],
  );
});

test('vector_top_k() needs the right to read the table, and keeps to the time limit', () => {
  const client = indexed(
    'CREATE TABLE t (id, e F32_BLOB(3)); CREATE INDEX i ON t (libsql_vector_idx(e))',
  );
  const search = (index: string, options: Options): unknown =>
    ask("SELECT count(*) FROM vector_top_k(?, '[1,2,3]', 5)", [index], client, options);
  assert.deepEqual(search('i', { rights: { reads: ['t'], writes: [] } }), [5]);
  for (const index of ['i', 'missing'])
    assert.match(
      String(search(index, { rights: { reads: ['other'], writes: ['t'] } })),
      /no right/,
    );
  client.tickMs = 10;
  assert.match(String(search('i', { statementMs: 1 })), /timeout/);
});
