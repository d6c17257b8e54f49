import assert from 'node:assert/strict';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test, type TestContext } from 'node:test';

import { recordingLogger } from '../../base/pure/logger.suite.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { BackupSchedule, type ScheduleOptions } from './schedule.ts';

test('BackupSchedule.run() only warns if it cannot remove its temporary file', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'quorlite-schedule-'));
  t.after(() => rm(directory, { recursive: true }));
  const lines: string[] = [];
  const plan = { place: { type: 'file', directory }, intervalMs: 1000 };
  // Removing `file` fails because it is a directory.
  const options = { plan, file: directory, logger: recordingLogger(lines) };
  await new BackupSchedule(options as unknown as ScheduleOptions).run(AbortSignal.abort());
  assert.match(lines.join(), /^warn Cannot remove the temporary backup file/);
});

/**
 * Runs the backup schedule on node `self` until one backup has succeeded or failed. Returns the
 * names of the backup files. Node `a` is the leader of the `main` database. `record` is the initial
 * content of the JSON file that identifies the newest backup of `main`.
 */
async function backUpOnce(
  t: TestContext,
  { self = 'a', record = '', others = [] as readonly object[] },
): Promise<readonly string[]> {
  const directory = await mkdtemp(join(tmpdir(), 'quorlite-schedule-'));
  t.after(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, 'main_db.newest.json'), record);
  const main = {
    leader: () => ({ id: 'a' }),
    status: () => ({ group: 1, databaseBytes: 8192 }),
    caughtUp: () => {},
    backup: () => ({ index: 1, pieces: Readable.from([Buffer.from('data')]) }),
  };
  const known = () => [...others, { name: 'main' }];
  const knownAs = (name) => known().find((one) => one.name === name);
  const end = new AbortController();
  await new BackupSchedule({
    plan: { place: { type: 'file', directory }, name: 'db', intervalMs: 1000, databases: ['*'] },
    databases: { main, find: () => main, known, knownAs },
    self,
    file: join(directory, 'backup.tmp'),
    logger: { ...silentLogger, info: () => end.abort(), warn: () => end.abort() },
  } as unknown as ScheduleOptions).run(end.signal);
  return (await readdir(directory)).filter((name) => name.endsWith('_db'));
}

test('BackupSchedule.run() stores a backup if the .newest.json file is malformed', async (t) => {
  for (const record of ['{"obj', 'null', '{}'])
    assert.deepEqual(await backUpOnce(t, { record }), ['main_db']);
});

test('BackupSchedule.run() backs up a chain on its head, not on the leader of main', async (t) => {
  const others = [{ name: 'shop', chain: { order: ['b', 'c'] } }];
  assert.deepEqual(await backUpOnce(t, { self: 'a', others }), ['main_db']);
  assert.deepEqual(await backUpOnce(t, { self: 'b', others }), ['shop_db']);
});
