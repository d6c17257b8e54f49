import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { listFiles } from '../files.ts';
import { ROOT } from '../root.ts';
import { filesOfList, listOf } from './lists.ts';
import { NamedPaths } from './named-paths.ts';
import { listTests } from './tiers.ts';

test('listOf() keeps the tests that would catch lost data on the first list', () => {
  for (const [path, tier, text, list] of [
    ['src/a.test.ts', 'long', '', 'first'],
    ['sim/cluster/proof/stories.test.ts', 'long', '', 'first'],
    ['test/fault/a.test.ts', 'long', '', 'first'],
    ['test/new/a.test.ts', 'quick', '', 'first'],
    ['test/new/a.test.ts', 'long', '// Tier: long\n// Guards data: a node dies.\n', 'first'],
    ['test/new/a.test.ts', 'long', '// Tier: long\n', 'second'],
    ['sim/cluster/proof/bugs.test.ts', 'long', '', 'second'],
    ['test/services/a.test.ts', 'service', '// Guards data: a node dies.\n', 'release'],
  ] as const)
    assert.equal(listOf({ path, tier }, text), list, path);
});

test('filesOfList() gives each file of CI to one list, and refuses other lists', () => {
  const files = listTests('');
  const listed = ['first', 'second'].flatMap((list) => filesOfList(list, files));
  assert.deepEqual(new Set(listed), new Set(files.filter(({ tier }) => tier !== 'service')));
  assert.equal(new Set(listed).size, listed.length);
  assert.throws(() => filesOfList('', files), /--list=first or --list=second/);
});

test('no file has tests under a name that the lists would miss', () => {
  const names = new NamedPaths(ROOT);
  const imported = new Set(listTests('').flatMap(({ path }) => names.namedBy(path)));
  const missed = listFiles(ROOT)
    .filter((path) => !imported.has(path))
    .filter((path) => /\.[cm]?[jt]sx?$/.test(path) && !/^build\/|\.test\.ts$/.test(path))
    .filter(
      (path) =>
        /\.(?:test|spec)\.\w+$/.test(path) ||
        /^(?:test|it|describe|isolatedTest)\(/m.test(readFileSync(join(ROOT, path), 'utf8')),
    );
  assert.deepEqual(missed, [], 'The name of a test file must end in .test.ts');
});
