import assert from 'node:assert/strict';

import type { Bug } from '../bug.ts';
import { simulate } from './simulate.ts';

/** Asserts that the first seed of each story keeps all promises. Returns the counts of events. */
export async function checkStories(stories: string): Promise<string> {
  const output = await simulate(['--story', stories, '--from', '1', '--seeds', '1']);
  // A violation would be printed before this line.
  assert.match(output, /^\d+ seeds from/);
  return output;
}

/** Asserts that each bug is found by its story, and that no story fails without a bug. */
export async function checkBugs(bugs: Readonly<Record<string, Bug>>): Promise<void> {
  const names = Object.keys(bugs);
  const output = await simulate(['--bugs', ...names.map((name) => `--name=${name}`)]);
  assert(output.includes(`\n${names.length} of ${names.length} deliberate bugs found`), output);
  assert.doesNotMatch(output, /fails without a bug/, output);
}
