import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';

import { fakeProc, MARK } from './fake-proc.suite.ts';
import { JobProcesses } from './job-processes.ts';

test('JobProcesses names a daemon, but no helper that ends just after the job', async (t) => {
  const job = new JobProcesses(MARK, null);
  const helper = { tag: job.tag, state: 'S' };
  fakeProc(t, { helper, daemon: { tag: job.tag }, other: { mark: MARK } });
  t.mock.method(fs, 'readlinkSync', () => String(process.pid));
  setImmediate(() => {
    helper.state = 'Z';
  });
  const names = (await job.close()).map(({ name }) => name);
  assert.deepEqual(names, ['daemon']);
});
