/** The files of the trial's application, and the record of the states that they have had. */

import fs from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';

/** A change of the application, or the state that it has found at a start. */
export interface ApplicationStep {
  /** The result of `stateOf` after the step. */
  readonly state: string;
  readonly beganMs: number;
  /** Null if the step has failed, or still runs. */
  readonly endedMs: number | null;
  /** Whether a majority had the step, and all before it, when it ended. */
  readonly isDurable: boolean;
}

/** A line of the record. A step has one line before it, and one after it. */
export type StepLine =
  | Pick<ApplicationStep, 'state' | 'beganMs'>
  | Pick<ApplicationStep, 'endedMs' | 'isDurable'>;

/** The numbers of the steps that have left something in a SQLite file. */
export interface FileSteps {
  readonly rows: number[];
  /** The steps that wrote the filler. There is one, unless the file has a part of a commit. */
  readonly filler: number[];
}

/** The numbers of the steps that have left something in a folder. */
export interface FolderSteps {
  readonly orders: FileSteps;
  readonly items: FileSteps;
  readonly uploads: number[];
}

/** The application's volume. */
export const SHOP = 'shop';

/** The volume's databases. */
export const SHOP_DATABASES: readonly string[] = [`quorlite-volume-${SHOP}`, 'orders', 'items'];

/** The tables of both SQLite files. */
export const SCHEMA = `CREATE TABLE IF NOT EXISTS row (step INTEGER PRIMARY KEY);
  CREATE TABLE IF NOT EXISTS filler (step, data)`;

/** A new file of this size becomes a blob. */
const UPLOAD_BYTES = 300 * 1024;

/** Returns the content of a step's upload. */
export function uploadOf(step: number): Buffer {
  return Buffer.alloc(UPLOAD_BYTES, `upload ${step};`);
}

/** Reads the application's folder. Throws if a file is damaged. */
export function stepsIn(folder: string): FolderSteps {
  const names = fs.readdirSync(folder).filter((name) => name.startsWith('upload-'));
  const uploads = names.map((name) => Number(name.slice('upload-'.length)));
  for (const step of uploads)
    if (!fs.readFileSync(join(folder, `upload-${step}`)).equals(uploadOf(step)))
      throw new Error(`The upload ${step} has wrong bytes`);
  return {
    orders: stepsInFile(join(folder, 'orders.db')),
    items: stepsInFile(join(folder, 'items.db')),
    uploads: uploads.sort((one, other) => one - other),
  };
}

/** Returns a text that differs for each state. */
export function stateOf({ orders, items, uploads }: FolderSteps): string {
  return `orders ${fileText(orders)}; items ${fileText(items)}; uploads ${uploads.join()}`;
}

/** Reads the record, which the application may be writing. */
export function readSteps(record: string): ApplicationStep[] {
  const steps: ApplicationStep[] = [];
  for (const text of fs.readFileSync(record, 'utf8').split('\n').slice(0, -1)) {
    const line = JSON.parse(text) as StepLine;
    if ('state' in line) steps.push({ ...line, endedMs: null, isDurable: false });
    else Object.assign(steps[steps.length - 1] as ApplicationStep, line);
  }
  return steps;
}

function stepsInFile(path: string): FileSteps {
  if (!fs.existsSync(path)) return { rows: [], filler: [] };
  using database = new DatabaseSync(path);
  const column = (sql: string): unknown[] =>
    database
      .prepare(sql)
      .all()
      .flatMap((row) => Object.values(row));
  const check = column('PRAGMA integrity_check').join();
  if (check !== 'ok') throw new Error(`${path} is damaged: ${check}`);
  if (column('SELECT name FROM sqlite_schema').length === 0) return { rows: [], filler: [] };
  return {
    rows: column('SELECT step FROM row ORDER BY step').map(Number),
    filler: column('SELECT DISTINCT step FROM filler ORDER BY step').map(Number),
  };
}

function fileText({ rows, filler }: FileSteps): string {
  const sum = rows.reduce((total, step) => total + step, 0);
  return `to ${rows.at(-1) ?? 0} (${rows.length} rows, sum ${sum}, filler ${filler.join()})`;
}
