import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { listFiles } from '../files.ts';
import { ROOT } from '../root.ts';
import { filesOfList, listOf } from './lists.ts';
import { listTests } from './tiers.ts';

test('listOf() goes by the path, and keeps each quick file on the first list', () => {
  assert.equal(listOf({ path: 'test/new/a.test.ts', tier: 'long' }), 'first');
  assert.equal(listOf({ path: 'test/releases/a.test.ts', tier: 'long' }), 'second');
  assert.equal(listOf({ path: 'test/releases/a.test.ts', tier: 'quick' }), 'first');
  assert.equal(listOf({ path: 'test/services/a.test.ts', tier: 'service' }), 'release');
});

test('filesOfList() gives each file of CI to one list, and refuses other lists', () => {
  const files = listTests('');
  const listed = ['first', 'second'].flatMap((list) => filesOfList(list, files));
  assert.deepEqual(new Set(listed), new Set(files.filter(({ tier }) => tier !== 'service')));
  assert.equal(new Set(listed).size, listed.length);
  assert.throws(() => filesOfList('', files), /--list=first or --list=second/);
});

test('no file has tests under a name that the lists would miss', () => {
  const missed = listFiles(ROOT)
    .filter((path) => /\.[cm]?[jt]sx?$/.test(path) && !/^build\/|\.test\.ts$/.test(path))
    .filter(
      (path) =>
        /\.(?:test|spec)\.\w+$/.test(path) ||
        /^(?:test|it|describe|isolatedTest)\(/m.test(readFileSync(join(ROOT, path), 'utf8')),
    );
  assert.deepEqual(missed, [], 'The name of a test file must end in .test.ts');
});
