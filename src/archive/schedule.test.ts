import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { recordingLogger } from '../base/logger.suite.ts';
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
