/**
 * The slowest test files take turns by commit in CI, so that a slow machine ends in time. A file
 * also runs out of turn if it covers a change.
 */

import { posix } from 'node:path';

/** Slow test files, each with the files and folders that it covers. */
type Turn = Readonly<Record<string, readonly string[]>>;

const VOLUMES = ['src/volume', 'src/database/blobs'];
const APPLICATIONS = ['src/application', 'src/cluster/control', 'src/process'];
const RELAY = ['src/database/relay', 'src/database/session', 'src/cluster/placement'];

/** All turns need about the same CPU time. */
export const TURNS: readonly Turn[] = [
  {
    'sim/cluster/stories.test.ts': [
      'sim/cluster',
      'sim/common',
      'sim/volume',
      'src/cluster',
      'src/database',
      'src/replication',
      'src/node',
      'src/volume',
      'src/application',
    ],
    'test/volume/restore.test.ts': [
      ...VOLUMES,
      'src/cluster/history',
      'src/cluster/past',
      'src/cluster/archive',
      'src/cli/volume',
    ],
  },
  {
    'test/relay/suites.test.ts': RELAY,
    'test/volume/witness.test.ts': ['src/replication/host', 'src/volume/store/blobs'],
    'test/fault/kill.test.ts': [
      'src/replication/raft',
      'src/replication/journal',
      'src/replication/replica',
      'src/database/state',
      'src/sqlite/pages',
      'src/base/disk',
    ],
    'test/releases/0.3/archive.test.ts': [
      'src/cluster/archive',
      'src/cluster/objects',
      'src/cli/archive',
    ],
    'test/volume/rescue.test.ts': [...VOLUMES, 'src/cluster/control', 'src/database/history'],
    'test/volume/gate.test.ts': [...VOLUMES, 'src/application/proxy'],
  },
  {
    'test/docs/blocks.test.ts': ['docs', 'README.md', 'examples', 'src/cli'],
    'test/docs/volumes.test.ts': ['docs/protect', 'src/cli/volume'],
    'test/fault/archive-damage.test.ts': [
      'src/cluster/archive',
      'src/cluster/objects',
      'src/volume/past',
      'src/cli/archive',
    ],
    'test/fault/leave.test.ts': ['src/replication/host/membership'],
    'test/fault/clones.test.ts': [
      'src/replication/host/identity',
      'src/replication/replica/identity-problems.ts',
      'src/node/recovery',
    ],
    'test/releases/upgrade.test.ts': [
      'src/replication',
      'src/cluster/catalog',
      'src/database/requests',
      'src/node/upgrade',
    ],
    'test/cluster/users.test.ts': ['src/cluster/users', 'src/cli/user', 'src/server/common'],
    'test/volume/management.test.ts': ['src/volume/service/manage', 'src/cli/volume'],
    'test/volume/carry.test.ts': [...VOLUMES, 'src/cli/volume'],
  },
  {
    'test/fault/full-disk.test.ts': [
      'src/base/disk',
      'src/replication/journal',
      'src/replication/host/space-watch.ts',
    ],
    'test/fault/full-disk-deletion.test.ts': [
      'src/base/disk',
      'src/database/state',
      'src/replication/journal',
      'src/replication/host/space-watch.ts',
    ],
    'test/fault/load.test.ts': ['src/database/load', 'src/sqlite/load', 'src/cli/load'],
    'test/releases/surface/surface.test.ts': [
      'src/index.ts',
      'src/sdk',
      'src/node',
      'src/server',
      'src/cli',
      'proto',
    ],
    'test/sidecar/kill.test.ts': ['src/programs/sidecar'],
    'test/relay/features.test.ts': RELAY,
    'test/volume/failover.test.ts': [...VOLUMES, ...APPLICATIONS],
    'test/volume/move-in.test.ts': VOLUMES,
  },
  {
    'test/package/package.test.ts': [
      'package.json',
      'package-lock.json',
      'bin',
      'scripts/build.ts',
      'scripts/bundle.ts',
      'scripts/notices',
      'scripts/prepare.js',
      'scripts/prune-types.ts',
      'src/base/system/package-files.ts',
    ],
    'test/fault/sleep.test.ts': [
      'src/replication/host/groups',
      'src/cluster/local',
      'src/cluster/background',
    ],
    'test/fault/memory.test.ts': ['src/base/system', 'src/database/workers', 'src/server/http'],
    'test/fault/partition.test.ts': ['src/replication/raft', 'src/replication/peer'],
    'test/releases/0.3/cluster.test.ts': [
      'src/node/upgrade',
      'src/replication/journal',
      'src/database/history',
      'src/cluster/history',
      'src/cluster/catalog',
    ],
    'test/console/browser.test.ts': ['console', 'src/server/admin'],
    'test/compat/pushes.test.ts': [
      'src/server/replicas',
      'src/database/replicas',
      'src/server/hrana',
    ],
    'test/volume/attached-mount.test.ts': [
      ...VOLUMES,
      'src/process',
      'src/cli/volume',
      'src/cluster/control',
    ],
  },
];

/** The slow files that do not have their turn. */
export interface OutOfTurn {
  /** These cover a change, and run too. */
  readonly covering: readonly string[];
  readonly waiting: readonly string[];
}

/** Sorts the files of the other turns, for the commit with this number and the changed paths. */
export function outOfTurn(commit: number, changed: readonly string[]): OutOfTurn {
  const others = TURNS.toSpliced(commit % TURNS.length, 1).flatMap((turn) => Object.entries(turn));
  const covering: string[] = [];
  const waiting: string[] = [];
  for (const [file, subjects] of others) {
    const list = changed.some((path) => covers(file, subjects, path)) ? covering : waiting;
    list.push(file);
  }
  return { covering, waiting };
}

/** A test covers itself, the helpers beside it and its subjects, but no other test. */
function covers(file: string, subjects: readonly string[], path: string): boolean {
  if (path.endsWith('.test.ts')) return path === file;
  // A page beside the code changes no behavior.
  if (/^(?:src|sim|test)\/.*\.md$/.test(path)) return false;
  if (posix.dirname(path) === posix.dirname(file)) return true;
  return subjects.some((subject) => `${path}/`.startsWith(`${subject}/`));
}
