/** The ways in which the applications of an ageing run keep their records in a folder. */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';

import { must } from '../../../src/base/pure/assert.ts';
import { BUSY_EVERY_MS_MAX, type VolumePlan } from './plan.ts';

/** Numbered records. Each change can be repeated after a crash. */
export interface RecordStore {
  /** Returns when the record is durable. */
  write(number: number, content: Buffer): void;
  /** Deletes records below `oldest`. `next` is the number that is written next. */
  purge(range: { readonly oldest: number; readonly next: number }): void;
  /** Returns all records. @throws {Error} if a database is damaged */
  read(): Map<number, Buffer>;
  close(): void;
}

const SEVERAL_DATABASES = 4;

/** With SQLite's usual limit, the WAL of a rare writer would still be growing after two hours. */
const USUAL_WAL_PAGES = 1000;
const RARE_WAL_PAGES = 100;

/** Opens the store, and creates its files if the folder is empty. */
export function openRecordStore(plan: VolumePlan, folder: string): RecordStore {
  if (plan.kind === 'files') return fileStore(folder);
  if (plan.kind === 'log') return logStore(folder);
  return sqliteStore(plan, folder);
}

/** Returns the content of a record. It does not compress. */
export function recordOf({ name, recordBytes }: VolumePlan, number: number): Buffer {
  return createHash('shake128', { outputLength: recordBytes }).update(`${name} ${number}`).digest();
}

function sqliteStore(plan: VolumePlan, folder: string): RecordStore {
  const length = plan.kind === 'databases' ? SEVERAL_DATABASES : 1;
  using opening = new DisposableStack();
  const databases = Array.from({ length }, (_, at) =>
    opening.use(new DatabaseSync(join(folder, `app${at}.db`))),
  );
  for (const database of databases) prepare(database, plan);
  const opened = opening.move();
  return {
    write(number, content) {
      const database = must(databases[number % length], () => `No database for ${number}`);
      database.prepare('REPLACE INTO record VALUES (?, random(), ?)').run(number, content);
    },
    purge({ oldest }) {
      for (const one of databases) one.prepare('DELETE FROM record WHERE id < ?').run(oldest);
    },
    read: () => new Map(databases.flatMap(readRows)),
    close: () => opened.dispose(),
  };
}

function prepare(database: DatabaseSync, { kind, baseMib, everyMs }: VolumePlan): void {
  database.exec(`
    PRAGMA journal_mode = ${kind === 'rollback' ? 'DELETE' : 'WAL'};
    PRAGMA synchronous = EXTRA;
    PRAGMA wal_autocheckpoint = ${everyMs > BUSY_EVERY_MS_MAX ? RARE_WAL_PAGES : USUAL_WAL_PAGES};
    CREATE TABLE IF NOT EXISTS record (id INTEGER PRIMARY KEY, token INTEGER UNIQUE, content BLOB);
    CREATE TABLE IF NOT EXISTS base AS
      WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${baseMib * 1024})
      SELECT randomblob(1000) AS content FROM n`);
}

function readRows(database: DatabaseSync): [number, Buffer][] {
  const integrity = String(database.prepare('PRAGMA integrity_check').get()?.['integrity_check']);
  if (integrity !== 'ok') throw new Error(`The database is damaged: ${integrity}`);
  const rows = database.prepare('SELECT id, content FROM record').all();
  return rows.map(({ id, content }) => [Number(id), Buffer.from(content as Uint8Array)]);
}

/** Each record is a file with a new name. */
function fileStore(folder: string): RecordStore {
  const pathOf = (number: number): string => join(folder, String(number));
  return {
    write(number, content) {
      const temporary = `${pathOf(number)}.tmp`;
      fs.writeFileSync(temporary, content, { flush: true });
      fs.renameSync(temporary, pathOf(number));
      syncFolder(folder);
    },
    purge: ({ oldest }) => removeBelow(folder, oldest),
    read: () => new Map(numbersIn(folder).map((one) => [one, fs.readFileSync(pathOf(one))])),
    close() {},
  };
}

/** Each record is a line. A rotated file is named after the record that follows it. */
function logStore(folder: string): RecordStore {
  const current = join(folder, 'current');
  const open = (): number => {
    const opened = fs.openSync(current, 'a');
    syncFolder(folder);
    return opened;
  };
  let file = open();
  return {
    write(number, content) {
      // The line break comes first, because a crash can leave half a line.
      fs.appendFileSync(file, `\n${number} ${content.toString('base64')}`);
      fs.fdatasyncSync(file);
    },
    purge({ oldest, next }) {
      const rotated = join(folder, String(next));
      if (!fs.existsSync(rotated)) fs.renameSync(current, rotated);
      const former = file;
      file = open();
      fs.closeSync(former);
      removeBelow(folder, oldest);
    },
    read() {
      const paths = [...numbersIn(folder).map((one) => join(folder, String(one))), current];
      const text = paths.map((path) => fs.readFileSync(path, 'latin1')).join('');
      const lines = [...text.matchAll(/^(\d+) (.*)$/gm)];
      return new Map(
        lines.map((line) => [Number(line[1]), Buffer.from(String(line[2]), 'base64')]),
      );
    },
    close: () => fs.closeSync(file),
  };
}

function numbersIn(folder: string): number[] {
  const numbers = fs.readdirSync(folder).map(Number).filter(Number.isInteger);
  return numbers.toSorted((a, b) => a - b);
}

function removeBelow(folder: string, oldest: number): void {
  for (const number of numbersIn(folder))
    if (number < oldest) fs.unlinkSync(join(folder, String(number)));
}

function syncFolder(folder: string): void {
  const file = fs.openSync(folder, 'r');
  try {
    fs.fsyncSync(file);
  } finally {
    fs.closeSync(file);
  }
}
