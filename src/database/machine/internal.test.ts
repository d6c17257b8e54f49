import assert from 'node:assert/strict';
import { test } from 'node:test';

import { clock, TestNode } from './group.suite.ts';

const COUNT = `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 70)
  SELECT count(*) FROM n`;

test('on a starved node, a short statement needs a worker unless it is internal', (t) => {
  let nowMs = clock.now();
  t.mock.method(clock, 'now', () => (nowMs += 100));
  const jobs = [false, true].map((isInternal) => {
    const node = new TestNode({ isInternal });
    const { mock } = t.mock.method(node.work, 'read');
    assert.equal(node.value(COUNT), 70);
    return mock.callCount();
  });
  assert.deepEqual(jobs, [1, 0]);
});
