// Stories and bugs run if `STORIES` and `ALL_BUGS` have them. No other list decides that.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { listFiles } from '../../../scripts/files.ts';
import { ROOT } from '../../../scripts/root.ts';
import { listTests } from '../../../scripts/testing/tiers.ts';
import { STORIES, storyNamed } from '../stories/all.ts';
import { ALL_BUGS } from './bug-sources.ts';
import { isUnitTest } from './trial.ts';

/** Returns the constants of the simulators whose declarations have a type that matches. */
async function constantsOfType(type: RegExp) {
  const constants = [];
  for (const path of listFiles(ROOT, 'sim').filter((file) => file.endsWith('.ts'))) {
    const text = readFileSync(join(ROOT, path), 'utf8');
    for (const [, name, stated] of text.matchAll(/^export const (\w+): (.+?) =/gm))
      if (type.test(stated))
        constants.push({ name, value: (await import(join(ROOT, path)))[name] });
  }
  return constants;
}

test('STORIES has each story that a file exports, and no name twice', async () => {
  const exported = await constantsOfType(/^(?:readonly )?Story(?:\[\])?$/);
  const names = new Set<string>(exported.flatMap(({ value }) => value).map(({ name }) => name));
  assert.deepEqual(STORIES.map(({ name }) => name).sort(), [...names].sort());
});

test('ALL_BUGS has each bug of each table, and no name twice', async () => {
  const tables = await constantsOfType(/\bBug>+$/);
  const names = tables
    .filter(({ name }) => name !== 'BUGS' && name !== 'ALL_BUGS')
    .flatMap(({ value }) => Object.keys(value));
  assert.deepEqual(Object.keys(ALL_BUGS).sort(), names.sort());
});

test('each deliberate bug names a story with one of the seeds 1 to 3, or a test file', () => {
  for (const [name, { story, seed = 1 }] of Object.entries(ALL_BUGS)) {
    assert(isUnitTest(story) ? listTests(story).length === 1 : storyNamed(story), name);
    assert([1, 2, 3].includes(seed), name);
  }
});
