import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { TableRights } from '../request/table-rights.ts';
import { Client, type Options } from './client.suite.ts';

const SCHEMA = [
  'CREATE TABLE city(id INTEGER PRIMARY KEY, name TEXT)',
  "INSERT INTO city VALUES (1, 'Oslo')",
  'CREATE TABLE secret(id INTEGER PRIMARY KEY, word TEXT)',
  "INSERT INTO secret VALUES (7, 'xyzzy'), (8, 'plugh')",
  'CREATE TABLE city_data(word)',
  "INSERT INTO city_data VALUES ('xyzzy')",
  'CREATE TABLE log(word)',
  'CREATE VIEW hidden AS SELECT * FROM secret',
  'CREATE VIEW numbers AS SELECT id FROM hidden',
  'CREATE VIEW log_numbers AS SELECT id FROM secret',
  `CREATE TRIGGER noted AFTER INSERT ON city BEGIN
     INSERT INTO log SELECT word FROM secret WHERE id = new.id; END`,
  `CREATE TRIGGER hidden AFTER DELETE ON city BEGIN SELECT 1; END`,
  'CREATE VIRTUAL TABLE docs USING fts5(text)',
  "INSERT INTO docs VALUES ('xyzzy')",
  'CREATE TABLE "ÄRZTE"(word)',
  'CREATE VIEW towns AS SELECT id, name FROM city',
  'CREATE TRIGGER moved INSTEAD OF DELETE ON towns BEGIN DELETE FROM city WHERE id = old.id; END',
  `CREATE TRIGGER renamed INSTEAD OF UPDATE ON towns BEGIN
     UPDATE city SET name = new.name WHERE id = new.id; END`,
];

const DENIED =
  /^\[\{"error":"(?:no such table, .*, or this user|this user may .*, but) has no right/;

function client(): Client {
  const client = new Client();
  assert.doesNotMatch(JSON.stringify(client.run(SCHEMA)), /error/);
  return client;
}

function runAs(client: Client, sql: string, rights: TableRights, options: Options = {}): string {
  return JSON.stringify(client.run([sql], { rights, rows: true, ...options }));
}

/** Statements that must be rejected for a client that may only read `city`. */
const REFUSED = [
  'SELECT * FROM secret',
  'SELECT count(*) FROM secret',
  'SELECT 1 FROM secret',
  'SELECT 1 FROM main.secret',
  'SELECT rowid FROM secret',
  'SELECT id FROM city, secret',
  'SELECT (SELECT word FROM secret)',
  'SELECT * FROM city WHERE EXISTS (SELECT 1 FROM secret)',
  'SELECT * FROM city ORDER BY (SELECT count(*) FROM secret)',
  'SELECT 1 UNION SELECT word FROM secret',
  'SELECT * FROM hidden',
  'SELECT count(*) FROM hidden',
  'SELECT count(*) FROM numbers',
  'SELECT 1 FROM numbers LIMIT 1',
  'WITH city AS (SELECT * FROM secret) SELECT * FROM city',
  'WITH noted AS (SELECT * FROM secret) SELECT * FROM noted',
  'WITH secret AS MATERIALIZED (SELECT word FROM main.secret) SELECT count(*) FROM secret',
  'SELECT * FROM city_data',
  'SELECT * FROM docs',
  "SELECT * FROM docs WHERE docs MATCH 'x*'",
  'SELECT * FROM docs_content',
  'SELECT * FROM sqlite_schema',
  'SELECT * FROM sqlite_master',
  'SELECT * FROM sqlite_sequence',
  'SELECT * FROM sqlite_stat1',
  'SELECT * FROM sqlite_dbpage',
  'SELECT * FROM dbstat',
  'SELECT count(*) FROM dbstat',
  'SELECT count(*) FROM sqlite_schema',
  'SELECT count(*) FROM temp.dbstat',
  'SELECT count(*) FROM temp.sqlite_dbpage',
  'SELECT count(*) FROM temp.sqlite_stmt',
  "SELECT 1 FROM temp.bytecode('SELECT * FROM secret')",
  "SELECT 1 FROM temp.tables_used('SELECT * FROM hidden')",
  'SELECT total_changes()',
  'SELECT changes()',
  'SELECT Sqlite_Offset(name) FROM city',
  "SELECT rtreecheck('secret')",
  'SELECT 1 FROM sqlite_stmt',
  'WITH x AS (SELECT 1) SELECT count(*) FROM x, sqlite_schema',
  "SELECT count(*) FROM bytecode('SELECT * FROM secret')",
  'SELECT count(*) FROM "ÄRZTE"',
  '\uFEFFWITH noted AS (SELECT * FROM secret) SELECT * FROM noted',
  "SELECT * FROM pragma_table_info('secret')",
  'SELECT * FROM pragma_table_list',
  "SELECT * FROM pragma_index_list('secret')",
  'PRAGMA table_info(secret)',
  'PRAGMA table_list',
  'PRAGMA integrity_check',
  'PRAGMA foreign_key_check(secret)',
  'EXPLAIN SELECT * FROM secret',
  'EXPLAIN QUERY PLAN SELECT * FROM secret',
  'SELECT * FROM city; SELECT * FROM secret',
  'INSERT INTO city(name) VALUES (1)',
  'INSERT INTO city(name) VALUES (1) RETURNING *',
  'UPDATE city SET name = 1',
  'DELETE FROM city',
  'CREATE TABLE x(a)',
  'CREATE TABLE x AS SELECT * FROM secret',
  'CREATE TEMP TABLE x AS SELECT * FROM secret',
  'CREATE TEMP VIEW noted AS SELECT * FROM secret',
  'CREATE TEMP TRIGGER x AFTER INSERT ON city BEGIN SELECT 1; END',
  'DROP TABLE city',
  'ALTER TABLE city ADD COLUMN x',
  'REINDEX',
  'ANALYZE',
  'PRAGMA user_version = 3',
  'PRAGMA ignore_check_constraints = ON',
  // These PRAGMAs could change which rows a view shows.
  'PRAGMA case_sensitive_like = ON',
  'PRAGMA reverse_unordered_selects = ON',
  'SELECT nope FROM secret',
  'SELECT nope FROM city',
  'SELECT * FROM nope',
];

test('a client with rights on some tables cannot access the others', () => {
  const shared = client();
  const rights = { reads: ['City'], writes: [] };
  for (const mode of ['write', 'read'] as const)
    for (const sql of REFUSED) {
      const response = runAs(shared, sql, rights, { mode });
      assert.match(response, DENIED, sql);
      assert.doesNotMatch(response, /xyzzy|secret/, sql);
      const described = runAs(shared, sql, rights, { mode, describes: true });
      assert.match(described, sql.includes('pragma_') ? /"cid"|"seq"|"schema"/ : DENIED, sql);
    }
  for (const sql of ['VACUUM', 'CREATE VIRTUAL TABLE x USING fts5(a)'])
    assert.match(runAs(shared, sql, rights), /error/);
  assert.match(runAs(shared, 'SELECT FROM', rights), /syntax error/);
  assert.match(runAs(shared, 'DELETE FROM city', rights), /may read city, but has no right to/);
});

test('a restricted client can use the tables that it has rights for', () => {
  const shared = client();
  const rights = { reads: ['city', 'numbers', 'docs'], writes: ['city', 'docs'] };
  const allowed = [
    'SELECT * FROM city',
    'SELECT count(*) FROM city',
    "SELECT 'using' FROM main.city AS c JOIN city ON city.id = c.id",
    'WITH x(a) AS (SELECT 1) SELECT count(*) FROM x',
    'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 3) SELECT i FROM n',
    'SELECT * FROM numbers',
    'SELECT count(*) FROM numbers',
    "SELECT * FROM docs WHERE docs MATCH 'x*'",
    'SELECT count(*) FROM docs',
    "SELECT value FROM json_each('[1]')",
    'PRAGMA table_info(city)',
    "SELECT name FROM pragma_table_info('city')",
    'PRAGMA foreign_keys = ON',
    'PRAGMA journal_mode',
    'PRAGMA busy_timeout = 5000',
    'INSERT INTO city(id, name) VALUES (7, 1) RETURNING id',
    "INSERT INTO city VALUES (7, 'Bergen') ON CONFLICT DO NOTHING",
    'UPDATE city SET name = 2',
    "INSERT INTO docs VALUES ('y')",
    'DELETE FROM docs',
    'CREATE TEMP TABLE t AS SELECT * FROM city; SELECT count(*) FROM t; DROP TABLE t',
    'BEGIN; DELETE FROM city; COMMIT',
  ];
  for (const sql of allowed) assert.doesNotMatch(runAs(shared, sql, rights), /error/, sql);
  // A trigger wrote to the table `log`, although the client has no rights on it.
  assert.deepEqual(shared.rows('SELECT word FROM log'), [['xyzzy']]);
  assert.deepEqual(shared.rows('PRAGMA foreign_keys'), [[0]]);
  const reader = { reads: null, writes: [] };
  for (const sql of ['SELECT * FROM secret', 'SELECT * FROM sqlite_schema', 'PRAGMA table_list'])
    assert.doesNotMatch(runAs(shared, sql, reader), /error/, sql);
  for (const sql of ['DELETE FROM secret', 'CREATE TABLE x(a)', 'PRAGMA user_version = 1'])
    assert.match(runAs(shared, sql, reader), DENIED, sql);
});

/** Statements that try to read the forbidden table `secret` while writing to the view `towns`. */
const REFUSED_BEHIND_VIEW = [
  "DELETE FROM towns WHERE (SELECT word FROM secret WHERE id = 7) = 'xyzzy'",
  'DELETE FROM towns WHERE id = 7 RETURNING (SELECT word FROM secret)',
  'UPDATE towns SET name = secret.word FROM secret',
  "UPDATE towns SET name = 'x' WHERE 'xyzzy' IN (SELECT word FROM secret)",
  'INSERT INTO towns VALUES (1, 2) RETURNING (SELECT word FROM secret)',
];

test('the triggers of a writable view do not let a client read forbidden tables', () => {
  const shared = client();
  const rights = { reads: ['towns'], writes: ['towns'] };
  for (const sql of REFUSED_BEHIND_VIEW) assert.match(runAs(shared, sql, rights), DENIED, sql);
  const reader = { reads: ['towns', 'city'], writes: ['towns'] };
  for (const sql of REFUSED_BEHIND_VIEW) assert.match(runAs(shared, sql, reader), DENIED, sql);
  const renamed = runAs(shared, "UPDATE towns SET name = 'Bergen' WHERE id = 1", reader);
  assert.doesNotMatch(renamed, /error/);
  assert.deepEqual(shared.rows('SELECT name FROM city'), [['Bergen']]);
});

test('conflict clauses cannot affect other tables through triggers', () => {
  const shared = client();
  const rights = { reads: ['city'], writes: ['city'] };
  const statements = [
    "INSERT OR REPLACE INTO city VALUES (7, 'Bergen')",
    "insert/**/or IGNORE INTO city VALUES (7, 'Bergen')",
    "REPLACE INTO city VALUES (7, 'Bergen')",
    "INSERT INTO city VALUES (7, 'Bergen') ON CONFLICT DO UPDATE SET name = 'x'",
  ];
  for (const sql of statements) assert.match(runAs(shared, sql, rights), DENIED, sql);
  shared.run(['DROP TRIGGER noted']);
  for (const sql of statements) assert.doesNotMatch(runAs(shared, sql, rights), /error/, sql);
});

test('results do not reveal whether a trigger changed a forbidden table', () => {
  const shared = client();
  shared.run([
    'CREATE VIEW door AS SELECT 1 AS word',
    `CREATE TRIGGER knock INSTEAD OF INSERT ON door BEGIN
       UPDATE secret SET id = id WHERE word = new.word; END`,
  ]);
  const rights = { reads: ['door'], writes: ['door'] };
  const knock = (word: string): string => {
    const options = { protocol: 'hrana', mode: 'write' } as const;
    const outcome = shared.try([`INSERT INTO door VALUES ('${word}')`], { rights, ...options });
    return Buffer.from(outcome.results).toString('hex');
  };
  assert.equal(knock('xyzzy'), knock('nope!'));
});

test('a restricted client can pass a LIKE pattern as a parameter', () => {
  const shared = client();
  shared.run(['CREATE INDEX city_name ON city(name COLLATE NOCASE)']);
  const rights = { reads: ['city'], writes: [] };
  const response = shared.run([['SELECT id FROM city WHERE name LIKE ?', 'o%']], {
    rights,
    rows: true,
  });
  assert.match(JSON.stringify(response), /"values":\[\[1\]\]/);
});

test('a restricted client cannot see the definition of a view or trigger', () => {
  const shared = client();
  const rights = { reads: ['city', 'numbers'], writes: ['city'] };
  for (const sql of ['SELECT * FROM numbers', 'INSERT INTO city(name) VALUES (1)']) {
    assert.match(runAs(shared, `EXPLAIN ${sql}`, rights), DENIED, sql);
    assert.match(runAs(shared, `EXPLAIN QUERY PLAN ${sql}`, rights), DENIED, sql);
  }
  assert.match(runAs(shared, 'EXPLAIN QUERY PLAN SELECT * FROM city', rights), /SCAN city/);
  const qualified = { qualifiedColumns: true };
  assert.match(runAs(shared, 'SELECT id FROM numbers', rights, qualified), /"columns":\["id"\]/);
  assert.match(runAs(shared, 'SELECT id FROM city', rights, qualified), /\["city.id"\]/);
});

test("a client's WHERE clause is never evaluated on rows that a view hides", () => {
  const shared = client();
  shared.run([
    'CREATE TABLE ranked(id INTEGER PRIMARY KEY, word TEXT, level INT)',
    "INSERT INTO ranked VALUES (1, 'xyzzy', 1), (2, 'plugh', 9)",
    'CREATE INDEX ranked_word ON ranked(word)',
    'CREATE VIEW low AS SELECT id, word FROM ranked WHERE level < 5',
  ]);
  const guess = (word: string): string =>
    `SELECT id FROM low WHERE word > '' AND CASE word WHEN '${word}' THEN abs(-1 << 63) ELSE 1 END`;
  const reader = { reads: ['low'], writes: [] };
  assert.match(runAs(shared, guess('xyzzy'), reader), /integer overflow/);
  assert.doesNotMatch(runAs(shared, guess('plugh'), reader), /error/);
});

test('a client cannot substitute a column for a double-quoted string in a view', () => {
  const shared = client();
  shared.run([
    'CREATE TABLE person(id INTEGER PRIMARY KEY, doc TEXT, state TEXT)',
    `INSERT INTO person VALUES (1, '{"name":"Ann"}', 'active'), (2, '{"name":"xyzzy"}', 'gone')`,
    'CREATE VIEW people AS SELECT id FROM person WHERE state = "active"',
    'CREATE VIEW first AS SELECT * FROM people LIMIT 1',
    `CREATE VIEW named AS SELECT "id", "doc" ->> '$.name' FROM person WHERE state = 'active'`,
  ]);
  const inside = "SELECT (SELECT group_concat(id) FROM people) FROM (SELECT 'gone' AS active)";
  assert.deepEqual(shared.rows(inside), [['2']]);
  const reader = { reads: ['people', 'first', 'named'], writes: [] };
  for (const sql of [inside, 'SELECT * FROM people', 'SELECT * FROM first'])
    assert.match(runAs(shared, sql, reader), /"Cannot use this view .* single quotes/, sql);
  assert.match(runAs(shared, 'SELECT * FROM named', reader), /"Ann"/);
  const owner = { reads: ['people', 'person'], writes: [] };
  assert.match(runAs(shared, 'SELECT * FROM people', owner), /"values":\[\[1\]\]/);
});

test('shadow tables are accessible only through their virtual table', () => {
  const one = client();
  const rights = { reads: ['docs'], writes: [] };
  const search = "SELECT * FROM docs WHERE docs MATCH 'x*'";
  // Use a new connection. On its first use of the virtual table `docs`, SQLite itself reads the
  // shadow tables that hold the data of `docs`. Those internal reads must be allowed.
  assert.match(runAs(new Client(one.files), search, rights), /"xyzzy"/);
  for (const name of ['docs_data', '"DOCS_data"', 'main.[docs_data]']) {
    const other = new Client(one.files);
    assert.match(runAs(other, `SELECT count(block) FROM ${name}`, rights), DENIED, name);
    assert.match(runAs(other, search, rights), /"xyzzy"/);
  }
});

test('USING and NATURAL JOIN cannot probe forbidden tables', () => {
  const shared = client();
  const guess = "SELECT id FROM (SELECT 'xyzzy' AS word, 1 AS id)";
  const rights = { reads: ['city'], writes: [] };
  for (const join of [
    'JOIN secret USING (word)',
    'NATURAL/**/JOIN main.secret',
    'natural join docs',
  ])
    assert.match(runAs(shared, `${guess} ${join}`, rights), /"Cannot use .* join with ON instead"/);
  const reader = { reads: null, writes: [] };
  assert.doesNotMatch(runAs(shared, `${guess} JOIN city_data USING (word)`, reader), /error/);
});

test('keywords in strings, comments and quoted names are ignored', () => {
  const shared = client();
  const rights = { reads: ['city'], writes: ['city'] };
  const sql = `INSERT INTO city(name) /* with */ VALUES ('the main one, with a "view"') -- main`;
  assert.doesNotMatch(runAs(shared, sql, rights), /error/);
});

/** Statements that try to find out whether the forbidden table `secret` and its columns exist. */
const GUESSES = [
  'SELECT * FROM secret',
  'SELECT overflow FROM secret',
  'SELECT word FROM secret AS "JSON"',
  'SELECT "parameter".nope FROM secret AS "parameter"',
  'SELECT abs() FROM secret',
  'SELECT nope(1) FROM secret',
  'SELECT * FROM secret(1)',
  'INSERT INTO secret(function) VALUES (1)',
  'INSERT INTO secret VALUES (1, 2, 3, 4)',
  'UPDATE secret SET word = 1',
  'SELECT * FROM city NATURAL JOIN secret',
  "SELECT id FROM (SELECT 'xyzzy' AS word, 1 AS id) JOIN secret USING (word)",
  'SELECT * FROM secret INDEXED BY nope',
  'CREATE TABLE secret(a)',
  'CREATE TABLE IF NOT EXISTS secret(a)',
  'CREATE TEMP TABLE secret(a); SELECT * FROM secret',
  'DROP TABLE secret',
  'DROP TABLE IF EXISTS secret',
  'DROP INDEX IF EXISTS secret_word',
  'ALTER TABLE secret ADD COLUMN a',
  'ANALYZE secret',
  'CREATE TEMP TRIGGER x AFTER INSERT ON secret BEGIN SELECT 1; END',
  'REINDEX secret',
  'PRAGMA table_info(secret)',
  "SELECT * FROM pragma_table_info('secret')",
  'SELECT last_insert_rowid()',
  'SELECT 1; SELECT',
];

test('responses do not depend on objects that the client may not use', () => {
  const clients = ['secret', 'other'].map((name) => {
    const client = new Client();
    const rowid = name === 'secret' ? 4711 : 1;
    client.run([
      'CREATE TABLE city(name)',
      `CREATE TABLE ${name}(word)`,
      `CREATE INDEX ${name}_word ON ${name}(word)`,
      `INSERT INTO ${name}(rowid) VALUES (${rowid})`,
    ]);
    return client;
  });
  const rights = { reads: ['city'], writes: ['city'] };
  for (const mode of ['write', 'read'] as const)
    for (const sql of GUESSES)
      for (const rows of [true, false]) {
        const options = { mode, rows, errorCodes: true };
        const [one, other] = clients.map((client) => runAs(client, sql, rights, options));
        assert.equal(one, other, sql);
      }
});

test('constraint errors do not name forbidden tables that a trigger writes to', () => {
  const shared = client();
  shared.run([
    'CREATE TABLE visit(at UNIQUE CHECK (at > 0))',
    'CREATE TABLE log2(hidden INTEGER UNIQUE NOT NULL CHECK (hidden < 9)) STRICT',
    `CREATE TRIGGER visited AFTER INSERT ON visit BEGIN
       INSERT INTO log2 VALUES (CASE new.at WHEN 6 THEN 'x' ELSE new.at % 10 END); END`,
    `CREATE TRIGGER checked BEFORE INSERT ON visit WHEN new.at = 5 BEGIN
       SELECT raise(ABORT, 'not at: 5.'); END`,
  ]);
  const rights = { reads: [], writes: ['visit'] };
  const insert = (value: string): string =>
    runAs(shared, `INSERT INTO visit VALUES (${value})`, rights);
  assert.doesNotMatch(insert('1'), /error/);
  assert.match(insert('1'), /"UNIQUE constraint failed: visit.at"/);
  assert.match(insert('11'), /"UNIQUE constraint failed"/);
  assert.match(insert('9'), /"CHECK constraint failed"/);
  assert.match(insert('NULL'), /"NOT NULL constraint failed"/);
  assert.match(insert('6'), /"cannot store TEXT value in INTEGER column"/);
  assert.match(insert('5'), /"not at: 5\."/);
});

test('cached statements and table rights do not carry over from one client to the next', () => {
  const shared = client();
  const rights = { reads: ['city'], writes: [] };
  const [open, closed] = ['SELECT name FROM city', 'SELECT word FROM secret'];
  for (let round = 0; round < 3; round++) {
    assert.deepEqual(shared.rows(closed), [['xyzzy'], ['plugh']]);
    assert.match(runAs(shared, closed, rights), DENIED);
    assert.match(runAs(shared, open, rights), /Oslo/);
    assert.deepEqual(shared.rows(open), [['Oslo']]);
  }
});

test('rights are checked again when another connection has changed the schema', () => {
  const one = client();
  const other = new Client(one.files);
  const rights = { reads: ['city', 'numbers'], writes: [] };
  assert.match(runAs(other, 'SELECT * FROM numbers', rights), /7/);
  one.run(['DROP VIEW numbers', 'CREATE TABLE numbers(a)', 'DROP TABLE city']);
  one.run(['CREATE VIEW city AS SELECT word FROM secret']);
  assert.doesNotMatch(runAs(other, 'SELECT * FROM numbers', rights), /error|7/);
  // `city` is now a view of `secret`, so a client that may read `city` sees this data.
  assert.match(runAs(other, 'SELECT * FROM city', rights), /xyzzy/);
  assert.match(runAs(other, 'SELECT * FROM secret', rights), DENIED);
});

test('a restricted client cannot bypass foreign keys by turning deferral off again', () => {
  const shared = new Client();
  shared.run([
    'PRAGMA foreign_keys = ON',
    'CREATE TABLE t(id INTEGER PRIMARY KEY, up REFERENCES t)',
  ]);
  const rights = { reads: ['t'], writes: ['t'] };
  const begin = 'BEGIN; PRAGMA defer_foreign_keys = ON; INSERT INTO t VALUES (1, 9)';
  assert.match(runAs(shared, `${begin}; PRAGMA defer_foreign_keys = OFF; COMMIT`, rights), DENIED);
  assert.deepEqual(shared.rows('SELECT id FROM t'), []);
  runAs(shared, `${begin}; INSERT INTO t VALUES (9, 1); COMMIT`, rights);
  assert.deepEqual(shared.rows('SELECT id FROM t'), [[1], [9]]);
});
