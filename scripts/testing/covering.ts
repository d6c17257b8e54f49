/**
 * Estimates which tests cover a change. Most long tests start whole nodes, and so load all of
 * `src`. A test's *subjects* are therefore only the files that the test or a helper beside it
 * names, and the files that earlier commits changed together with the test.
 */

import { posix } from 'node:path';

import type { NamedPaths } from './named-paths.ts';

/** A larger commit, such as a renaming, says nothing about which files belong together. */
const COMMIT_FILES_MAX = 30;

/** What the estimate depends on. */
export interface ChangeFacts {
  readonly changed: readonly string[];
  /** The paths of each earlier commit. */
  readonly history: readonly (readonly string[])[];
  readonly names: Pick<NamedPaths, 'files' | 'namedBy'>;
}

/**
 * Returns the tests that cover a change, the closest first. Changed tests lead. Then each changed
 * file and folder divides one point among its tests, so a subject that few tests have counts most.
 */
export function coveringTests(tests: readonly string[], facts: ChangeFacts): string[] {
  const changed = new Set(facts.changed);
  const rows = tests.map((test) => ({
    test,
    subjects: withGroups(subjectsOf(test, facts)),
    points: 0,
  }));
  for (const path of withGroups(facts.changed.filter((file) => !isTest(file)))) {
    const covering = rows.filter(({ subjects }) => subjects.has(path));
    for (const row of covering) row.points += 1 / covering.length;
  }
  return rows
    .filter(({ test, points }) => points > 0 || changed.has(test))
    .sort(
      (a, b) => Number(changed.has(b.test)) - Number(changed.has(a.test)) || b.points - a.points,
    )
    .map(({ test }) => test);
}

function subjectsOf(test: string, { history, names }: ChangeFacts): string[] {
  const folder = posix.dirname(test);
  const helpers = [...names.files].filter(
    (file) => posix.dirname(file) === folder && !isTest(file),
  );
  const named = [test, ...helpers].flatMap((file) => names.namedBy(file));
  const commits = history.filter(
    (paths) => paths.length <= COMMIT_FILES_MAX && paths.includes(test),
  );
  // A test reads no page just because the page is in its folder or its commit.
  const neighbors = [...helpers, ...commits.flat()].filter((file) => !file.endsWith('.md'));
  return [...named, ...neighbors].filter((file) => !isTest(file));
}

function withGroups(files: readonly string[]): ReadonlySet<string> {
  return new Set([...files, ...files.flatMap(groupsOf)]);
}

/** Returns a file's folder, and those above it up to an area. All pages are one group. */
function groupsOf(file: string): string[] {
  if (file.endsWith('.md')) return ['*.md'];
  const names = file.split('/').slice(0, -1);
  const folders = names.map((_, at) => names.slice(0, at + 1).join('/'));
  return folders.length > 1 ? folders.slice(1) : folders;
}

function isTest(path: string): boolean {
  return path.endsWith('.test.ts');
}
