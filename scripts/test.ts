// npm test: runs unit tests in one process per core, and each integration test in its own.
//
//   npm test                          the quick tests
//   npm run test:long                 the files that begin with "// Tier: long"
//   npm test -- --ci .                both; a skip fails, and so does a file whose cost has grown
//   npm test -- --list=first          the files of `.ci/run`; `second` is the rest of `--all`
//   npm test -- --shard=2/4 .         the second of four shares with equal CPU time
//   npm test -- --record test/grpc    stores the CPU time of each long file that passes
//   npm test -- src/sdk               only the tests in the given folder or file
//   npm test -- --jitter test/grpc    with random delays between nodes, to find flaky tests
//   npm test -- --test-only src/sdk   other flags go to `node --test`

import { spawn } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { constants, getPriority, setPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { bundle } from './bundle.ts';
import { writeMovedPages } from './moved-pages.ts';
import { ROOT } from './root.ts';
import { describeCosts, describeGrowth, inStoredSeconds } from './testing/costs.ts';
import { NO_COUNTS, addCounts, closingLines } from './testing/counts.ts';
import { readCpuSeconds, recordCpuSeconds } from './testing/cpu-seconds.ts';
import { filesOfList } from './testing/lists.ts';
import { type Job, jobsOf, testsAt } from './testing/plan.ts';
import type { Report } from './testing/reporter.ts';
import { measureCapacity, runJobs } from './testing/schedule.ts';
import { filesOfShard, parseShard } from './testing/shards.ts';
import { type Skip, describeSkip, isExcused } from './testing/skips.ts';
import { listTests, type TestFile } from './testing/tiers.ts';
import { describeTime } from './testing/times.ts';
import { V8_FLAGS } from './testing/v8-flags.ts';

const FIXED_SEED = `--import=${import.meta.resolve('./testing/seed.ts')}`;

const IS_SOAK = process.env['SOAK'] === '1';

const HOUR_LIMIT = '--test-timeout=3600000';

// The time limits only end tests that hang. They are far above what a busy machine needs.
const FLAGS = {
  units: [...V8_FLAGS, FIXED_SEED, '--test-isolation=none', '--test-timeout=300000'],
  simulated: [...V8_FLAGS, FIXED_SEED, '--test-isolation=none'],
  // In the soak, one test can have 25 times its usual rounds.
  integration: [IS_SOAK ? HOUR_LIMIT : '--test-timeout=900000'],
  services: [HOUR_LIMIT],
} as const;

/** The time limit of a job. One of low priority can last as long as `--all` on a slow machine. */
const JOB_MINUTES_MAX = 140;

// Without this cache, every process and thread compiles hundreds of TypeScript files again.
process.env['NODE_COMPILE_CACHE'] ??= join(ROOT, 'node_modules/.cache/quorlite-test');

// When a test starts a process or worker thread, use the bundled build instead of the sources.
process.env['QUORLITE_TEST_BUILT'] ??= '1';
// No test may reach a node that is installed on this machine.
process.env['QUORLITE_MACHINE'] = 'none';
await bundle();
writeMovedPages();

const JITTER = {
  ...process.env,
  NODE_OPTIONS: `--import=${import.meta.resolve('./testing/jitter.ts')}`,
};

const OWN_FLAG = /^--(?:jitter|ci|long|record|(?:shard|list)(?:=.*)?)$/;

const given = process.argv.slice(2).filter((arg) => !OWN_FLAG.test(arg));
const nodeFlags = given.filter((arg) => arg.startsWith('-'));
const paths = given.filter((arg) => !arg.startsWith('-'));
const times = readCpuSeconds();
const selected = selectTests();
const capacity = measureCapacity();
const startedMs = performance.now();
let counts = NO_COUNTS;
const skips: Skip[] = [];
const failures: string[] = [];
const measured = new Map<string, number>();
const queues = Map.groupBy(jobsOf(selected, capacity.cores, times), isBackground);
await Promise.all(queues.values().map((jobs) => runJobs(jobs, runJob, capacity)));

const costs = inStoredSeconds(measured, times);
if (process.argv.includes('--record')) recordCpuSeconds(costs);
// The soak's repetitions are meant to cost more.
else if (process.argv.includes('--ci') && !IS_SOAK) failures.push(...describeGrowth(costs, times));
if (process.argv.includes('--ci')) console.log(describeCosts(measured));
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

/** Returns the files that the arguments ask for. */
function selectTests(): readonly TestFile[] {
  const list = valueOf('--list');
  const named = list === null ? namedTests() : filesOfList(list, namedTests());
  const shard = valueOf('--shard');
  return shard === null ? named : filesOfShard(named, parseShard(shard), times);
}

/** Returns the files at the given paths. Without paths, a list chooses from all files. */
function namedTests(): TestFile[] {
  if (paths.length > 0) return testsAt(paths, listTests);
  if (valueOf('--list') !== null) return listTests('');
  const wanted = process.argv.includes('--long') ? 'long' : 'quick';
  return listTests('').filter(({ tier }) => tier === wanted);
}

/** Returns the text after `flag=`, or null if the flag is not given. */
function valueOf(flag: string): string | null {
  return process.argv.find((arg) => arg.startsWith(flag))?.slice(flag.length + 1) ?? null;
}

/** Whether a job runs at low priority, and so uses the time in which other tests wait. */
function isBackground({ kind }: Job): boolean {
  return kind === 'simulated';
}

/** Runs a job, prints its times, and adds its results to the totals. */
async function runJob(job: Job): Promise<void> {
  const isShared = job.files.length > 1;
  const name = isShared ? `${job.files.length} files (${job.kind})` : job.files.join();
  const jobStartedMs = performance.now();
  const { code, report } = await (job.kind === 'integration'
    ? spawnJob(job, name, 'inherit')
    : spawnQuietly(job, name));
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
  const ranWhole = ok && report.skips.length === 0 && nodeFlags.length === 0;
  if (ranWhole && report.cpuMs !== null)
    measured.set(isShared ? `${job.files[0]} and others` : name, report.cpuMs / 1000);
  const time = describeTime(performance.now() - jobStartedMs, report.cpuMs);
  console.log(`${ok ? '✔' : '✖'} ${name} (${time})`);
  if (!isShared) return;
  for (const [file, ms] of Object.entries(report.fileMs))
    console.log(`    ${file} (${describeTime(ms, null)})`);
}

/** A job's exit code, and its report if it sent one. */
interface JobEnd {
  readonly code: number | null;
  readonly report: Report | null;
}

/**
 * Runs a job, and prints its output only if it fails. The reporter does that for integration tests,
 * but cannot capture the output of tests in its own process.
 */
async function spawnQuietly(job: Job, name: string): Promise<JobEnd> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-output-'));
  const path = join(folder.path, 'output');
  await using output = await open(path, 'a');
  const end = await spawnJob(job, name, output.fd);
  if (end.code !== 0 || end.report === null) process.stdout.write(readFileSync(path));
  return end;
}

/** Runs a job in a child process, which prints to `output`. */
async function spawnJob(job: Job, name: string, output: number | 'inherit'): Promise<JobEnd> {
  const { kind, files } = job;
  const reporter = fileURLToPath(new URL('./testing/reporter.ts', import.meta.url));
  const flags = files.some((file) => file.startsWith('test/services/'))
    ? FLAGS.services
    : FLAGS[kind];
  const args = ['--test', `--test-reporter=${reporter}`, ...flags, ...nodeFlags, ...files];
  const child = spawn(process.execPath, args, {
    cwd: ROOT,
    env: kind === 'integration' && process.argv.includes('--jitter') ? JITTER : process.env,
    stdio: ['ignore', output, output, 'ipc'],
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
