/** What one call of `npm test` runs. */
export interface Plan {
  /** Tests that use only simulated time. They run at low priority, beside all other tests. */
  readonly simulated: readonly (readonly string[])[];
  /** The unit test files. Each inner list runs in one process. */
  readonly units: readonly (readonly string[])[];
  /** Files that each get a process of their own: everything under `test/`. */
  readonly integration: readonly string[];
  /** Flags for `node --test` itself, such as `--test-name-pattern=...`. */
  readonly flags: readonly string[];
}

/** The number of processes that run unit tests: one per core of our smallest test machine. */
export const PROCESSES = 2;

/** The folders that `npm test` searches for tests if the command line names no paths. */
const FOLDERS: readonly string[] = [
  'src',
  'sim',
  'scripts',
  'test/cluster',
  'test/library',
  'test/releases',
];

/** Files in `FOLDERS` with this ending run only with `LONG`, or if a path includes them. */
const LONG_FILE = '.long.test.ts';

/** So do these, which take the most time. Without them, `npm test` ends within ten minutes. */
const LONG_FILES: ReadonlySet<string> = new Set([
  'sim/core/chain.test.ts',
  'sim/core/roles.test.ts',
  'sim/core/snapshots.test.ts',
  'sim/core/storage.test.ts',
  'src/replication/journal/journal-damage.test.ts',
  'test/cluster/backup.test.ts',
  'test/cluster/catch-up.test.ts',
  'test/cluster/chain.test.ts',
  'test/cluster/databases.test.ts',
  'test/cluster/dev.test.ts',
  'test/cluster/hostile.test.ts',
  'test/cluster/idempotency.test.ts',
  'test/cluster/membership.test.ts',
  'test/cluster/operations.test.ts',
  'test/cluster/replicas.test.ts',
  'test/cluster/resqlite.test.ts',
  'test/cluster/run/command.test.ts',
  'test/cluster/run/failover.test.ts',
  'test/cluster/run/files.test.ts',
  'test/cluster/run/same-as-sqlite.test.ts',
  'test/cluster/same-as-sqlite.test.ts',
  'test/cluster/shell.test.ts',
  'test/cluster/terminal.test.ts',
  'test/cluster/tls.test.ts',
  'test/cluster/transports.test.ts',
  'test/cluster/users.test.ts',
  'test/library/archive.test.ts',
  'test/library/counters.test.ts',
  'test/library/examples.test.ts',
  'test/library/history.test.ts',
  'test/releases/0.1/crash.test.ts',
  'test/releases/0.2/cluster.test.ts',
  'test/releases/0.3/cluster.test.ts',
  'test/releases/surface/surface.test.ts',
]);

/** This flag selects all tests for which CI has the time. */
const CI = '--ci';

/** CI leaves these to `LONG`, so that it ends within 25 minutes on a slow machine. */
const BEYOND_CI: ReadonlySet<string> = new Set([
  'sim/cluster/cluster.long.test.ts',
  'test/cluster/catch-up.test.ts',
  'test/cluster/cost.long.test.ts',
  'test/cluster/dev.test.ts',
  'test/cluster/relay.long.test.ts',
  'test/cluster/resqlite.test.ts',
  'test/cluster/run/command.test.ts',
  'test/cluster/run/same-as-sqlite.test.ts',
  'test/cluster/shell.test.ts',
  'test/cluster/terminal.test.ts',
  'test/compat/backups.test.ts',
  'test/compat/orms.test.ts',
  'test/compat/pushes.test.ts',
  'test/compat/recipes.test.ts',
  'test/compat/replicas.test.ts',
  'test/craq/stores.test.ts',
  'test/discovery/serve.test.ts',
  'test/fault/archive.test.ts',
  'test/fault/changes.test.ts',
  'test/fault/client.test.ts',
  'test/fault/full-disk.test.ts',
  'test/fault/large.test.ts',
  'test/fault/leave.test.ts',
  'test/fault/load.test.ts',
  'test/fault/many-databases.test.ts',
  'test/fault/memory.test.ts',
  'test/fault/migrate.test.ts',
  'test/fault/partition.test.ts',
  'test/fault/pause.test.ts',
  'test/fault/recover.test.ts',
  'test/fault/restore.test.ts',
  'test/fault/sinks.test.ts',
  'test/fault/sleep.test.ts',
  'test/fault/transfer.test.ts',
  'test/library/counters.test.ts',
  'test/library/examples.test.ts',
  'test/package/package.test.ts',
  'test/relay/features.long.test.ts',
  'test/relay/suites.long.test.ts',
  'test/releases/0.1/crash.test.ts',
  'test/releases/0.2/data.long.test.ts',
  'test/releases/0.3/archive.long.test.ts',
  'test/releases/upgrade.long.test.ts',
  'test/sidecar/bad-input.test.ts',
  'test/sidecar/command.test.ts',
  'test/sidecar/histories.test.ts',
  'test/sidecar/kill.test.ts',
  'test/sidecar/marmot.test.ts',
  'test/sidecar/neighbors.test.ts',
]);

/** Tests of real applications and servers, which must be installed. Only a path selects them. */
const SERVICES = 'test/services';

/** This flag selects the tests that `npm test` leaves out. */
const LONG = '--long';

/** Matches the test files that use simulated time. They are CPU-heavy, but pass at any speed. */
const SIMULATED = /^(sim\/|src\/replication\/journal\/journal-)/;

/**
 * Builds a test plan from command-line arguments. Arguments that start with `-` are flags. All
 * others name test files or folders.
 *
 * @param list returns the files at or under a path, or an empty array if the path does not exist
 */
export function planTests(
  args: readonly string[],
  list: (path: string) => readonly string[],
): Plan {
  const flags = args.filter((arg) => arg.startsWith('-') && arg !== LONG && arg !== CI);
  const paths = args.filter((arg) => !arg.startsWith('-')).map(tidyPath);
  const named = (paths.length === 0 ? FOLDERS : paths)
    .flatMap((path) => list(path))
    .filter((file) => paths.length > 0 || !(file.endsWith(LONG_FILE) || LONG_FILES.has(file)));
  const files = args.includes(LONG)
    ? [...FOLDERS, 'test'].flatMap((path) => list(path)).filter((file) => !named.includes(file))
    : named;
  const isCi = args.includes(CI);
  const hasServices = paths.some((path) => path.startsWith(SERVICES));
  const tests = [...new Set(files)]
    .filter((file) => !(isCi && BEYOND_CI.has(file)))
    .filter((file) => file.endsWith('.test.ts') && (hasServices || !file.startsWith(SERVICES)));
  const units = tests.filter((file) => !file.startsWith('test/') && !SIMULATED.test(file));
  return {
    simulated: dealOut(tests.filter((file) => SIMULATED.test(file))),
    units: dealOut(units),
    integration: tests.filter((file) => file.startsWith('test/')),
    flags,
  };
}

/** Returns one list of files for each process. */
function dealOut(files: readonly string[]): string[][] {
  return Array.from({ length: PROCESSES }, (_, process) =>
    files.filter((_, at) => at % PROCESSES === process),
  );
}

function tidyPath(path: string): string {
  return path.replace(/^\.\//, '').replace(/\/+$/, '');
}
