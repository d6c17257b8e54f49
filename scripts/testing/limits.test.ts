// The limits of the stored CPU times. CI compares each run with those times.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { readCpuSeconds, secondsOf } from './cpu-seconds.ts';
import { filesOfList } from './lists.ts';
import { listTests } from './tiers.ts';

const FILE_SECONDS_MAX = 75;

/** These files run all stories and all bugs, so only their lists limit them. */
const WHOLE_TABLES = /^sim\/cluster\/proof\/(?:stories|bugs)\.test\.ts$/;

/** For the long files of each list. At its limit, `.ci/run` takes less than 40 minutes. */
const LIST_MINUTES_MAX = { first: 64, second: 90 };

const times = readCpuSeconds();
const files = listTests('').filter(({ tier }) => tier === 'long');

test('each long file has a stored CPU time, and no other file has', () => {
  const paths = files.map(({ path }) => path);
  assert.deepEqual([...times.keys()], paths, 'Run: npm test -- --record FILE');
});

test('no file takes more CPU time than its limit', () => {
  const costly = [...times].filter(
    ([path, seconds]) => seconds > FILE_SECONDS_MAX && !WHOLE_TABLES.test(path),
  );
  assert.deepEqual(costly, [], 'See "The cost of a test" in docs/internals/TESTING.md');
});

test('no list takes more CPU time than its limit', () => {
  for (const [list, minutesMax] of Object.entries(LIST_MINUTES_MAX)) {
    const paths = filesOfList(list, files).map(({ path }) => path);
    const minutes = secondsOf(paths, times) / 60;
    assert(minutes <= minutesMax, `The ${list} list takes ${minutes.toFixed(1)} CPU minutes`);
  }
});
