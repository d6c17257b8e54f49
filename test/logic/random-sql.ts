/**
 * Random SQL over a handful of names. The generator does not track the schema, so the same texts
 * recur under different schemas, and about a third of the statements fail.
 */

import { below, type Random } from '../../src/base/pure/prng.ts';

/**
 * Each rule lists its alternatives; repeating one makes it more likely. `<name>` stands for an
 * alternative of the rule `name`.
 */
const GRAMMAR: Readonly<Record<string, readonly string[]>> = {
  table: ['t1', 't1', 't1', 't2', 't2', 't3'],
  view: ['v1', 'v1', 'v2', 't3'],
  source: ['<table>', '<table>', '<table>', '<view>'],
  index: ['i1', 'i2'],
  trigger: ['g1', 'g2'],
  column: ['a', 'a', 'b', 'b', 'c', 'd'],
  savepoint: ['s1', 's2'],
  small: ['0', '1', '2', '3', '4', '5', '6', '7'],
  value: ['<small>', '<small>', '<small>', '<small>', 'NULL', "'x'", "'Xé'", '2.5', "x'00ff'"],
  switch: ['ON', 'ON', 'OFF'],
  ifAbsent: ['', '', 'IF NOT EXISTS '],
  ifPresent: ['', '', 'IF EXISTS '],
  conflict: ['', '', '', '', ' OR REPLACE', ' OR IGNORE', ' OR FAIL', ' OR ROLLBACK'],
  where: [
    '',
    ' WHERE <column> = <value>',
    ' WHERE <column> > <small>',
    " WHERE <column> LIKE 'x%'",
  ],
  returning: ['', '', '', ' RETURNING *'],

  action: ['', ' ON DELETE CASCADE', ' ON DELETE SET NULL', ' DEFERRABLE INITIALLY DEFERRED'],
  key: ['', ' INTEGER PRIMARY KEY', ' INTEGER PRIMARY KEY AUTOINCREMENT', ' UNIQUE'],
  trait: [
    '',
    '',
    ' TEXT',
    ' REAL',
    ' NOT NULL DEFAULT 1',
    ' COLLATE NOCASE',
    ' CHECK (a <> 3)',
    ' REFERENCES <table>(a)<action>',
    ' REFERENCES t1(a)<action>',
  ],
  shape: [
    '(a<key>, b<trait>)',
    '(a<key>, b<trait>, c<trait>)',
    '(a<key>, b<trait>, c<trait>)',

    '(a PRIMARY KEY, b<trait>, c) WITHOUT ROWID',
    '(a INTEGER PRIMARY KEY, b ANY, c INT) STRICT',
    '(a<key>, b, c AS (a + 1))',
    ' AS SELECT * FROM <source>',
  ],
  triggered: [
    'INSERT INTO <table>(b) SELECT new.b + 1 WHERE new.b < 4',
    'DELETE FROM <table> WHERE a = new.b',
    "SELECT RAISE(ABORT, 'refused') WHERE new.b = 2",
    "SELECT RAISE(FAIL, 'stopped') WHERE new.b = 2",
    "SELECT RAISE(ROLLBACK, 'undone') WHERE new.b = 2",
  ],
  define: [
    ...Array<string>(5).fill('CREATE TABLE <ifAbsent><table><shape>'),
    'CREATE TEMP TABLE <table>(a, b)',
    'CREATE VIRTUAL TABLE <ifAbsent>t3 USING fts5(a, b)',
    'CREATE INDEX <ifAbsent><index> ON <table>(<column>)<where>',
    'CREATE INDEX <index> ON <table>(b DESC, a)',
    'CREATE UNIQUE INDEX <index> ON <table>(<column>)',
    'CREATE VIEW <ifAbsent><view> AS SELECT * FROM <table><where>',
    'CREATE VIEW <view> AS SELECT <small> AS a, <value> AS b',
    'CREATE TRIGGER <ifAbsent><trigger> AFTER INSERT ON <table> BEGIN <triggered>; END',
    'CREATE TRIGGER <trigger> INSTEAD OF INSERT ON <view> BEGIN <triggered>; END',
    'DROP TABLE <ifPresent><table>',
    'DROP TABLE <ifPresent><table>',
    'DROP INDEX <ifPresent><index>',
    'DROP INDEX <ifPresent><index>',
    'DROP VIEW <ifPresent><view>',
    'DROP VIEW <ifPresent><view>',
    'DROP TRIGGER <ifPresent><trigger>',
    'ALTER TABLE <table> ADD COLUMN <column><trait>',
    'ALTER TABLE <table> DROP COLUMN <column>',
    'ALTER TABLE <table> RENAME COLUMN c TO d',
    'ALTER TABLE <table> RENAME TO <table>',
    '<upkeep>',
    '<upkeep>',
  ],
  upkeep: ['ANALYZE', 'ANALYZE <table>', 'REINDEX <table>', 'VACUUM'],
  change: [
    'INSERT<conflict> INTO <source>(a, b) VALUES (<small>, <value>)<returning>',
    'INSERT<conflict> INTO <table>(b) VALUES (<value>), (<value>), (<value>)',
    'INSERT<conflict> INTO <table> VALUES (<small>, <value>, <value>)<returning>',
    'INSERT INTO <table> VALUES (<small>, <value>)',
    'INSERT INTO <table>(a, b) VALUES (<small>, 1) ON CONFLICT(a) DO UPDATE SET b = b + 1',
    'INSERT<conflict> INTO <table>(b) SELECT b FROM <source> LIMIT 5',
    'UPDATE<conflict> <table> SET <column> = <value><where><returning>',
    'UPDATE<conflict> <table> SET a = a + 1<where>',
    'DELETE FROM <table><where><returning>',
  ],
  // A write that nearly always succeeds, and a read of other pages.
  detour: [
    'INSERT INTO t1(b) VALUES (<value>)\nSELECT count(*) FROM t2',
    'INSERT INTO t2(b) VALUES (NULL)\nSELECT count(*) FROM t1',
    'INSERT INTO <table>(b) VALUES (NULL)\n<select>',
  ],
  select: [
    'SELECT * FROM <source>',
    'SELECT * FROM <view>',
    'SELECT * FROM <source><where> ORDER BY 1, 2',
    'SELECT count(*), sum(<column>), max(b) FROM <source>',
    'SELECT c FROM t1 JOIN t2 ON t1.a = t2.b ORDER BY 1',
    'SELECT "c" FROM <source>',
    'SELECT count(*) FROM <table> INDEXED BY <index>',
  ],
  query: [
    ...Array<string>(6).fill('<select>'),
    'EXPLAIN QUERY PLAN SELECT * FROM <source> WHERE a = 1 AND b = 1',
    // No join: after DROP INDEX, its order depends on when SQLite has last read the statistics.
    'EXPLAIN QUERY PLAN SELECT * FROM t2 WHERE a = 1 AND b > 1',
    'SELECT type, name, sql FROM sqlite_schema ORDER BY name',
    "SELECT name, type FROM pragma_table_info('<source>')",
    'PRAGMA table_xinfo(<source>)',
    'PRAGMA index_list(<table>)',
    'PRAGMA index_info(<index>)',
    'PRAGMA foreign_key_list(<table>)',
    'PRAGMA foreign_key_check(<table>)',
    'PRAGMA user_version',
  ],
  ofRequest: [
    'defer_foreign_keys',
    'defer_foreign_keys',
    'case_sensitive_like',
    'ignore_check_constraints',
    'legacy_alter_table',
    'reverse_unordered_selects',
  ],
  pragma: [
    'PRAGMA foreign_keys',
    'PRAGMA recursive_triggers',
    'PRAGMA foreign_keys = <switch>',
    'PRAGMA recursive_triggers = <switch>',
    'PRAGMA user_version = <small>',
    'PRAGMA <ofRequest> = <switch>',
    'PRAGMA <ofRequest> = <switch>',
  ],
  control: [
    'BEGIN',
    'BEGIN IMMEDIATE',
    'COMMIT',
    'COMMIT',
    'END',
    'ROLLBACK',
    'SAVEPOINT <savepoint>',
    'RELEASE <savepoint>',
    'ROLLBACK TO <savepoint>',
  ],

  // A statement that neither begins nor ends a transaction.
  plain: [
    '<define>',
    '<define>',
    '<define>',
    '<change>',
    '<change>',
    '<change>',
    '<change>',
    '<query>',
    '<query>',
    '<pragma>',
  ],
  replace: [
    'DROP INDEX IF EXISTS i1\nCREATE INDEX i1 ON t1(<column>)',
    'DROP TRIGGER IF EXISTS g1\nCREATE TRIGGER g1 AFTER INSERT ON t2 BEGIN <triggered>; END',
    'DROP VIEW IF EXISTS v1\nCREATE VIEW v1 AS SELECT <small> AS a, <value> AS b',
    'DROP TABLE IF EXISTS t3\nCREATE TABLE t3<shape>',
  ],
  // The SQL texts of a request, one on each line.
  batch: [
    '<plain>',
    '<plain>',
    '<plain>',
    '<plain>\n<batch>',
    '<plain>\n<batch>',
    '<plain>; <plain>',
    '<replace>',
    '<change>\nSELECT changes(), last_insert_rowid()',
    '<detour>\n<change>',
  ],
  write: [
    ...Array<string>(8).fill('<batch>'),
    '<control>',
    '<control>',
    '<control>\n<write>',
    '<batch>\n<control>',
    'BEGIN\n<batch>\nCOMMIT',
    'BEGIN\n<detour>\nROLLBACK\n<batch>',
    'BEGIN\n<detour>\nROLLBACK',
    '<pragma>\nBEGIN\n<batch>',
    '<batch>\nCOMMIT',
    'COMMIT',
    'SAVEPOINT s1\n<batch>\nROLLBACK TO s1\n<batch>\nRELEASE s1',
    'PRAGMA defer_foreign_keys = ON\nBEGIN\nINSERT INTO t2(b) VALUES (<small>)\n<write>',
  ],
  read: ['<query>', '<query>', '<query>\n<read>'],
};

/**
 * Returns the SQL texts of a request. A `batch` has no transaction statements, a `write` may have
 * any statement, and a `read` changes nothing.
 */
export function randomTexts(random: Random, kind: 'batch' | 'write' | 'read'): string[] {
  return expand(random, kind).split('\n');
}

function expand(random: Random, rule: string): string {
  const alternatives = GRAMMAR[rule] ?? [];
  const chosen = alternatives[below(random, alternatives.length)];
  if (chosen === undefined) throw new Error(`The grammar has no rule ${rule}`);
  return chosen.replaceAll(/<(\w+)>/g, (_, name: string) => expand(random, name));
}
