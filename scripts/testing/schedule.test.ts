import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';

import { type Job, jobsOf, runJobs } from './schedule.ts';

test('jobsOf() has each file once: units, tests that wait, then the longest', () => {
  const integration = ['cluster/dev', 'fault/bulk', 'fault/kill', 'library/live'].map(
    (name) => `test/${name}.test.ts`,
  );
  const jobs = jobsOf({ simulated: [], units: [['a', 'b'], []], integration, flags: [] });
  assert.deepEqual(
    jobs.map(({ files, jobsMax }) => `${files.join()} ${jobsMax}`),
    [
      'a,b 3',
      'test/library/live.test.ts 3',
      'test/fault/kill.test.ts 2',
      'test/cluster/dev.test.ts 2',
      'test/fault/bulk.test.ts 2',
    ],
  );
});

test('runJobs() runs as many jobs at once as each of them allows', async () => {
  const jobs = [3, 3, 3, 3, 2, 3].map((jobsMax): Job => ({ kind: 'units', files: [], jobsMax }));
  const seen: number[] = [];
  let running = 0;
  await runJobs(jobs, async () => {
    seen.push(++running);
    await setImmediate();
    running--;
  });
  assert.deepEqual(seen, [1, 2, 3, 3, 2, 2]);
  assert.equal(running, 0);
});
