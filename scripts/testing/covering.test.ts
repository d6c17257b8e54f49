import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ROOT } from '../root.ts';
import { coveringTests } from './covering.ts';
import { NamedPaths } from './named-paths.ts';

const NAMED = {
  'a/a.test.ts': ['docs/a.md', 'src/base/errors.ts'],
  'b/b.test.ts': ['src/base/errors.ts'],
  'b/helper.ts': ['src/mount/calls.ts'],
  'c/c.test.ts': [],
};
const tests = Object.keys(NAMED).filter((path) => path.endsWith('.test.ts'));
const names = { files: new Set(Object.keys(NAMED)), namedBy: (file) => NAMED[file] };
const history = [
  ['c/c.test.ts', 'src/archive/writer.ts', 'CHANGELOG.md'],
  ['a/a.test.ts', ...Array.from({ length: 40 }, (_, at) => `src/renamed/${at}.ts`)],
];

for (const [changed, expected] of [
  ['b/helper.ts', 'b'],
  ['src/mount/calls.ts', 'b'],
  ['src/mount/new.ts', 'b'],
  ['src/archive/writer.ts', 'c'],
  ['src/base/errors.ts src/archive/writer.ts', 'cab'],
  ['src/archive/writer.ts b/b.test.ts', 'bc'],
  ['src/mount/new/deep.ts', 'b'],
  ['CHANGELOG.md', 'a'],
  ['src/renamed/1.ts b/other.test.ts', ''],
])
  test(`coveringTests() gives "${expected}" for ${changed}`, () => {
    const covering = coveringTests(tests, { changed: changed.split(' '), history, names });
    assert.equal(covering.map((path) => path[0]).join(''), expected);
  });

test('NamedPaths finds imports, pages and the files that deliberate bugs edit', () => {
  const real = new NamedPaths(ROOT);
  assert(real.namedBy('scripts/test.ts').includes('scripts/testing/plan.ts'));
  assert(real.namedBy('test/platforms/system-page.ts').includes('docs/reference/system.md'));
  assert(real.namedBy('sim/cluster/database-bugs.ts').includes('src/cluster/control/agent.ts'));
});
