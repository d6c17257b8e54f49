import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { Client } from './client.suite.ts';
import { type PragmaUse, usePragma } from './pragmas.ts';

const PAGE = readFileSync(new URL('../../../docs/reference/sql.md', import.meta.url), 'utf8');
const [SECTION = ''] = /^## PRAGMAs\n.*?(?=^## )/ms.exec(PAGE) ?? [];

/** Each PRAGMA in the table in docs/reference/sql.md, with its documented effect. */
const DOCUMENTED = SECTION.split('\n').flatMap((line) => {
  const [, names = '', effect = ''] = line.split('|');
  return [...names.matchAll(/`(\w+)`/g)].map(([, name = '']) => [name, effect.trim()] as const);
});

/** How docs/reference/sql.md starts its description for each kind of PRAGMA. */
const EFFECTS: Readonly<Record<PragmaUse['kind'], RegExp>> = {
  setting: /^Holds for the session, or without one for the whole database/,
  request: /^Holds for the session, or without one until the request ends/,
  upkeep: /^As in SQLite in a write, no effect in a read$/,
  native: /^As in SQLite(?:; a change is an error in a read)?$/,
  answer: /^(?:No effect|As in SQLite, which takes no value)/,
};

/**
 * PRAGMA values to test with. Some are what applications typically send on connect, and some would
 * be harmful if they took effect.
 */
const VALUES: Readonly<Record<string, string>> = {
  busy_timeout: '5000',
  cache_size: '-20000',
  encoding: '"UTF-8"',
  journal_mode: 'DELETE',
  locking_mode: 'EXCLUSIVE',
  mmap_size: '30000000000',
  page_size: '1024',
  synchronous: 'NORMAL',
  temp_store: 'MEMORY',
  wal_checkpoint: 'TRUNCATE',
};

test('docs/reference/sql.md documents the effect of every PRAGMA', () => {
  const names = DOCUMENTED.map(([name]) => name);
  const known = new Client().rows('SELECT name FROM pragma_pragma_list').flat().map(String);
  // This SQLite build supports only UTF-8, so it does not list PRAGMA encoding.
  assert.deepEqual(names.toSorted(), [...known, 'encoding'].toSorted());
  for (const [name, effect] of DOCUMENTED)
    assert.match(effect, EFFECTS[usePragma(name, '1').kind], name);
});

test('run() accepts the PRAGMAs that applications send on connect, even in a read', () => {
  const client = new Client();
  client.run(['CREATE TABLE t(a)']);
  const ask = 'SELECT * FROM pragma_page_size, pragma_synchronous, pragma_cache_size';
  const before = client.rows(ask);
  const harmless = DOCUMENTED.filter(([name]) => usePragma(name, '1').kind !== 'native');
  for (const [name] of [...harmless, ['no_such_pragma']])
    for (const mode of ['write', 'read'] as const)
      for (const sql of [`PRAGMA ${name}`, `PRAGMA main.${name} = ${VALUES[name ?? ''] ?? 'ON'}`]) {
        const results = client.run([sql], { mode });
        assert.equal(results.length, 1, sql);
        assert.doesNotMatch(JSON.stringify(results), /^\[{"error"/, sql);
      }
  assert.deepEqual(client.run(['INSERT INTO t VALUES (1)']), [
    { last_insert_id: 1, rows_affected: 1 },
  ]);
  assert.deepEqual(client.rows('PRAGMA journal_mode'), [['wal']]);
  assert.deepEqual(client.rows('PRAGMA encoding'), [['UTF-8']]);
  assert.deepEqual(client.rows('PRAGMA wal_checkpoint(TRUNCATE)'), [[0, 0, 0]]);
  assert.deepEqual(client.rows(ask), before);
  assert.deepEqual(client.rows('PRAGMA synchronous = 7'), client.rows('PRAGMA synchronous'));
});

test('run() executes PRAGMAs that read or change the contents of the database', () => {
  const client = new Client();
  client.run(['CREATE TABLE p(id INTEGER PRIMARY KEY)', 'CREATE TABLE c(p REFERENCES p)']);
  client.run(['INSERT INTO c VALUES (7)', 'PRAGMA user_version = 3', 'CREATE TABLE log(a)']);
  assert.deepEqual(client.rows('PRAGMA user_version'), [[3]]);
  assert.deepEqual(client.rows('PRAGMA foreign_key_check'), [['c', 1, 'p', 0]]);
  client.run(['INSERT INTO log SELECT "table" FROM pragma_foreign_key_check']);
  assert.deepEqual(client.rows('SELECT a FROM log'), [['c']]);
  assert.deepEqual(client.rows("SELECT name FROM pragma_table_info('p')"), [['id']]);
  assert.deepEqual(client.rows('SELECT * FROM pragma_optimize'), []);
});

test('run() reports when a request changed the settings of the database', () => {
  const client = new Client();
  const set = (sql: string, transaction = false): unknown =>
    client.try([sql], { transaction }).settings;
  const off = { foreignKeys: false, recursiveTriggers: false };
  assert.equal(set('SELECT 1'), null);
  assert.deepEqual(set('PRAGMA foreign_keys = 1'), { ...off, foreignKeys: true });
  assert.equal(set('PRAGMA foreign_keys = ON'), null);
  assert.equal(set('PRAGMA foreign_keys = OFF', true), null);
  assert.equal(set('EXPLAIN PRAGMA foreign_keys = OFF'), null);
  assert.deepEqual(client.rows('PRAGMA foreign_keys'), [[1]]);
  assert.deepEqual(set('PRAGMA foreign_keys = no; PRAGMA recursive_triggers = yes'), {
    ...off,
    recursiveTriggers: true,
  });
});

test('database settings take effect on the connection that receives them', () => {
  const client = new Client();
  client.runner.settings = { foreignKeys: true, recursiveTriggers: false };
  client.run(['CREATE TABLE p(id INTEGER PRIMARY KEY)', 'CREATE TABLE c(p REFERENCES p)']);
  assert.deepEqual(client.run(['INSERT INTO c VALUES (7)']), [
    { error: 'FOREIGN KEY constraint failed' },
  ]);
});

test('run() resets per-request PRAGMAs when the request ends', () => {
  const client = new Client();
  client.run(['CREATE TABLE t(a CHECK (a < 5))']);
  const insert = 'INSERT INTO t VALUES (9)';
  const failed = { error: 'CHECK constraint failed: a < 5' };
  assert.deepEqual(client.run([insert]), [failed]);
  assert.deepEqual(client.run(['PRAGMA ignore_check_constraints = ON', insert]), [
    {},
    { last_insert_id: 1, rows_affected: 1 },
  ]);
  assert.deepEqual(client.run([insert]), [failed]);
  client.run(['PRAGMA case_sensitive_like = ON']);
  assert.deepEqual(client.rows("SELECT 'a' LIKE 'A'"), [[1]]);
});

test('describing a PRAGMA does not execute it', () => {
  const client = new Client();
  const seen = (): unknown => [
    client.rows("SELECT 'A' LIKE 'a'"),
    client.rows('PRAGMA recursive_triggers'),
    client.rows('PRAGMA ignore_check_constraints'),
    client.rows('PRAGMA legacy_alter_table'),
  ];
  const before = seen();
  for (const [name] of DOCUMENTED) client.run([`PRAGMA ${name} = ON`], { describes: true });
  assert.deepEqual(seen(), before);
});
