// npm test: runs unit tests in one process per core, and each integration test in its own.
//
//   npm test                          the quick tests
//   npm run test:long                 the files that begin with "// Tier: long"
//   npm test -- --ci .                both; a skip fails, unless the kernel lacks a feature
//   npm test -- --take-turns .        of the slowest files, those of this turn or of this change
//   npm test -- src/sdk               only the tests in the given folder or file
//   npm test -- --jitter test/grpc    with random delays between nodes, to find flaky tests
//   npm test -- --test-only src/sdk   other flags go to `node --test`

import { spawn } from 'node:child_process';
import { constants, getPriority, setPriority } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { bundle } from './bundle.ts';
import { ROOT } from './root.ts';
import { changedPaths, countCommits } from './testing/commits.ts';
import { NO_COUNTS, addCounts, closingLines } from './testing/counts.ts';
import { type Job, jobsOf, planTests } from './testing/plan.ts';
import type { Report } from './testing/reporter.ts';
import { measureCapacity, runJobs } from './testing/schedule.ts';
import { type Skip, describeSkip, isExcused } from './testing/skips.ts';
import { listTests, type TestFile } from './testing/tiers.ts';
import { describeTime } from './testing/times.ts';
import { outOfTurn, TURNS } from './testing/turns.ts';
import { V8_FLAGS } from './testing/v8-flags.ts';

const FIXED_SEED = `--import=${import.meta.resolve('./testing/seed.ts')}`;

// The time limits only end tests that hang. They are far above what a busy machine needs.
const FLAGS = {
  units: [...V8_FLAGS, FIXED_SEED, '--test-isolation=none', '--test-timeout=300000'],
  simulated: [...V8_FLAGS, FIXED_SEED, '--test-isolation=none'],
  integration: ['--test-timeout=900000'],
  services: ['--test-timeout=3600000'],
} as const;

/** The time limit of a job. One of low priority may last as long as all of CI on a slow machine. */
const JOB_MINUTES_MAX = 80;

/** Files out of turn start last, and not after this time, because CI is stopped at 90 minutes. */
const OUT_OF_TURN_MINUTES_MAX = 60;

// Without this cache, every process and thread compiles hundreds of TypeScript files again.
process.env['NODE_COMPILE_CACHE'] ??= join(ROOT, 'node_modules/.cache/quorlite-test');

// When a test starts a process or worker thread, use the bundled build instead of the sources.
process.env['QUORLITE_TEST_BUILT'] ??= '1';
// No test may reach a node that is installed on this machine.
process.env['QUORLITE_MACHINE'] = 'none';
await bundle();

const JITTER = {
  ...process.env,
  NODE_OPTIONS: `--import=${import.meta.resolve('./testing/jitter.ts')}`,
};

const OWN_FLAGS = new Set(['--jitter', '--ci', '--take-turns']);

const given = process.argv.slice(2).filter((arg) => !OWN_FLAGS.has(arg));
const { covering, waiting } = process.argv.includes('--take-turns')
  ? outOfTurn(countCommits(), changedPaths(ROOT, process.env['CI_BASE'] ?? null))
  : { covering: [], waiting: [] };
const listDue = (root: string): TestFile[] =>
  listTests(root).filter(({ path }) => !waiting.includes(path));
const capacity = measureCapacity();
const plan = planTests(given, listDue, capacity.cores);
const startedMs = performance.now();
let counts = NO_COUNTS;
const skips: Skip[] = [];
const failures: string[] = [];
const late: string[] = [];
const { background = [], scheduled = [] } = Object.groupBy(jobsOf(plan), (job) =>
  isBackground(job) ? 'background' : 'scheduled',
);
scheduled.sort((a, b) => Number(isPostponed(a)) - Number(isPostponed(b)));
await Promise.all([scheduled, background].map((jobs) => runJobs(jobs, runJob, capacity)));

for (const file of waiting) console.log(`↷ ${file} has its turn at another commit`);
for (const file of late)
  console.log(`↷ ${file} covers the change, but no time is left. Run: npm test -- ${file}`);
for (const skip of skips) {
  if (process.argv.includes('--ci') && !isExcused(skip)) failures.push(describeSkip(skip));
  else console.log(`↷ ${describeSkip(skip)}`);
}
if (counts.tests === 0) failures.push('No test ran.');
for (const failure of failures) console.log(`✖ ${failure}`);
console.log(closingLines(counts, performance.now() - startedMs));
if (process.argv.length === 2) {
  const { long = [], service = [] } = Object.groupBy(listTests(''), ({ tier }) => tier);
  console.log(`ℹ Not run: ${long.length} long files (npm run test:long)`);
  console.log(`ℹ Not run: ${service.length} files that need services (npm test -- test/services)`);
}
process.exitCode = failures.length === 0 ? 0 : 1;

/** Whether a job runs at low priority. A slow simulation would then end long after all others. */
function isBackground({ kind, files }: Job): boolean {
  return kind === 'simulated' && !files.some((file) => TURNS.some((turn) => file in turn));
}

/** Whether a job starts last. A slow simulation takes too long for that. */
function isPostponed({ kind, files }: Job): boolean {
  return kind === 'integration' && files.every((file) => covering.includes(file));
}

/** Runs a job, prints its times, and adds its results to the totals. */
async function runJob(job: Job): Promise<void> {
  if (isPostponed(job) && performance.now() - startedMs > OUT_OF_TURN_MINUTES_MAX * 60_000) {
    late.push(...job.files);
    return;
  }
  const isShared = job.files.length > 1;
  const name = isShared ? `${job.files.length} files (${job.kind})` : job.files.join();
  const jobStartedMs = performance.now();
  const { code, report } = await spawnJob(job, name);
  if (report === null) {
    console.log(`✖ ${name} exited without reporting results.`);
    counts = addCounts(counts, { ...NO_COUNTS, tests: 1, failed: 1 });
    failures.push(`${name} failed.`);
    return;
  }
  counts = addCounts(counts, report.counts);
  skips.push(...report.skips);
  const ok = code === 0 && report.counts.failed + report.counts.cancelled === 0;
  if (!ok) failures.push(`${name} failed.`);
  const time = describeTime(performance.now() - jobStartedMs, report.cpuMs);
  console.log(`${ok ? '✔' : '✖'} ${name} (${time})`);
  if (!isShared) return;
  for (const [file, ms] of Object.entries(report.fileMs))
    console.log(`    ${file} (${describeTime(ms, null)})`);
}

/** Runs a job in a child process. Returns its exit code, and its report if it sent one. */
async function spawnJob(
  job: Job,
  name: string,
): Promise<{ code: number | null; report: Report | null }> {
  const { kind, files } = job;
  const reporter = fileURLToPath(new URL('./testing/reporter.ts', import.meta.url));
  const flags = files.some((file) => file.startsWith('test/services/'))
    ? FLAGS.services
    : FLAGS[kind];
  const args = ['--test', `--test-reporter=${reporter}`, ...flags, ...plan.flags, ...files];
  const child = spawn(process.execPath, args, {
    cwd: ROOT,
    env: kind === 'integration' && process.argv.includes('--jitter') ? JITTER : process.env,
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  if (isBackground(job) && child.pid !== undefined)
    setPriority(child.pid, Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));
  let report: Report | null = null;
  child.on('message', (message) => {
    report = message as Report;
  });
  const limit = setTimeout(() => {
    console.error(`✖ ${name} did not end within ${JOB_MINUTES_MAX} minutes.`);
    child.kill('SIGKILL');
  }, JOB_MINUTES_MAX * 60_000);
  const { promise: exit, resolve, reject } = Promise.withResolvers<number | null>();
  child.once('error', reject).once('close', resolve);
  const code = await exit;
  clearTimeout(limit);
  return { code, report };
}
