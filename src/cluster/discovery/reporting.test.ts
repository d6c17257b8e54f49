import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';

import { WatchedProblems } from '../../base/pure/problems/list.suite.ts';
import { mockTimers } from '../../base/system/mock-timers.suite.ts';
import type { DiscoveredNode, Discovery } from './discovery.ts';
import { keepReporting } from './reporting.ts';
import { nodeOf } from './store.suite.ts';

test('keepReporting() reports a leader at once and then at an interval', async (context) => {
  mockTimers(context);
  const reports: string[] = [];
  let fails = false;
  let leader: DiscoveredNode | null = null;
  const discovery: Discovery = {
    mode: 'etcd-kv',
    find: () => Promise.reject(new Error('unexpected call')),
    claim: () => Promise.reject(new Error('unexpected call')),
    report: ({ id }) => {
      reports.push(id);
      return fails ? Promise.reject(new Error('gone')) : Promise.resolve();
    },
    status: () => ({}),
  };
  const ending = new AbortController();
  context.after(() => {
    ending.abort();
  });
  const problems = new WatchedProblems();
  const options = { discovery, leader: () => leader, logger: problems.logger };
  const ended = keepReporting(options, ending.signal);
  /** Advances the clock by `seconds` and returns the reports made in that time. */
  const during = async (seconds: number): Promise<string> => {
    reports.length = 0;
    for (let second = 0; second < seconds; second++) {
      context.mock.timers.tick(1000);
      await setImmediate();
    }
    return reports.join(' ');
  };
  assert.equal(await during(5), '');
  leader = nodeOf('a');
  assert.equal(await during(10), 'a');
  assert.equal(await during(10), 'a');
  leader = null;
  assert.equal(await during(10), '');
  leader = nodeOf('b');
  fails = true;
  assert.equal(await during(3), 'b b b');
  assert.match(problems.of('discovery-failing'), /gone/);
  fails = false;
  assert.equal(await during(10), 'b');
  assert.equal(problems.of('discovery-failing'), '');
  ending.abort();
  await ended;
});
