import assert from 'node:assert/strict';
import { test } from 'node:test';

import { recordingLogger } from '../../base/pure/logger.suite.ts';
import { ProblemList } from '../../base/pure/problems/list.ts';
import { WorkReports } from './reports.ts';

test('overdue work is in the list and the log, at a size that does not grow', () => {
  let now = 59_000;
  const clock = { now: () => now, calendar: () => now };
  const reports = new WorkReports(clock, () => 'no majority');
  const states = Array.from({ length: 500 }, (_, at) => {
    return { database: `d${at}`, succeededAt: 0, dueSince: 500 - at, error: null };
  });
  reports.sources.set('sinks', { overdueMs: 60_000, states: () => states });
  const lines: string[] = [];
  const list = new ProblemList(recordingLogger(lines), clock);
  list.watch(() => reports.problems());
  const findings = (): string[] => list.current().map(({ message }) => message);
  assert.deepEqual(findings(), []);
  now = 90_000;
  assert.match(findings().join(), /^Overdue for 500 .* d499 has waited 90 s .*1970.*no majority$/);
  assert.equal(findings().length, 1);
  assert.match(lines.join('\n'), /^warn Background work is overdue .*d499.*$/);
  assert.equal(reports.summaries.sinks?.longest.length, 10);
});
