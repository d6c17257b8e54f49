/** A recorder of sensors, like Home Assistant's: a table with four indexes. */

import { DatabaseSync } from 'node:sqlite';

const FIRST_ROWS = 20_000;

const SCHEMA = `
  CREATE TABLE old (content);
  CREATE TABLE states (id INTEGER PRIMARY KEY, entity, state, at, earlier, context);
  CREATE INDEX by_entity ON states (entity, at);
  CREATE INDEX by_time ON states (at);
  CREATE INDEX by_earlier ON states (earlier);
  CREATE INDEX by_context ON states (context)`;

/** Returns the statement that records readings of some of 200 sensors. */
export function insertReadings(rows: number): string {
  return `INSERT INTO states
    WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
    SELECT NULL, abs(random() % 200), format('%.1f', abs(random() % 999) / 10.0),
      unixepoch('subsec'), (SELECT ifnull(max(id), 0) FROM states) + i - abs(random() % 200),
      unhex(format('%012x%04x', ${Date.now()}, i) || hex(randomblob(8)))
    FROM n`;
}

/** Creates the recorder's database. A table that never changes gives it its size. */
export function createRecording(path: string, megabytes: number): void {
  using database = new DatabaseSync(path);
  database.exec('PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF');
  database.exec(SCHEMA);
  database.exec(insertReadings(FIRST_ROWS));
  for (let added = 0; added < megabytes; added++)
    database.exec('INSERT INTO old VALUES (zeroblob(1000000))');
  database.exec('PRAGMA journal_mode = WAL');
}

/** Opens the database as the recorder does, and returns a function that commits a statement. */
export function openRecording(path: string): (sql: string) => void {
  const database = new DatabaseSync(path);
  database.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL');
  return (sql) => database.exec(sql);
}
