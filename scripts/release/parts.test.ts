import assert from 'node:assert/strict';
import { test } from 'node:test';

import { listTests } from '../testing/tiers.ts';
import { chooseParts } from './choice.ts';
import { keyOf } from './inputs.ts';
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

/** Returns the parts whose results end when a file changes. */
function voidedBy(path: string): string[] {
  const keyWith = (part, content) => keyOf(part, new Map([[path, content]]));
  return parts.filter((part) => keyWith(part, 'a') !== keyWith(part, 'b')).map(({ name }) => name);
}

test('a change voids the results that depend on it, and no long part besides', () => {
  for (const path of ['src/index.ts', 'package-lock.json'])
    assert.equal(voidedBy(path).length, parts.length);
  assert.doesNotMatch(voidedBy('CHANGELOG.md').join(), /power|soak|long-run|services|tests\/sim/);
  assert.match(voidedBy('CHANGELOG.md').join(), /check.*tests\/docs.*packages\/npm.*version/);
  const byPage = voidedBy('docs/protect/kubernetes.md').join();
  assert.match(byPage, /services\/guides.*services\/kubernetes\/guide.*services\/prometheus/);
  assert.doesNotMatch(byPage, /power|soak|long-run|services\/nats/);
  const byTest = voidedBy('test/services/nats.test.ts').filter((name) => name.startsWith('serv'));
  assert.deepEqual(byTest, ['services/nats']);
});

test('no soak or long run that blocks a release takes its seeds from the clock', () => {
  const seeded = parts.filter(({ name }) => /^(?:soak|long-run)\//.test(name));
  assert.equal(seeded.length, 7);
  for (const { command } of seeded) {
    assert.match(command, /(?:from|seed)[ =]\d+/);
    assert.doesNotMatch(command, /--seconds/);
  }
});
