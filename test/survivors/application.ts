// The application of the trial: node application.ts FOLDER RECORD strict|fsync LARGE_BYTES
// It repeats four steps: an upload, a commit to each of two SQLite files, and the deletion of an
// old upload. It notes each step in RECORD, which is outside the volume.

import fs from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as delay } from 'node:timers/promises';

import { readSteps, SCHEMA, stateOf, type StepLine, stepsIn, uploadOf } from './states.ts';

const PAUSE_MS = 70;
const UPLOADS_MAX = 3;

/** A few commits of this size fill the shortest log. */
const COMMIT_BYTES = 16_000;
const FILLER_ROW_BYTES = 4000;
const STEPS_PER_LARGE_COMMIT = 16;

const [folder = '', record = '', durability, largeBytes] = process.argv.slice(2);
const earlier = readSteps(record);
const found = stepsIn(folder);
// A load or a restore has made this state at some time since the last step.
note({ state: stateOf(found), beganMs: earlier.at(-1)?.beganMs ?? 0 });
const files = { orders: open('orders', 'NORMAL'), items: open('items', 'FULL') };

// No number is used twice, even after a restore.
for (let step = 4 * (earlier.length + 1); ; step += 4) {
  await upload(step);
  await commit('orders', step + 1);
  await commit('items', step + 2);
  if (found.uploads.length > UPLOADS_MAX) await deleteUpload();
}

function open(name: string, synchronous: string): DatabaseSync {
  const database = new DatabaseSync(join(folder, `${name}.db`));
  database.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = ${synchronous};
    BEGIN; ${SCHEMA}; COMMIT`);
  return database;
}

async function upload(step: number): Promise<void> {
  found.uploads.push(step);
  await take({ syncs: false }, () => {
    fs.writeFileSync(join(folder, 'incoming'), uploadOf(step));
    fs.renameSync(join(folder, 'incoming'), join(folder, `upload-${step}`));
  });
}

async function commit(name: keyof typeof files, step: number): Promise<void> {
  const isLarge = step % STEPS_PER_LARGE_COMMIT === 1;
  const bytes = Math.max(COMMIT_BYTES, isLarge ? Number(largeBytes) : 0);
  found[name].rows.push(step);
  found[name].filler.splice(0, Infinity, step);
  const sql = `BEGIN; INSERT INTO row VALUES (${step}); DELETE FROM filler;
    WITH RECURSIVE n (i) AS
      (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${bytes / FILLER_ROW_BYTES})
    INSERT INTO filler SELECT ${step}, randomblob(${FILLER_ROW_BYTES}) FROM n; COMMIT`;
  await take({ syncs: name === 'items' }, () => files[name].exec(sql));
}

async function deleteUpload(): Promise<void> {
  const step = found.uploads.shift();
  await take({ syncs: false }, () => fs.unlinkSync(join(folder, `upload-${step}`)));
}

/** Makes the change that leads to `found`. After a failure, the node restarts this program. */
async function take({ syncs }: { syncs: boolean }, change: () => void): Promise<void> {
  note({ state: stateOf(found), beganMs: Date.now() });
  change();
  note({ endedMs: Date.now(), isDurable: syncs || durability === 'strict' });
  await delay(PAUSE_MS);
}

function note(line: StepLine): void {
  fs.appendFileSync(record, `${JSON.stringify(line)}\n`);
}
