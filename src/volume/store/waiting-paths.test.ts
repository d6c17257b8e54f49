import assert from 'node:assert/strict';
import { test } from 'node:test';

import { WaitingPaths } from './waiting-paths.ts';

test('a directory is shown only if its waits are spread over several paths', () => {
  const paths = new WaitingPaths();
  paths.add('var/cache/a', 1);
  paths.add('var/cache/b', 2);
  paths.add('logs/access.log', 5);
  assert.deepEqual(
    paths.longest.map(({ path, waitedMs }) => `${path} ${waitedMs}`),
    ['logs/access.log 5', 'var/cache/ 3', 'var/cache/b 2', 'var/cache/a 1'],
  );
});

test('a path that keeps waiting is found among countless others, also if it comes late', () => {
  const paths = new WaitingPaths();
  for (let at = 0; at < 5000; at++) paths.add(`old-${at}`, 30);
  for (let at = 0; at < 50_000; at++) paths.add(at % 100 === 0 ? 'log' : `cache/${at}`, 1);
  const [first, second, ...rest] = paths.longest;
  assert.deepEqual([first?.path, second?.path, rest.length], ['cache/', 'log', 8]);
  assert.ok(Number(second?.waits) > 400 && Number(second?.waits) <= 500);
  assert.ok(!rest.some(({ path }) => path === 'old-0'));
});
