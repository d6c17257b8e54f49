import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkCycles } from './cycles.ts';
import { makeRepository } from './repository.ts';

test('checkCycles() names the files of a cycle, whatever kind of import closes it', () => {
  for (const closing of [
    "import '../a.ts';",
    "import type { A } from '../a.ts';",
    "export { a } from '../a.ts';",
    "const run = async () => (await import('../a.ts')).a();",
    "type A = typeof import('../a.ts');",
  ]) {
    const repository = makeRepository({
      'src/main.ts': "import './a.ts';",
      'src/a.ts': "import './b.ts';",
      'src/b.ts': "import './x/c.ts';",
      'src/x/c.ts': `\n${closing}`,
    });
    const message =
      'import cycle src/x/c.ts -> src/a.ts -> src/b.ts -> src/x/c.ts: move what they share to a ' +
      'file of its own';
    assert.deepEqual(checkCycles(repository), [{ file: 'src/x/c.ts', line: 2, message }]);
  }
});

test('checkCycles() accepts two ways to one file, and a path that is no import', () => {
  const repository = makeRepository({
    'src/a.ts': "import './b.ts';\nimport './c.ts';",
    'src/b.ts': "import './c.ts';",
    'src/c.ts': "new URL('./a.ts', import.meta.url); // import './a.ts';",
  });
  assert.deepEqual(checkCycles(repository), []);
});
