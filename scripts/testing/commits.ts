/** What Git knows about the commit under test. */

import { execFileSync, spawnSync } from 'node:child_process';

import { ROOT } from '../root.ts';

/** Without a base, the commits of this many hours up to the last one count as one change. */
const CHANGE_HOURS = 6;

/** Returns the number of commits up to the one that is checked out. */
export function countCommits(): number {
  return Number(git(ROOT, ['rev-list', '--count', 'HEAD']));
}

/**
 * Returns the paths that have changed since the commit `base`, with uncommitted changes. A new
 * branch or a forced push gives a base that the clone lacks, which counts as none.
 */
export function changedPaths(repository: string, base: string | null): string[] {
  const isKnown =
    base !== null && spawnSync('git', ['cat-file', '-e', base], { cwd: repository }).status === 0;
  const lastSeconds = Number(git(repository, ['log', '-1', '--format=%ct']));
  const range = isKnown ? `${base}..HEAD` : `--max-age=${lastSeconds - CHANGE_HOURS * 3600}`;
  const names = ['--name-only', '--no-renames', '-z'];
  const committed = git(repository, ['log', '--format=', ...names, range]);
  const uncommitted = git(repository, ['diff', ...names, 'HEAD']);
  return [...new Set(`${committed}${uncommitted}`.split('\0'))].filter((path) => path !== '');
}

function git(cwd: string, args: readonly string[]): string {
  return execFileSync('git', args, { cwd, encoding: 'utf8', maxBuffer: Infinity });
}
