import assert from 'node:assert/strict';
import { test } from 'node:test';

import { repeatingTests } from './repeated.ts';

test('repeatingTests() finds a call in a test, and in the helpers that it imports', () => {
  const files = {
    'test/soak.ts': 'export function repetitions() {}',
    'test/a/trial.ts': "import { repetitions } from '../soak.ts';\nrepetitions({});",
    'test/a/outer.ts': "import {\n  type A,\n  b,\n} from './trial.ts';",
    'test/own.test.ts': 'const n = repetitions({});',
    'test/deep.test.ts': "import { c } from './a/outer.ts';",
    'test/late.test.ts': "const { b } = await import('./a/trial.ts');",
    'test/types.test.ts': "import type { A } from './a/trial.ts';",
    'test/none.test.ts': "import './soak.ts';\nimport { open } from '../src/index.ts';",
  };
  const tests = Object.keys(files).filter((path) => path.endsWith('.test.ts'));
  assert.deepEqual(
    repeatingTests(tests, (path) => files[path] ?? assert.fail(path)),
    ['test/own.test.ts', 'test/deep.test.ts', 'test/late.test.ts'],
  );
});
