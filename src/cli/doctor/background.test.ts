import assert from 'node:assert/strict';
import { test } from 'node:test';

import { recordingLogger } from '../../base/pure/logger.suite.ts';
import { WorkReports } from '../../cluster/background/reports.ts';
import { judgeBackground } from './background.ts';

test('overdue work is in the findings and the log, at a size that does not grow', () => {
  let now = 59_000;
  const reports = new WorkReports({ now: () => now, calendar: () => now }, () => 'no majority');
  const states = Array.from({ length: 500 }, (_, at) => {
    return { database: `d${at}`, succeededAt: 0, dueSince: 500 - at, error: null };
  });
  reports.sources.set('sinks', { overdueMs: 60_000, states: () => states });
  const lines: string[] = [];
  const findings = (): string[] => {
    reports.log(recordingLogger(lines));
    const status = { store: { node_id: 'n1' }, background: { all: reports.summaries } };
    return judgeBackground([{ status }] as never).map(({ message }) => message);
  };
  assert.deepEqual(findings(), []);
  now = 90_000;
  assert.match(findings().join(), /^Overdue for 500 .* d499 has waited 90 s .*1970.*no majority$/);
  assert.equal(findings().length, 1);
  assert.match(lines.join('\n'), /^warn Background work is overdue .*d499.*$/);
  assert.equal(reports.summaries.sinks?.longest.length, 10);
});
