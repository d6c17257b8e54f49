import type { TestFile } from './tiers.ts';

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

/** Test files for one `node --test`. */
export interface Job {
  readonly kind: 'units' | 'simulated' | 'integration';
  readonly files: readonly string[];
}

/** This flag selects the tier `long` instead of `quick`. */
const LONG = '--long';

/** Matches the test files that use simulated time. They are CPU-heavy, but pass at any speed. */
const SIMULATED = /^(sim\/|src\/replication\/journal\/journal-)/;

/**
 * Builds a test plan from command-line arguments. Arguments that start with `-` are flags. All
 * others name test files or folders.
 *
 * @param list returns the test files at or under a path. The empty path is the repository.
 * @param processes how many processes share the unit tests
 * @throws {Error} if a path has no tests
 */
export function planTests(
  args: readonly string[],
  list: (path: string) => readonly TestFile[],
  processes: number,
): Plan {
  const flags = args.filter((arg) => arg.startsWith('-') && arg !== LONG);
  const paths = args.filter((arg) => !arg.startsWith('-')).map(tidyPath);
  const files =
    paths.length === 0
      ? list('').filter(({ tier }) => tier === (args.includes(LONG) ? 'long' : 'quick'))
      : paths.flatMap((path) => selectedBy(path, list(path)));
  // Long files start first, so that none runs alone at the end.
  const ordered = files.toSorted((a, b) => Number(b.tier === 'long') - Number(a.tier === 'long'));
  const tests = [...new Set(ordered.map(({ path }) => path))];
  const units = tests.filter((file) => !file.startsWith('test/') && !SIMULATED.test(file));
  // Long simulations differ by minutes, so each is a job that the next free core takes.
  const { long = [], quick = [] } = Object.groupBy(
    tests.filter((file) => SIMULATED.test(file)),
    (file) => (files.some(({ path, tier }) => path === file && tier === 'long') ? 'long' : 'quick'),
  );
  return {
    simulated: [...long.map((file) => [file]), ...dealOut(quick, processes)],
    units: dealOut(units, processes),
    integration: tests.filter((file) => file.startsWith('test/')),
    flags,
  };
}

/** Returns the jobs of a plan, in the order in which they start. */
export function jobsOf({ simulated, units, integration }: Plan): readonly Job[] {
  return [
    ...simulated.map((files): Job => ({ kind: 'simulated', files })),
    ...units.map((files): Job => ({ kind: 'units', files })),
    ...integration.map((file): Job => ({ kind: 'integration', files: [file] })),
  ].filter(({ files }) => files.length > 0);
}

/** A path selects the tests of services only if it has no others. */
function selectedBy(path: string, files: readonly TestFile[]): readonly TestFile[] {
  if (files.length === 0) throw new Error(`There is no *.test.ts at ${path}. Check the path.`);
  const others = files.filter(({ tier }) => tier !== 'service');
  return others.length > 0 ? others : files;
}

/** Returns one list of files for each process. */
function dealOut(files: readonly string[], processes: number): string[][] {
  return Array.from({ length: processes }, (_, process) =>
    files.filter((_, at) => at % processes === process),
  );
}

function tidyPath(path: string): string {
  return path.replace(/^\.(\/|$)/, '').replace(/\/+$/, '');
}
