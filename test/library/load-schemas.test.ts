// Tier: long

// Sound files whose schema needs something that quorlite lacks or does differently.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { Readable } from 'node:stream';
import { after, test } from 'node:test';

import type { DatabaseSource } from '../../src/sdk/api/databases.ts';
import { LibraryCluster } from './nodes.ts';

const cluster = await LibraryCluster.start(1);
after(() => cluster[Symbol.asyncDispose]());
const node = cluster.node(0);
const folder = await cluster.folder();
let count = 0;

/** Writes a file, and then replaces a text in its schema, to say what this SQLite cannot. */
function fileOf(sql: string, [text, replacement] = ['', '']): string {
  const path = join(folder, `${count++}.db`);
  using file = new DatabaseSync(path, { defensive: false });
  for (const name of ['title_sort', 'new_id', 'is_isbn', 'libsql_vector_idx'])
    file.function(name, { deterministic: true, varargs: true }, () => 1);
  file.exec(`PRAGMA synchronous=OFF; ${sql}; PRAGMA writable_schema=ON`);
  file.prepare('UPDATE sqlite_schema SET sql = replace(sql, ?, ?)').run(text, replacement);
  return path;
}

const scriptOf = (sql: string): Readable => Readable.from([Buffer.from(sql)]);

async function load(source: DatabaseSource, convertFts = false) {
  const name = `d${count++}`;
  const warnings: string[] = [];
  await node.databases.load(name, source, { convertFts, onWarning: (one) => warnings.push(one) });
  const db = node.database(name);
  const ask = async (sql: string) => (await db.query(sql)).map(Object.values).join(' ');
  return { db, ask, warnings };
}

test('a load names each function that a trigger, view, default or CHECK lacks', async () => {
  const schema = `CREATE TABLE book(title, sort); CREATE TABLE plain(a);
    CREATE TRIGGER s AFTER INSERT ON book BEGIN UPDATE book SET sort = title_sort(new.title); END;
    CREATE TRIGGER u AFTER UPDATE OF a ON plain BEGIN SELECT on_update(); END;
    CREATE VIEW v AS SELECT concat_all(title) FROM book; CREATE VIEW w AS SELECT a FROM plain;
    CREATE TRIGGER d INSTEAD OF DELETE ON w BEGIN SELECT on_delete(); END;
    CREATE TABLE tag(id DEFAULT (new_id()))`;
  const lacking = (warnings: string[]) => warnings.map((one) => /function: (\w+)/.exec(one)?.[1]);
  const names = ['title_sort', 'on_update', 'new_id', 'concat_all', 'on_delete'];
  for (const source of [
    fileOf(schema),
    fileOf(`PRAGMA page_size=512; ${schema}`),
    scriptOf(schema),
  ])
    assert.deepEqual(lacking((await load(source)).warnings), names);
  const checked = await load(fileOf('CREATE TABLE t(a CHECK (is_isbn(a)))'));
  assert.deepEqual(lacking(checked.warnings), ['is_isbn']);
});

test('an SQL backup has a table WITHOUT ROWID whose collation is missing', async () => {
  const schema = `CREATE TABLE tag(name TEXT PRIMARY KEY COLLATE nocase) WITHOUT ROWID;
    INSERT INTO tag VALUES ('B'), ('a')`;
  const { db, warnings } = await load(fileOf(schema, ['nocase', 'unicase']));
  assert.match(warnings.join(), /lacks the collation unicase/);
  const dump = join(folder, 'tags.sql');
  await db.backup(dump, { format: 'sql' });
  assert.match(readFileSync(dump, 'utf8'), /COLLATE unicase.*VALUES\('a'\).*VALUES\('B'\)/s);
  await assert.rejects(db.backup(`${dump}.db`, { vacuum: true }), /unicase/);
});

const graphOf = (type: string): string => `CREATE TABLE t(e ${type}(2));
  INSERT INTO t VALUES (x'0000803f00000000');
  CREATE TABLE libsql_vector_meta_shadow(name TEXT PRIMARY KEY, metadata BLOB) WITHOUT ROWID;
  CREATE TABLE i_shadow(index_key INTEGER PRIMARY KEY, data BLOB); CREATE TABLE own_shadow(a);
  CREATE INDEX i ON t(libsql_vector_idx(e)); CREATE INDEX i_shadow_idx ON i_shadow(index_key)`;

test("libSQL's graphs are dropped after a script, as from a file", async () => {
  for (const source of [fileOf, scriptOf]) {
    const { ask, warnings } = await load(source(graphOf('F32_BLOB')));
    assert.deepEqual(warnings, []);
    assert.equal(await ask('SELECT name FROM sqlite_schema ORDER BY name'), 'i own_shadow t');
    assert.equal(await ask("SELECT id FROM vector_top_k('i', '[1,0]', 1)"), '1');
  }
});

test('a sound file is not called damaged', async () => {
  const halves = await load(fileOf(graphOf('F16_BLOB')));
  assert.match(halves.warnings.join(), /^The index i was left out.*F16_BLOB/);
  assert.equal(await halves.ask('SELECT hex(e) FROM t'), '0000803F00000000');

  const random = fileOf('CREATE TABLE t(a INT) STRICT', ['STRICT', 'RANDOM ROWID']);
  await assert.rejects(load(random), ({ message }: Error) => {
    assert.match(message, /the table t uses libSQL's RANDOM ROWID/);
    return !message.includes('damaged');
  });

  const partial = "CREATE TABLE t(a); INSERT INTO t VALUES ('a' || char(10) || 'b'), ('axb');";
  const glob = `${partial} CREATE INDEX i ON t(a) WHERE a GLOB 'a?b'`;
  const other = await load(fileOf(glob, ["GLOB 'a?b'", "REGEXP 'a.b'"]));
  assert.match(other.warnings.join(), /^The index i disagreed with its table, and was rebuilt/);
  assert.equal(await other.ask('PRAGMA integrity_check'), 'ok');
  const refused = await load(fileOf(glob, ["GLOB 'a?b'", "REGEXP 'a{,3}'"]));
  assert.match(refused.warnings.join(), /^The table t was not checked.*malformed pattern/);
});

test('a file is refused if an index shows that its table has lost rows', async () => {
  const lost = `CREATE TABLE t(a); CREATE TABLE u(a); CREATE INDEX i ON u(a);
    INSERT INTO t VALUES (1); INSERT INTO u VALUES (1), (2)`;
  const path = fileOf(`${lost}; PRAGMA writable_schema=ON;
    UPDATE sqlite_schema SET tbl_name = 't', sql = 'CREATE INDEX i ON t(a)' WHERE name = 'i'`);
  await assert.rejects(load(path), /it is damaged \(wrong # of entries in index i\)/);
});

test('a file loads with more unconverted values than one check reports', async () => {
  const many = `CREATE TABLE t(a TEXT); INSERT INTO t WITH n(i) AS
    (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 500001) SELECT 7 FROM n`;
  const { warnings } = await load(fileOf(many, ['TEXT', 'INTEGER']));
  assert.match(warnings.join(), /^The column t\.a has values that do not fit/);
});

test('the conversion to FTS5 replaces the docid of FTS tables, and no other', async () => {
  const views = [
    'SELECT f.docid FROM ft f',
    'SELECT docid, body FROM ft',
    'SELECT docid FROM v0',
    'SELECT docid + 1, name FROM other JOIN ft AS "f f" ON docid = other.id',
    'SELECT s.docid, ft.docid FROM src s, main.ft WHERE ft.docid = s.docid',
    "SELECT docid FROM src WHERE docid IN (SELECT docid FROM ft WHERE ft MATCH 'dog')",
    'SELECT (SELECT max(docid) FROM src), (SELECT name FROM other WHERE id = docid) FROM ft',
    'SELECT docid FROM src UNION ALL SELECT DISTINCT [docid] FROM ft ORDER BY docid',
    'SELECT -docid AS docid FROM ft ORDER BY docid',
    'WITH hit AS (SELECT docid FROM ft) SELECT h.docid FROM hit h',
    'SELECT ft.docid FROM src AS ft',
  ];
  const path = fileOf(`CREATE VIRTUAL TABLE ft USING fts4(body); CREATE TABLE src(docid, body);
    CREATE TABLE other(id, name); INSERT INTO other VALUES (100, 'first');
    CREATE TRIGGER i AFTER INSERT ON src BEGIN
      INSERT INTO ft(docid, body) SELECT docid, body FROM src WHERE rowid = new.rowid; END;
    CREATE TRIGGER u AFTER UPDATE OF docid ON src BEGIN
      DELETE FROM ft WHERE docid = new.docid;
      UPDATE ft SET docid = new.docid WHERE docid = old.docid; END;
    ${views.map((select, at) => `CREATE VIEW v${at} AS ${select};`).join('')}
    CREATE VIEW spans AS SELECT offsets(ft) FROM ft`);
  const { db, warnings } = await load(path, true);
  assert.match(warnings.join(), /^SELECT on spans fails \(no such function: offsets\)$/);
  using original = new DatabaseSync(path);
  const writes = [
    "INSERT INTO src VALUES (100, 'dog'), (200, 'cat')",
    'UPDATE src SET docid = 300 WHERE docid = 200',
  ];
  for (const sql of writes) {
    original.exec(sql);
    await db.execute(sql);
  }
  for (const [at, select] of views.entries()) {
    const valuesOf = (rows: readonly object[]) => rows.map(Object.values);
    const all = `SELECT * FROM v${at}`;
    assert.deepEqual(valuesOf(await db.query(all)), valuesOf(original.prepare(all).all()), select);
  }
});
