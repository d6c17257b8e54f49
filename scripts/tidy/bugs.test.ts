import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkBugs } from './bugs.ts';
import { makeRepository } from './repository.ts';

/**
 * Runs `checkBugs` on a fake repository. Its regressions.md lists the bug ids E1 and L13. Its only
 * test has the bug ids `cited` in its title.
 */
function findings(cited: string): string[] {
  const repository = makeRepository({
    'docs/internals/regressions.md': '| | what |\n| --- | --- |\n| E1, L13 | one source |\n',
    'src/a.test.ts': `import '';\ntest('${cited}: a node does this', () => {});\n`,
  });
  return checkBugs(repository).map(({ file, line, message }) => `${file}:${line} ${message}`);
}

test('checkBugs() passes when tests and regressions.md name the same bugs', () => {
  assert.deepEqual(findings('L13, E1'), []);
});

test('checkBugs() reports bugs that are missing from regressions.md or from the tests', () => {
  assert.deepEqual(findings('E1, R2'), [
    'src/a.test.ts:2 describe bug R2 in docs/internals/regressions.md',
    'docs/internals/regressions.md:3 no test title cites bug L13: cite it, or delete it here',
  ]);
});
