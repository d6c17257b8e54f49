// Restores the sidecar's own tables after a tool has dropped some, as one does that compares the
// file with the application's models. Until then the triggers fail, and with them all writes.

import { DatabaseSync } from 'node:sqlite';

import { quoted } from '../../../sqlite/text/quote.ts';
import { loadTracked, saveTracked, type Tracked } from '../schema/tracked.ts';
import type { AppFile } from './app-file.ts';
import {
  CONFLICTS,
  CREATE_TABLES,
  FILE_VERSION,
  LOG,
  OBJECTS,
  OUTBOX,
  PREFIX,
  STATE,
  UPGRADE_TABLES,
  VERSIONS,
  WAITING,
} from './layout.ts';

/** What a running sidecar remembers of its tables. */
export interface Remembered {
  readonly state: readonly (readonly [key: string, value: string])[];
  readonly tracked: readonly Tracked[];
}

/** What the operator is told that each table held. */
const LOSSES = new Map([
  [LOG, 'the order of unsent changes'],
  [OUTBOX, 'the order of unsent changes'],
  [CONFLICTS, 'the saved conflicts'],
]);

const LOST_VERSIONS =
  "the rows' versions, so unsent updates become conflicts and deleted rows may return";

/** Whether a sidecar has used the file, as opposed to Marmot, whose names are alike. */
export function hasRemainder(file: AppFile): boolean {
  const sql = `SELECT 1 FROM sqlite_schema WHERE name IN (?, ?, ?, ?, ?, ?)
    OR (name GLOB '${PREFIX}*' AND sql LIKE '%slot, type, julian_day%')`;
  return file.number(sql, STATE, OBJECTS, VERSIONS, OUTBOX, WAITING, CONFLICTS) === 1;
}

/** Creates the missing tables. Returns a warning that says what is lost. Needs the write lock. */
export function repair(file: AppFile, remembered: Remembered): string {
  const lost = createMissing(file);
  const has = (...tables: string[]): boolean => tables.every((table) => !lost.includes(table));
  if (!has(STATE)) {
    for (const row of remembered.state) file.run(`INSERT INTO ${STATE} VALUES (?, ?)`, ...row);
    file.set('version', FILE_VERSION);
  }
  if (!has(OBJECTS)) for (const one of remembered.tracked) saveTracked(file, one);
  if (!has(OBJECTS) && remembered.tracked.length === 0) dropCaptures(file);
  // The file of a tenure counts in all: it learns the versions again, and sends what differs.
  const isSole = file.get('tenure') !== null;
  const lacksVersions = !has(STATE, OBJECTS, VERSIONS, WAITING) || (isSole && !has(LOG, OUTBOX));
  if (lacksVersions) {
    file.exec(`DELETE FROM ${VERSIONS}; DELETE FROM ${WAITING}`);
    if (isSole) file.exec(`DELETE FROM ${OUTBOX}`);
    file.set('applied', []);
  }
  for (const one of loadTracked(file)) {
    // New triggers widen the log.
    if (one.capture !== '') one.capture = 'lost';
    one.needsResend ||= !has(OUTBOX) && !lacksVersions;
    saveTracked(file, one);
  }
  const losses = new Set(lost.flatMap((table) => LOSSES.get(table) ?? []));
  if (lacksVersions && !isSole) losses.add(LOST_VERSIONS);
  return (
    `Another program has dropped ${lost.join(', ')}. The sidecar has created them again, and ` +
    `compares all rows. Lost: ${[...losses].join('; ') || 'nothing'}. ` +
    `Make migration tools ignore the tables that begin with ${PREFIX}`
  );
}

/** Whether the warning of a repair names something that is gone for good. */
export function namesLoss(warning: string): boolean {
  return [...LOSSES.values(), LOST_VERSIONS].some((loss) => warning.includes(loss));
}

function createMissing(file: AppFile): readonly string[] {
  const present = new Set(file.all<[string]>('SELECT name FROM sqlite_schema').flat());
  using model = new DatabaseSync(':memory:');
  model.exec(CREATE_TABLES);
  if (!present.has(STATE) || file.get('version') !== 1) model.exec(UPGRADE_TABLES);
  const all = model.prepare('SELECT type, name, sql FROM sqlite_schema WHERE sql NOT NULL').all();
  const missing = all.filter(({ name }) => !present.has(String(name)));
  for (const { sql } of missing) file.exec(String(sql));
  return missing.map(({ name }) => String(name));
}

/** The triggers and the log name tables by their slots, which are no longer known. */
function dropCaptures(file: AppFile): void {
  const sql = `SELECT type, name FROM sqlite_schema
    WHERE name GLOB '${PREFIX}*_change_log*' AND name != '${LOG}'`;
  for (const [type, name] of file.all<[string, string]>(sql))
    file.exec(`DROP ${type} IF EXISTS ${quoted(name)}`);
  file.exec(`DELETE FROM ${LOG}`);
}
