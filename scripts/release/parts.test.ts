import assert from 'node:assert/strict';
import { test } from 'node:test';

import { listTests } from '../testing/tiers.ts';
import { chooseParts } from './choice.ts';
import { releaseParts } from './parts.ts';

const tests = listTests('');
const parts = releaseParts(tests);

function chosenBy(only: string[], skip: string[]): string[] {
  return chooseParts(parts, { only, skip }).chosen.map(({ name }) => name);
}

test('each test file runs in one part', () => {
  const roots = parts.flatMap(({ command }) => /npm test -- --ci (\S+)/.exec(command)?.[1] ?? []);
  for (const { path } of tests)
    assert.equal(roots.filter((root) => `${path}/`.startsWith(`${root}/`)).length, 1, path);
});

test('each part has its own name, and comes after what it needs', () => {
  const earlier = new Set<string>();
  for (const { name, needs } of parts) {
    assert(!earlier.has(name) && earlier.isSupersetOf(new Set(needs)), name);
    earlier.add(name);
  }
});

test('chooseParts() installs only what the chosen parts need', () => {
  assert.equal(chosenBy([], []).length, parts.length);
  assert.deepEqual(chosenBy(['platforms/packages'], []), [
    'install/tests',
    'packages/executables',
    'install/platforms',
    'platforms/packages',
  ]);
  assert.doesNotMatch(chosenBy([], ['services']).join(), /services/);
  assert.throws(() => chosenBy(['bug'], []), /There is no part bug\./);
});
