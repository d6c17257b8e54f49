import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test, type TestContext } from 'node:test';

import { accountOf } from '../../base/disk/account.ts';
import { NodeDisk } from '../../base/disk/node-disk.ts';
import { recordingLogger } from '../../base/pure/logger.suite.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { Scope } from '../../base/system/scope.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { Duty } from '../background/duty.ts';
import { openBackupStore } from './open-store.ts';
import { BackupSchedule, type ScheduleOptions } from './schedule.ts';
import { FileSpool } from './spool.ts';

test('FileSpool.clear() only warns if it cannot remove its temporary file', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'quorlite-schedule-'));
  t.after(() => rm(directory, { recursive: true }));
  const lines: string[] = [];
  // Removing it fails because it is a directory.
  await mkdir(join(directory, 'backup.tmp'));
  await new FileSpool(directory, recordingLogger(lines), () => accountOf(new NodeDisk())).clear();
  assert.match(lines.join(), /^warn Cannot remove the temporary backup file/);
});

/**
 * Runs the backup schedule on node `self` until one backup has succeeded or failed. Returns the
 * names of the backup files. Node `a` is the leader of the `main` database.
 */
async function backUpOnce(
  t: TestContext,
  { self = 'a', others = [] as readonly object[] },
): Promise<readonly string[]> {
  const directory = await mkdtemp(join(tmpdir(), 'quorlite-schedule-'));
  t.after(() => rm(directory, { recursive: true }));
  const main = {
    leader: () => ({ id: 'a' }),
    status: () => ({ group: 1, databaseBytes: 8192 }),
    caughtUp: () => {},
    backup: () => ({ index: 1, pieces: Readable.from([Buffer.from('data')]) }),
  };
  const known = () => [...others, { name: 'main' }];
  const knownAs = (name) => known().find((one) => one.name === name);
  const end = new AbortController();
  const named = new Map(
    known().map(({ name, chain }) => [
      name,
      { record: { settings: { protocol: chain && 'chain' } } },
    ]),
  );
  const scheduler = {
    parts: { clock: SYSTEM_CLOCK, node: { id: self }, agent: { named } },
    reports: { sources: new Map() },
    addQueue: () => ({ submit: (_group, task) => task(), stop: () => {} }),
    addDuty: (check) => {
      const duty = new Duty(new Scope({ clock: SYSTEM_CLOCK, logger: silentLogger }), check);
      for (const name of named.keys()) duty.checkIn(name, 0);
      return duty;
    },
  };
  await new BackupSchedule({
    plan: { place: { type: 'file', directory }, name: 'db', intervalMs: 1000, databases: ['*'] },
    databases: { main, find: () => main, known, knownAs, origin: () => ({ clusters: [] }) },
    store: openBackupStore({ type: 'file', directory }, end.signal),
    spool: new FileSpool(directory, silentLogger, () => accountOf(new NodeDisk())),
    logger: { ...silentLogger, info: () => end.abort(), warn: () => end.abort() },
  } as unknown as ScheduleOptions).run(scheduler as never, end.signal);
  return (await readdir(directory)).filter((name) => name.endsWith('_db'));
}

test('BackupSchedule.run() backs up a chain on its head, not on the leader of main', async (t) => {
  const others = [{ name: 'shop', chain: { order: ['b', 'c'] } }];
  assert.deepEqual(await backUpOnce(t, { self: 'a', others }), ['main_db']);
  assert.deepEqual(await backUpOnce(t, { self: 'b', others }), ['shop_db']);
});
