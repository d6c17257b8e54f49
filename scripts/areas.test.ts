import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { PURE } from './areas.ts';
import { ROOT } from './root.ts';

/** Reads a JSON file that has comments on lines of their own. */
function readSettings(name: string) {
  return JSON.parse(readFileSync(join(ROOT, name), 'utf8').replaceAll(/^\s*\/\/.*$/gm, ''));
}

test('the compiler and the linter check the purity of every pure folder', () => {
  assert.deepEqual(readSettings('tsconfig.pure.json').include, [
    'pure-globals.d.ts',
    ...PURE.map((name) => `src/${name}`),
  ]);
  assert.deepEqual(
    readSettings('.oxlintrc.json').overrides[0].files,
    PURE.map((name) => `src/${name}/**/*.ts`),
  );
});
