/**
 * The two lists of CI. `.ci/run` runs the first, and `.ci/run --all` both. A file's path decides,
 * so a new file is on a list at once. The tests of services belong to a release.
 */

import type { TestFile } from './tiers.ts';

/** The list that a test file is on. */
export type TestList = 'first' | 'second' | 'release';

/**
 * The long tests under these paths are on the second list. They check the tests themselves, or how
 * today's build fits something else. The first list checks what that build does with data.
 */
const SECOND: readonly string[] = [
  // The deliberate bugs.
  'sim/cluster/proof/bugs.test.ts',
  // Earlier releases.
  'test/releases/',
  // Other systems, and the installed package.
  'test/platforms/',
  'test/package/',
  // Other projects' clients, and the browser.
  'test/compat/',
  'test/console/',
  // The manual's examples.
  'test/docs/',
  // Suites of the first list again, through a node without a copy.
  'test/relay/',
];

/** Returns the list that a file is on. */
export function listOf({ path, tier }: TestFile): TestList {
  if (tier === 'service') return 'release';
  const isSecond = tier === 'long' && SECOND.some((start) => path.startsWith(start));
  return isSecond ? 'second' : 'first';
}

/** Returns those of `files` that are on a list of CI. @throws {RangeError} for another name */
export function filesOfList(list: string, files: readonly TestFile[]): TestFile[] {
  if (list !== 'first' && list !== 'second')
    throw new RangeError(`There is no list "${list}". Give --list=first or --list=second.`);
  return files.filter((file) => listOf(file) === list);
}
