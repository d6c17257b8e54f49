// Tier: long

// What ALTER COLUMN does to the rows and indexes of its table.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { Client } from './client.suite.ts';

const errorOf = (client: Client, sql: string): string =>
  (client.run([sql])[0] as { error?: string }).error ?? '';

function clientWith(sql: string): Client {
  const client = new Client();
  assert.equal(errorOf(client, sql), '');
  return client;
}

test('ALTER COLUMN converts the values, so that later writes keep the index', () => {
  const client = clientWith(`CREATE TABLE item (id INTEGER PRIMARY KEY, qty TEXT, note TEXT);
    CREATE INDEX by_qty ON item (qty); INSERT INTO item VALUES (1, '5', 'a'), (2, 'many', 'b');
    ALTER TABLE item ALTER COLUMN qty TO qty integer`);
  assert.deepEqual(client.rows('SELECT qty FROM item NOT INDEXED'), [[5], ['many']]);
  assert.equal(errorOf(client, "UPDATE item SET note = 'z'"), '');
  assert.deepEqual(client.rows('SELECT id FROM item WHERE qty = 5'), [[1]]);
  assert.equal(errorOf(client, 'DELETE FROM item WHERE id = 1'), '');
});

test('ALTER COLUMN runs no trigger, foreign key action or CHECK, and counts no change', () => {
  const client = clientWith(`PRAGMA foreign_keys = ON;
    CREATE TABLE p (k TEXT UNIQUE, n CHECK (typeof(k) = 'text')); CREATE TABLE log (a);
    CREATE TABLE c (k TEXT REFERENCES p (k) ON UPDATE SET NULL);
    CREATE TRIGGER noted AFTER UPDATE ON p BEGIN INSERT INTO log VALUES (1); END;
    INSERT INTO p VALUES ('05', 1); INSERT INTO c VALUES ('05')`);
  const alter = 'ALTER TABLE p ALTER COLUMN k TO k INTEGER UNIQUE';
  const counters = 'SELECT changes(), total_changes(), last_insert_rowid()';
  const [, counted] = client.run([alter, counters], { rows: true });
  assert.deepEqual((counted as { values: unknown }).values, [[0, 2, 1]]);
  assert.deepEqual(client.rows('SELECT p.k, c.k, (SELECT count(*) FROM log) FROM p, c'), [
    [5, '05', 0],
  ]);
  assert.match(errorOf(client, 'UPDATE p SET k = 6'), /^CHECK/);
  assert.match(errorOf(client, 'DELETE FROM p'), /^FOREIGN KEY/);
  assert.equal(errorOf(client, 'ALTER TABLE p ALTER COLUMN n TO n; UPDATE p SET n = 2'), '');
  assert.deepEqual(client.rows('SELECT count(*) FROM log'), [[1]]);
});

test('ALTER COLUMN changes nothing if the rows cannot follow', () => {
  const toInteger = 'a INTEGER';
  for (const [schema, definition, error] of [
    ["t (a TEXT UNIQUE); INSERT INTO t VALUES ('5'), ('05')", `${toInteger} UNIQUE`, /^UNIQUE/],
    [
      "t (a TEXT UNIQUE ON CONFLICT REPLACE); INSERT INTO t VALUES ('5'), ('05')",
      `${toInteger} UNIQUE ON CONFLICT REPLACE`,
      /^UNIQUE/,
    ],
    ["t (a TEXT) STRICT; INSERT INTO t VALUES ('x')", toInteger, /cannot store TEXT value/],
    [
      "t (a TEXT PRIMARY KEY) WITHOUT ROWID; INSERT INTO t VALUES ('5')",
      `${toInteger} PRIMARY KEY`,
      /primary key of a table WITHOUT ROWID/,
    ],
    ['t (a); CREATE INDEX i ON t (a); INSERT INTO t VALUES (NULL)', 'a NOT NULL', /t\.a has NULLs/],
    [
      `p (k TEXT PRIMARY KEY); CREATE TABLE t (a TEXT REFERENCES p);
        INSERT INTO p VALUES ('05'); INSERT INTO t VALUES ('05')`,
      `${toInteger} REFERENCES p`,
      /would violate a foreign key/,
    ],
  ] as const) {
    const client = clientWith(`PRAGMA foreign_keys = ON; CREATE TABLE ${schema}`);
    const state = () => client.rows('SELECT quote(a) FROM t UNION SELECT sql FROM sqlite_schema');
    const before = state();
    assert.match(errorOf(client, `ALTER TABLE t ALTER COLUMN a TO ${definition}`), error);
    assert.deepEqual(state(), before);
  }
  const client = clientWith("CREATE TABLE t (a TEXT); INSERT INTO t VALUES ('5')");
  const sql = `CREATE TEMP TRIGGER gone AFTER UPDATE ON t BEGIN DELETE FROM t; END;
    ALTER TABLE t ALTER COLUMN a TO ${toInteger}`;
  assert.match(errorOf(client, sql), /temporary trigger/);
});

test('ALTER COLUMN converts a parent key whose UNIQUE index has been dropped', () => {
  const client = clientWith(`CREATE TABLE p (k TEXT); CREATE TABLE c (k REFERENCES p (k));
    INSERT INTO p VALUES ('5'); INSERT INTO c VALUES (5); PRAGMA foreign_keys = ON;
    ALTER TABLE p ALTER COLUMN k TO k INTEGER; CREATE UNIQUE INDEX by_k ON p (k)`);
  assert.deepEqual(client.rows('PRAGMA foreign_key_check'), []);
});

test('CREATE INDEX refuses a NOT NULL column in which ALTER COLUMN has left NULLs', () => {
  const client = clientWith(`CREATE TABLE t (a, b); INSERT INTO t VALUES (NULL, 1), (NULL, 2);
    ALTER TABLE t ALTER COLUMN a TO a NOT NULL; CREATE INDEX by_b ON t (b)`);
  const create = 'CREATE UNIQUE INDEX by_a ON t (b, "A")';
  assert.match(errorOf(client, create), /t\.a has NULLs/);
  assert.equal(errorOf(client, `UPDATE t SET a = b; ${create}`), '');
});

test('after ALTER COLUMN, a table equals one that was rebuilt, and stays equal', async () => {
  const client = new Client();
  const type = fc.constantFrom('', 'TEXT', 'INTEGER', 'REAL', 'DECIMAL(9, 2)', 'BLOB', 'ANY');
  const collation = fc.constantFrom('', 'COLLATE NOCASE', 'COLLATE RTRIM');
  const expression = fc.constantFrom('a', "a = 'x'", 'typeof(a)', "a || ''", '7', '7.0');
  const value = fc.constantFrom(
    ...`NULL 5 5.0 1.5 '5' '05' '5.0' '1e3' 'x' 'X' '5x' '' x'35'
      9007199254740993 '9007199254740993' 1e19 -9223372036854775808`.split(/\s+/),
  );
  const column = fc.record({ type, collation, gType: type, expression });
  const table = fc.record({
    before: column,
    after: column,
    kept: fc.constantFrom('STORED', 'VIRTUAL'),
    key: fc.constantFrom('INTEGER PRIMARY KEY)', 'INT PRIMARY KEY) WITHOUT ROWID', 'UNIQUE)'),
    values: fc.array(value, { minLength: 3, maxLength: 12 }),
  });
  const indexes = ['(a)', '(g, a DESC)', '(typeof(a))', "(note) WHERE a = 'x' OR a < 6", '(h)'];
  const property = fc.property(table, ({ before, after, kept, key, values }) => {
    const a = (one: typeof before) => `a ${one.type} ${one.collation}`;
    const g = (one: typeof before) => `g ${one.gType} AS (${one.expression}) ${kept}`;
    const columns = (one: typeof before) =>
      `(${a(one)}, ${g(one)}, h AS (quote(g)) STORED, note, id ${key}`;
    const setUp = `DROP TABLE IF EXISTS t; DROP TABLE IF EXISTS rebuilt;
      CREATE TABLE t ${columns(before)}; CREATE TABLE rebuilt ${columns(after)};
      ${indexes.map((index, at) => `CREATE INDEX i${at} ON t ${index};`).join('')}
      INSERT INTO t (id, a) VALUES ${values.map((one, at) => `(${at}, ${one})`).join()};
      INSERT INTO rebuilt (id, a) SELECT id, a FROM t;
      ALTER TABLE t ALTER COLUMN a TO ${a(after)}; ALTER TABLE t ALTER COLUMN g TO ${g(after)}`;
    const rowsOf = (name: string) =>
      client.rows(`SELECT quote(a), quote(g), h FROM ${name} NOT INDEXED ORDER BY id`);
    for (const sql of [setUp, "UPDATE t SET note = 'z'"]) {
      assert.equal(errorOf(client, sql), '');
      assert.deepEqual(rowsOf('t'), rowsOf('rebuilt'));
      assert.deepEqual(client.rows('PRAGMA integrity_check(t)'), [['ok']]);
    }
  });
  await fc.assert(property, { numRuns: 300 });
});
