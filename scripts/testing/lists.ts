/**
 * The two lists of CI. `.ci/run` runs the first, and `.ci/run --all` both. The first has the tests
 * that would catch lost data. The tests of services belong to a release.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { ROOT } from '../root.ts';
import type { TestFile } from './tiers.ts';

/** The list that a test file is on. */
export type TestList = 'first' | 'second' | 'release';

/** The deliberate bugs check the tests, and not the product. */
const BUGS = 'sim/cluster/proof/bugs.test.ts';

/** Matches the tests of real nodes whose subject is a fault. */
const FAULTS = /^test\/(?:fault|power|survivors)\//;

/** Another test of real nodes says so in a line, with what could lose the data. */
const GUARDS_DATA = /^\/\/ Guards data: \S/m;

/** Returns the list that a file with this text is on. */
export function listOf({ path, tier }: TestFile, text: string): TestList {
  if (tier === 'service') return 'release';
  if (path === BUGS) return 'second';
  if (tier === 'quick' || !path.startsWith('test/')) return 'first';
  return FAULTS.test(path) || GUARDS_DATA.test(text) ? 'first' : 'second';
}

/** Returns those of `files` that are on a list of CI. @throws {RangeError} for another name */
export function filesOfList(list: string, files: readonly TestFile[]): TestFile[] {
  if (list !== 'first' && list !== 'second')
    throw new RangeError(`There is no list "${list}". Give --list=first or --list=second.`);
  return files.filter((file) => listOf(file, readFileSync(join(ROOT, file.path), 'utf8')) === list);
}
