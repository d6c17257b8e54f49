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

/** Returns the paths that each commit has changed, under the names that the files have today. */
export function pathsOfCommits(repository: string): string[][] {
  const log = git(repository, ['log', '--format=%x00', '--name-status', '--find-renames']);
  const renamed = new Map<string, string>();
  const commits: string[][] = [];
  // The newest commit comes first, so a renaming is known before the commits with the old name.
  for (const commit of log.split('\0').slice(1)) {
    const paths: string[] = [];
    for (const [, before, after] of commit.matchAll(/^\w+\t(?:(.+)\t)?(.+)$/gm)) {
      const path = renamed.get(String(after)) ?? String(after);
      if (before !== undefined) renamed.set(before, path);
      paths.push(path);
    }
    commits.push(paths);
  }
  return commits;
}

function git(cwd: string, args: readonly string[]): string {
  return execFileSync('git', args, { cwd, encoding: 'utf8', maxBuffer: Infinity });
}
