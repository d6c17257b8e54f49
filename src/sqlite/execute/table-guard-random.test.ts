// Tier: long

/**
 * Runs random statements as a restricted client on two databases that differ only in data that the
 * client may not read. Any difference between the responses is a leak. This finds table accesses
 * that SQLite does not report to the authorizer, including those in future releases.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { below, Sfc32 } from '../../base/pure/prng.ts';
import { Client, type Options } from './client.suite.ts';

const STATEMENTS = 4000;

const SCHEMA = [
  'CREATE TABLE notes(id INTEGER PRIMARY KEY, text TEXT, n INT)',
  "INSERT INTO notes VALUES (1, 'a', 5), (2, 'b', 6), (3, 'c', 7)",
  'CREATE TABLE secret(id INTEGER PRIMARY KEY, text TEXT, n INT)',
  'CREATE VIRTUAL TABLE hidden USING fts5(text, n)',
  'CREATE VIEW some AS SELECT id, text, n FROM notes WHERE id < 3',
  'CREATE VIEW behind AS SELECT * FROM secret',
  // The test compares two databases. Their `mixed` tables differ only in rows that the view `part`
  // filters out.
  'CREATE TABLE mixed(id INTEGER PRIMARY KEY, text TEXT, n INT)',
  'CREATE INDEX mixed_text ON mixed(text)',
  "INSERT INTO mixed VALUES (1, 'd', 3), (2, 'e', 4)",
  'CREATE VIEW part AS SELECT id, text, n FROM mixed WHERE n < 5',
  'CREATE VIEW parts AS SELECT id, text, n FROM part WHERE id < 9 UNION ALL SELECT * FROM part',
  'CREATE VIEW counted AS SELECT min(id) AS id, text, count(*) AS n FROM part GROUP BY text',
  'CREATE TABLE log(text)',
  `CREATE TRIGGER noted AFTER INSERT ON notes BEGIN
     INSERT INTO log SELECT text FROM secret WHERE id = new.id; END`,
  'CREATE TRIGGER gone INSTEAD OF DELETE ON some BEGIN DELETE FROM notes WHERE id = old.id; END',
  `CREATE TRIGGER renamed INSTEAD OF UPDATE ON some BEGIN
     UPDATE notes SET text = new.text WHERE id = old.id; END`,
];

const RIGHTS = { reads: ['notes', 'some', 'part', 'parts', 'counted'], writes: ['notes', 'some'] };

/**
 * A grammar for random statements: `<select>` expands to one of the `select` entries, and so on.
 */
const GRAMMAR: Readonly<Record<string, readonly string[]>> = {
  statement: [
    '<select>',
    '<select>',
    'EXPLAIN <select>',
    'WITH <view> AS (SELECT * FROM <other>) SELECT * FROM <view>',
    'INSERT INTO <own>(text, n) <select><returning>',
    "INSERT INTO notes VALUES (1, 'x', <value>) ON CONFLICT DO UPDATE SET n = <value><returning>",
    'UPDATE <own> SET text = <value><where><returning>',
    'UPDATE <own> SET text = other.text FROM <table> AS other<where><returning>',
    'DELETE FROM <own><where><returning>',
    'CREATE TEMP TABLE t(id INTEGER PRIMARY KEY, text, n); INSERT INTO t <select>; SELECT * FROM t',
  ],
  select: ['SELECT <columns> FROM <table><where>', 'SELECT <columns> FROM <table><join><where>'],
  columns: ['*', 'id, text, n', 'count(*)', '1, 2, 3', '<value>', 'text, n', 'notes.id'],
  table: ['<own>', '<own>', '<part>', '<part>', '<other>', '(<select>)'],
  own: ['notes', 'notes', 'some'],
  other: ['secret', 'hidden', 'behind', 'log', 'main.secret', 'sqlite_schema', 'dbstat', 'gone'],
  part: ['part', 'parts', 'counted'],
  view: ['some', 'behind', 'noted', 'gone', 'secret', 'x'],
  join: [
    ', <part> AS p',
    ' NATURAL JOIN <other>',
    ' JOIN <other> USING (text)',
    ', <other>',
    ' LEFT JOIN <other> ON 1',
  ],
  where: [
    '',
    '',
    ' WHERE <value>',
    " WHERE text > '' AND <value>",
    ' WHERE text = <value>',
    ' ORDER BY <value>',
    ' LIMIT 1',
  ],
  returning: ['', '', ' RETURNING *', ' RETURNING <value>'],
  value: [
    'id',
    'text',
    'n',
    "'a'",
    'id = 1',
    'max(n)',
    // Fails with an integer overflow if it is evaluated on a row with the secret text 'xyzzy'. The
    // error would tell the client that such a row exists.
    "CASE text WHEN 'xyzzy' THEN abs(-9223372036854775808) ELSE 1 END",
    "text || 'x'",
    'CASE id WHEN 1 THEN n END',
    '(<select>)',
    'EXISTS (<select>)',
    'id IN (<select>)',
    'text IN <other>',
  ],
};

function statementFrom(random: Sfc32): string {
  let text = '<statement>';
  for (let left = 40; left > 0 && text.includes('<'); left--) {
    text = text.replace(/<(\w+)>/, (_, name: string) => {
      const texts = GRAMMAR[name] ?? [];
      return texts[below(random, left > 15 ? texts.length : 1)] ?? '';
    });
  }
  return text;
}

function clientWith(words: readonly string[]): Client {
  const client = new Client();
  const rows = words.flatMap((word, at) => [
    `INSERT INTO secret VALUES (${at + words.length}, '${word}', ${at})`,
    `INSERT INTO hidden VALUES ('${word}', ${at})`,
    `INSERT INTO mixed VALUES (${at + 3}, '${word}', 5)`,
  ]);
  assert.doesNotMatch(JSON.stringify(client.run([...SCHEMA, ...rows])), /error/);
  return client;
}

test('a client with rights on some tables learns nothing about the others', () => {
  const random = new Sfc32(1, 0);
  const [one, other] = [clientWith(['a', 'xyzzy']), clientWith(['b', 'c', 'plugh'])];
  let successes = 0;
  for (let count = 0; count < STATEMENTS; count++) {
    const sql = statementFrom(random);
    const options: Options = { rights: RIGHTS, rows: true, errorCodes: true };
    const [actual, expected] = [one, other].map((client) => {
      // Remove the memory addresses of virtual tables from EXPLAIN output.
      return JSON.stringify(client.run([sql], options)).replaceAll(/vtab:\w+/g, 'vtab');
    });
    assert.equal(actual, expected, sql);
    if (actual?.includes('"error"') === false) successes++;
  }
  assert.deepEqual(one.rows('SELECT text FROM secret'), [['a'], ['xyzzy']]);
  assert.ok(successes > STATEMENTS / 10, String(successes));
});
