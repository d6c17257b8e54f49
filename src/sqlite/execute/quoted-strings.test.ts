import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from './client.suite.ts';

const SCHEMA = `CREATE TABLE old (id INTEGER PRIMARY KEY, state TEXT);
  INSERT INTO old VALUES (1, 'note');
  CREATE TABLE new (id INTEGER PRIMARY KEY, state TEXT, note TEXT)`;

const COPY = 'INSERT INTO `new`("id", "note") SELECT "id", "note" FROM `old`;';

function start(): Client {
  const client = new Client();
  client.run([SCHEMA]);
  return client;
}

function errorOf(client: Client, sql: string): string {
  const [result] = client.run([sql]) as { error?: string }[];
  return result?.error ?? 'no error';
}

test('a rebuild fails if its copy would fill a column with its own name', () => {
  const client = start();
  for (const sql of [
    COPY,
    'INSERT INTO new SELECT "id", "state", "note" FROM old',
    'insert or replace into MAIN."NEW" select distinct id, state, "Note" from old',
    'REPLACE INTO new AS n ([NOTE], id) SELECT/**/"note"x, id FROM old',
    'INSERT INTO new SELECT *, "note" FROM old',
    'INSERT INTO new (note, id, state) SELECT "note", old.* FROM old',
    'INSERT INTO new SELECT id, "draft", ("note") AS "note" FROM old',
    `INSERT INTO new (note) SELECT coalesce("note", '') FROM old`,
    'INSERT INTO new (note) SELECT CAST("note" AS TEXT) FROM old',
    'INSERT INTO new (note) SELECT "note" FROM old RETURNING id',
    `INSERT INTO new (note) SELECT 'a' UNION ALL SELECT "note" FROM old`,
    'INSERT INTO new SELECT * FROM (SELECT id, state, "note" FROM old)',
    'WITH o AS (SELECT id, state, "note" FROM old) INSERT INTO new SELECT * FROM o',
    'CREATE TABLE other AS SELECT "id", "note" FROM old',
    'CREATE TEMP TABLE other AS SELECT "note" AS note FROM old',
  ]) {
    assert.match(
      errorOf(client, `${sql}; DROP TABLE old`),
      /^no such column: "note" - .* its own name/i,
      sql,
    );
    assert.deepEqual(client.rows('SELECT * FROM new'), []);
  }
});

test('a misquoted copy runs with a warning unless its error would stop the whole rebuild', () => {
  const drop = 'DROP TABLE IF EXISTS main.[Old]';
  for (const [texts, transaction, isRefused] of [
    [[COPY, drop], true, true],
    [[COPY, 'ALTER TABLE old RENAME TO older'], true, true],
    [[COPY + drop, 'PRAGMA foreign_keys = ON'], false, true],
    [[`BEGIN; DELETE FROM new; ${COPY} ${drop}; COMMIT`], false, true],
    [[COPY], true, false],
    [[COPY, 'DROP TABLE IF EXISTS other'], true, false],
    [[COPY, drop], false, false],
    [[COPY + drop, drop], false, false],
    [['BEGIN', COPY, drop, 'COMMIT'], false, false],
    [[`DELETE FROM new; ${COPY} ${drop}`], false, false],
  ] as const) {
    const client = start();
    const answer = JSON.stringify(client.run(texts, { transaction }));
    assert.equal(answer.includes('no such column'), isRefused, texts.join());
    assert.deepEqual(client.rows('SELECT * FROM new'), isRefused ? [] : [[1, null, 'note']]);
    assert.equal(
      client.notices.some(({ kind }) => kind === 'misquoted copy'),
      !isRefused,
    );
  }
});

test('only the result of a misquoted copy that has stored rows has a warning', () => {
  const copy = 'INSERT INTO new (note) SELECT "note" FROM old';
  const texts = [copy, '', `${copy} WHERE 0`, `${copy} RETURNING id`, 'DROP TABLE old'];
  const results = start().run(texts) as { warning?: string }[];
  const warns = results.map(({ warning }) => /own name.*column: note/.test(String(warning)));
  assert.deepEqual(warns, [true, false, false, true, false]);
});

test('a rebuild of an empty table runs despite a misquoted column', () => {
  const client = start();
  client.run(['DELETE FROM old']);
  assert.equal(errorOf(client, `${COPY} DROP TABLE old`), 'no error');
});

test('a copy that the setting forbids stops the later writes of only its request', () => {
  const client = start();
  client.rules.allowsQuotedStrings = false;
  client.run([COPY, 'DROP TABLE old', 'ALTER TABLE new RENAME TO old']);
  assert.deepEqual(client.rows('SELECT * FROM old'), [[1, 'note']]);
  assert.equal(errorOf(client, 'DROP TABLE old'), 'no error');
});

test('other strings in double quotes are reported, or refused if the setting says so', () => {
  for (const sql of [
    'INSERT INTO new(note) VALUES("note")',
    'INSERT INTO new(note) SELECT "note" WHERE NOT EXISTS (SELECT "note" FROM old WHERE id = 2)',
    'INSERT INTO new(state, note) SELECT "note", "state" FROM old',
    'INSERT INTO new(note) SELECT "note" || id FROM old',
    'INSERT INTO new(note) SELECT state = "note" FROM old WHERE state = "note"',
    'INSERT INTO new(note) SELECT "note" FROM old WHERE id = 2',
    'CREATE TABLE other AS SELECT "note" AS kind FROM old UNION SELECT "b" FROM old',
    'CREATE TABLE other (a CHECK (a <> "note"))',
    'CREATE INDEX i ON old ("note")',
    'CREATE UNIQUE INDEX i ON old ("id") WHERE state = "note"',
    'CREATE UNIQUE INDEX i ON old ("state", "note" DESC)',
    'CREATE VIEW v AS SELECT "note" FROM old',
    'UPDATE old SET state = "a`b""c"',
    'SELECT "true"',
    'SELECT ""',
    'SELECT 1; DELETE FROM old WHERE "note" IS NOT NULL',
  ]) {
    const client = start();
    client.rules.allowsQuotedStrings = false;
    assert.match(errorOf(client, sql), /^no such column: "/, sql);
    client.rules.allowsQuotedStrings = true;
    assert.equal(errorOf(client, sql), 'no error', sql);
    assert.equal(client.notices.filter(({ kind }) => kind === 'quoted string').length, 1, sql);
  }
});

test('a connection reports one statement, without its values', () => {
  const client = start();
  client.run([
    'SELECT "id" FROM "old"',
    `SELECT 12, 'a', x'0b' /* c */ FROM "old" WHERE state IS DISTINCT FROM "secret"`,
    'SELECT "again"',
  ]);
  const statement = 'SELECT ?, ?, x? FROM "old" WHERE state IS DISTINCT FROM "?"';
  assert.deepEqual(client.notices, [{ kind: 'quoted string', statement }]);
});

test('a cached statement is checked again after a change of the setting or the schema', () => {
  const client = start();
  assert.deepEqual(client.rows('SELECT "a"'), [['a']]);
  client.rules.allowsQuotedStrings = false;
  assert.match(errorOf(client, 'SELECT "a"'), /doubleQuotedStrings/);
  assert.deepEqual(client.rows('SELECT "state" FROM old'), [['note']]);
  new Client(client.files).run(['ALTER TABLE old DROP COLUMN state']);
  assert.match(errorOf(client, 'SELECT "state" FROM old'), /doubleQuotedStrings/);
});

test('the stored schema keeps its strings when the setting is off', () => {
  const { files, connection } = start();
  connection.exec(`CREATE VIEW v AS SELECT "note" AS note FROM old;
    CREATE TABLE log (a DEFAULT "d" CHECK (a <> "bad"), b AS (a || "!"));
    CREATE INDEX i ON log (a) WHERE a = "x";
    CREATE TRIGGER t AFTER INSERT ON new BEGIN INSERT INTO log VALUES ("note"); END`);
  const client = new Client(files);
  client.rules.allowsQuotedStrings = false;
  for (const sql of [
    'INSERT INTO "new" ("note") SELECT "note" FROM "v"',
    'VACUUM',
    'ALTER TABLE "log" RENAME TO "journal"',
    'ALTER TABLE "journal" RENAME COLUMN "a" TO "c"',
  ])
    assert.equal(errorOf(client, sql), 'no error', sql);
  assert.deepEqual(client.rows('SELECT "b", "note" FROM journal, v'), [['note!', 'note']]);
});
