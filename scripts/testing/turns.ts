/** The slowest test files take turns by commit in CI, so that a slow machine ends in time. */

import { execFileSync } from 'node:child_process';

import { ROOT } from '../root.ts';

/** The files of each turn. All turns need about the same CPU time. */
export const TURNS: readonly (readonly string[])[] = [
  ['sim/cluster/stories.test.ts', 'test/volume/restore.test.ts'],
  [
    'test/relay/suites.test.ts',
    'test/fault/kill.test.ts',
    'test/releases/0.3/archive.test.ts',
    'test/volume/gate.test.ts',
  ],
  [
    'test/docs/blocks.test.ts',
    'test/fault/leave.test.ts',
    'test/fault/clones.test.ts',
    'test/releases/upgrade.test.ts',
    'test/cluster/users.test.ts',
    'test/volume/management.test.ts',
    'test/volume/carry.test.ts',
  ],
  [
    'test/fault/full-disk.test.ts',
    'test/fault/load.test.ts',
    'test/releases/surface/surface.test.ts',
    'test/sidecar/kill.test.ts',
    'test/relay/features.test.ts',
    'test/volume/failover.test.ts',
    'test/volume/move-in.test.ts',
  ],
  [
    'test/package/package.test.ts',
    'test/fault/sleep.test.ts',
    'test/fault/memory.test.ts',
    'test/fault/partition.test.ts',
    'test/releases/0.3/cluster.test.ts',
    'test/console/browser.test.ts',
    'test/compat/pushes.test.ts',
    'test/volume/attached-mount.test.ts',
  ],
];

/** Returns the number of commits up to the one that is checked out. */
export function countCommits(): number {
  const args = ['rev-list', '--count', 'HEAD'];
  return Number(execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }));
}

/** Returns the files that do not run at the commit with this number. */
export function waitingFiles(commit: number): string[] {
  return TURNS.toSpliced(commit % TURNS.length, 1).flat();
}
