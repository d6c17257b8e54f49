import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';

import type { Job } from './plan.ts';
import { runJobs } from './schedule.ts';

for (const [cores, idleCores, expected] of [
  [2, 0.1, 2],
  [2, 1.5, 4],
  [6, 0.1, 6],
] as const) {
  test(`runJobs() runs ${expected} jobs if ${idleCores} of ${cores} cores are idle`, async () => {
    const jobs = Array.from('abcdefg', (file): Job => ({ kind: 'units', files: [file] }));
    const ended: Job[] = [];
    let running = 0;
    let runningMax = 0;
    const run = async (job: Job): Promise<void> => {
      running++;
      runningMax = Math.max(runningMax, running);
      for (let turn = 0; turn < 10; turn++) await setImmediate();
      running--;
      ended.push(job);
    };
    await runJobs(jobs, run, { cores, idleCores: () => setImmediate(idleCores) });
    assert.equal(runningMax, expected);
    assert.deepEqual(ended, jobs);
  });
}
