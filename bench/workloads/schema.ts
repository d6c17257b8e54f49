/** Tables and statements that all systems share, so that they do the same work. */
import { SCAN_ROWS } from './workload.ts';

/** A statement as rqlite's API takes it: the text, then its parameters. */
export type Statement = readonly [string, ...(string | number)[]];

/** The statements that create the tables in a new database. */
export const SCHEMA: readonly string[] = [
  'CREATE TABLE person (id INTEGER PRIMARY KEY, name TEXT NOT NULL, age INTEGER NOT NULL)',
  'CREATE TABLE batch (id INTEGER PRIMARY KEY, name TEXT NOT NULL, age INTEGER NOT NULL)',
  'CREATE TABLE item (id INTEGER PRIMARY KEY, name TEXT NOT NULL, age INTEGER NOT NULL)',
  'CREATE TABLE beacon (id INTEGER PRIMARY KEY)',
];

export const INSERT_PERSON = 'INSERT INTO person(name, age) VALUES(?, ?)';
export const INSERT_BATCH = 'INSERT INTO batch(name, age) VALUES(?, ?)';
export const INSERT_BEACON = 'INSERT INTO beacon(id) VALUES(?)';
export const SELECT_ITEM = 'SELECT id, name, age FROM item WHERE id = ?';
export const SELECT_ITEMS = 'SELECT id, name, age FROM item';
export const COUNT_ROWS = 'SELECT (SELECT count(*) FROM person), (SELECT count(*) FROM batch)';
export const SELECT_BEACONS = 'SELECT id FROM beacon';

/** Returns SQL that selects one item, with `id` written into the text instead of bound. */
export function selectItemText(id: number): string {
  return SELECT_ITEM.replace('?', String(id));
}

/** Parameters of the nth insert: a name of 12 characters, and an age. */
export function personOf(n: number): readonly [string, number] {
  return [`name ${String(n % 10_000_000).padStart(7, '0')}`, n % 100];
}

/** Returns the statements that fill the table for the read workloads. */
export function itemStatements(): readonly Statement[] {
  return Array.from({ length: SCAN_ROWS }, (_, n) => [
    'INSERT INTO item(id, name, age) VALUES(?, ?, ?)',
    n + 1,
    ...personOf(n + 1),
  ]);
}

/** The sizes of the two tables of accounts. The larger is ten times quorlite's page memory. */
export const SMALL_ROWS = 1_000_000;
export const LARGE_ROWS = 10_000_000;
const FILL_ROWS = 250_000;

export const LONG_SCAN: string =
  `SELECT count(*), sum(balance), max(length(note)) FROM account${SMALL_ROWS} ` +
  'WHERE balance % 7 < 3';

/** Returns the statements that create a table of `rows` accounts, of about 70 bytes each. */
export function accountStatements(rows: number): readonly string[] {
  const fill = (first: number): string =>
    `WITH RECURSIVE n(i) AS (SELECT ${first} UNION ALL SELECT i + 1 FROM n LIMIT ${FILL_ROWS}) ` +
    `INSERT INTO account${rows} SELECT i, i % 1000, printf('%056d', i) FROM n`;
  return [
    `CREATE TABLE account${rows} (id INTEGER PRIMARY KEY, balance INTEGER, note TEXT)`,
    ...Array.from({ length: rows / FILL_ROWS }, (_, part) => fill(1 + part * FILL_ROWS)),
  ];
}
