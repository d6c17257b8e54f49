import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';
import { CONFIRMED_READ } from './programs.ts';

test('the source has exactly one place for the patch of the broken node', () => {
  const source = readFileSync(`${ROOT}/src/database/requests/read.ts`, 'utf8');
  assert.equal(source.match(new RegExp(CONFIRMED_READ, 'g'))?.length, 1);
});
