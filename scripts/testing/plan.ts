import { type CpuSeconds, slowestFirst } from './cpu-seconds.ts';
import type { TestFile } from './tiers.ts';

/** Test files for one `node --test`. */
export interface Job {
  /** Tests that use only simulated time run at low priority, beside all other tests. */
  readonly kind: 'units' | 'simulated' | 'integration';
  readonly files: readonly string[];
}

/** Matches the test files that use simulated time. They are CPU-heavy, but pass at any speed. */
const SIMULATED = /^(sim\/|src\/replication\/journal\/journal-)/;

/**
 * Returns the test files at or under some paths, each once.
 *
 * @param list returns the test files at or under a path. The empty path is the repository.
 * @throws {Error} if a path has no tests
 */
export function testsAt(
  paths: readonly string[],
  list: (path: string) => readonly TestFile[],
): TestFile[] {
  const files = paths.map(tidyPath).flatMap((path) => selectedBy(path, list(path)));
  return [...new Map(files.map((file) => [file.path, file])).values()];
}

/**
 * Returns the jobs for some files, in the order in which they start. The quick files outside
 * `test/` share processes. Each other file has its own, so that its CPU time can be measured.
 * Slow files start first, so that none runs alone at the end.
 */
export function jobsOf(files: readonly TestFile[], processes: number, times: CpuSeconds): Job[] {
  const shared = files.filter(isShared).map(({ path }) => path);
  const alone = files.filter((file) => !isShared(file)).map(({ path }) => path);
  const jobs: Job[] = [];
  for (const [kind, paths] of Map.groupBy(shared, kindOf))
    for (const share of dealOut(paths, processes)) jobs.push({ kind, files: share });
  for (const path of slowestFirst(alone, times)) jobs.push({ kind: kindOf(path), files: [path] });
  return jobs;
}

/** A path selects the tests of services only if it has no others. */
function selectedBy(path: string, files: readonly TestFile[]): readonly TestFile[] {
  if (files.length === 0) throw new Error(`There is no *.test.ts at ${path}. Check the path.`);
  const others = files.filter(({ tier }) => tier !== 'service');
  return others.length > 0 ? others : files;
}

function isShared({ path, tier }: TestFile): boolean {
  return tier === 'quick' && kindOf(path) !== 'integration';
}

function kindOf(path: string): Job['kind'] {
  if (path.startsWith('test/')) return 'integration';
  return SIMULATED.test(path) ? 'simulated' : 'units';
}

/** Returns one list of files for each process that gets any. */
function dealOut(files: readonly string[], processes: number): string[][] {
  return [...Map.groupBy(files, (_, at) => at % processes).values()];
}

function tidyPath(path: string): string {
  return path.replace(/^\.(\/|$)/, '').replace(/\/+$/, '');
}
