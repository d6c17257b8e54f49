import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { ROOT } from '../root.ts';
import { listTests } from './tiers.ts';
import { outOfTurn, TURNS } from './turns.ts';

const FILES = TURNS.flatMap((turn) => Object.keys(turn));

/** Counts how often a file runs in a series of as many commits as there are turns. */
function runsOf(file: string, changed: readonly string[]): number {
  return TURNS.filter((_, at) => !outOfTurn(1003 + at, changed).waiting.includes(file)).length;
}

test('only long files take turns', () => {
  const tiers = new Map(listTests('').map(({ path, tier }) => [path, tier]));
  for (const file of FILES) assert.equal(tiers.get(file), 'long', file);
});

test('each file runs once in any series of as many commits as there are turns', () => {
  for (const file of FILES) assert.equal(runsOf(file, []), 1, file);
});

test('a file runs at every commit that changes it, its helpers or what it covers', () => {
  const file = 'test/volume/failover.test.ts';
  for (const path of [file, 'test/volume/access.ts', 'src/cluster/control/watch.ts'])
    assert.equal(runsOf(file, ['LICENSE', path]), TURNS.length, path);
  const pages = ['docs/README.md', 'src/volume/README.md', 'test/volume/README.md'];
  for (const path of ['src/volumes.ts', 'src/volume/fuse/channel.test.ts', ...pages])
    assert.equal(runsOf(file, [path]), 1, path);
});

test('all that the files cover exists', () => {
  for (const subject of TURNS.flatMap((turn) => Object.values(turn).flat()))
    assert(existsSync(join(ROOT, subject)), subject);
});
