// Tier: long

// The SQL of the Data page, on a real SQLite database.

import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { guessEntry, literalOf } from '../../console/api/entry.ts';
import { fileOf, type Format } from '../../console/api/export.ts';
import {
  countSql,
  deleteSql,
  describeSql,
  exportSql,
  pageSql,
  rowSql,
  type Shape,
  shapeOf,
  updateSql,
  type Version,
  type View,
} from '../../console/api/table.ts';

const ALL: View = { search: '', filters: {}, order: null };

class Table {
  readonly db = new DatabaseSync(':memory:', { returnArrays: true, readBigInts: true });
  readonly shape: Shape;

  constructor(schema: string) {
    this.db.exec(schema);
    this.shape = shapeOf('t', this.all(describeSql('t')));
  }

  all(sql: string): string[][] {
    return (this.db.prepare(sql).all() as unknown as unknown[][]).map((row) => row.map(String));
  }

  versions(sql = pageSql(this.shape, ALL)): Version[] {
    return this.all(sql).map(([key = '', stamp = '']) => ({ key, stamp }));
  }

  changes(sql: string): number {
    return Number(this.db.prepare(sql).run().changes);
  }
}

const ODD = `(9223372036854775807), (9223372036854775806), (0.1 + 0.2), (0.3), (9e999), (5), ('5'),
  (x'35'), (''), (x''), ('it''s'), (CAST(x'61ff' AS TEXT)), (CAST(x'61fe' AS TEXT)), ('a'), ('A'),
  ('a' || char(0) || 'b'), (printf('%.300c1', 'x')), (printf('%.300c2', 'x'))`;

test('an edit and a delete hit exactly their row, whatever its key', () => {
  for (const definition of [
    '(k, "v ""1""")',
    '(k PRIMARY KEY, "v ""1""", g AS (1)) WITHOUT ROWID',
    '(k COLLATE NOCASE, "v ""1""", PRIMARY KEY (k COLLATE BINARY)) WITHOUT ROWID',
    '(k, "v ""1""", p DEFAULT 1, PRIMARY KEY (p, k)) WITHOUT ROWID',
    '(k, "v ""1""", RowId DEFAULT 1, _rowid_ DEFAULT 1)',
    '(k PRIMARY KEY, "v ""1""", rowid, _rowid_, oid)',
    `(k, "v ""1""", ${Array.from({ length: 210 }, (_, at) => `c${at}`).join()})`,
  ]) {
    const table = new Table(`CREATE TABLE t ${definition}; INSERT INTO t (k) VALUES ${ODD}`);
    const { shape } = table;
    const keys = table.versions().map(({ key }) => key);
    assert.equal(new Set(keys).size, 18, definition);
    for (const key of keys.slice(definition.length > 100 ? -1 : 0)) {
      const row = table.versions(rowSql(shape, key)).find((one) => one.key === key);
      const update = updateSql(shape, row ?? assert.fail(key), new Map([['v "1"', '1']]));
      assert.deepEqual([table.changes(update), table.changes(update)], [1, 0], key);
    }
    const [first, ...others] = table.versions();
    assert.equal(table.changes(deleteSql(shape, others)), 17);
    assert.deepEqual(table.versions(), [first]);
  }
});

test('a delete does nothing if one row has changed, or another has taken its rowid', () => {
  const table = new Table('CREATE TABLE t (a); INSERT INTO t VALUES (1), (2)');
  for (const sql of [
    "UPDATE t SET a = '2' WHERE a = 2",
    'DELETE FROM t WHERE rowid = 2; INSERT INTO t VALUES (3)',
  ]) {
    const rows = table.versions();
    table.db.exec(sql);
    assert.equal(table.changes(deleteSql(table.shape, rows)), 0);
  }
});

test('a view has no key, and a dropped column is an error', () => {
  assert.deepEqual(new Table('CREATE VIEW t AS SELECT 1').shape.key, []);
  const table = new Table('CREATE TABLE t (a, b)');
  table.db.exec('ALTER TABLE t DROP b');
  assert.throws(() => table.versions(), /no such column/);
});

test('a filter is data, and compares by the type of its column', () => {
  const table = new Table(`CREATE TABLE t (n INTEGER, s TEXT, x); INSERT INTO t VALUES
    (9007199254740993, '007', 5), (9007199254740992, 'É*[a]%', '5'), (3, NULL, x'00ff')`);
  const cases: readonly (readonly [number, string, number])[] = [
    [0, '=9007199254740993', 1],
    [0, '< 10', 1],
    [0, '= 1 OR 1', 0],
    [1, '=007', 1],
    [1, '!=007', 2],
    [1, 'NULL', 1],
    [1, '!NULL', 2],
    [1, 'é*[A]%', 1],
    [1, '*', 1],
    [1, "'", 0],
    [2, '=5', 2],
    [2, "=x'00ff'", 1],
    [2, '0ff', 1],
  ];
  for (const [at, filter, count] of cases) {
    const sql = countSql(table.shape, { ...ALL, filters: { [at]: filter } });
    assert.deepEqual(table.all(sql), [[`${count}`]], filter);
  }
  const found = exportSql(table.shape, {
    ...ALL,
    search: '5',
    order: { at: 0, isDescending: false },
  });
  assert.deepEqual(
    table.all(found).map((row) => row[1]),
    ['É*[a]%', '007'],
  );
});

test('literalOf() keeps the chosen type, and refuses what does not fit it', () => {
  assert.equal(literalOf('a', { type: 'float', text: ' 2 ' }), '2.0');
  assert.equal(literalOf('a', { type: 'text', text: "NULL'" }), "'NULL'''");
  assert.equal(literalOf('a', { type: 'blob', text: "x'00 ff'" }), "x'00ff'");
  const guessed = ['7', '-0.5', '007', '2024-01-02'].map(
    (text) => guessEntry(text, 'numeric').type,
  );
  assert.deepEqual(guessed, ['integer', 'float', 'text', 'text']);
  for (const type of ['integer', 'float', 'blob'] as const)
    assert.throws(() => literalOf('a', { type, text: '1; --' }), /The value of a is not/);
});

test('fileOf() writes exact values, and changes formulas only for spreadsheets', async () => {
  const cols = ['=a', 'b', 'b', 'c'].map((name) => ({ name }));
  const row = [
    { type: 'text', value: '@x' },
    { type: 'integer', value: '-9007199254740993' },
    { type: 'null' },
    { type: 'float', value: -2 },
  ] as const;
  const parts = [[], [row]].map((rows) => ({ cols, rows }));
  const text = async (format: Format): Promise<string> => (await fileOf(parts, format)).blob.text();
  assert.equal(await text('csv'), `"'=a",b,b,c\r\n"'@x",-9007199254740993,,-2.0\r\n`);
  assert.equal(await text('exact-csv'), '=a,b,b,c\r\n@x,-9007199254740993,,-2.0\r\n');
  assert.equal(
    await text('json'),
    '[\n{"=a":"@x","b_2":-9007199254740993,"b_3":null,"c":-2.0}\n]\n',
  );
});
