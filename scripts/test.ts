// npm test: runs unit tests in two processes, and each integration test in a process of its own.
//
//   npm test                          the quick tests
//   npm run test:long                 the files that begin with "// Tier: long"
//   npm test -- --ci .                both; a skip fails, unless the kernel lacks a feature
//   npm test -- src/sdk               only the tests in the given folder or file
//   npm test -- --jitter test/grpc    with random delays between nodes, to find flaky tests
//   npm test -- --test-only src/sdk   other flags go to `node --test`

import { spawn } from 'node:child_process';
import { constants, getPriority, setPriority } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { bundle } from './bundle.ts';
import { ROOT } from './root.ts';
import { type Counts, NO_COUNTS, addCounts, closingLines } from './testing/counts.ts';
import { planTests } from './testing/plan.ts';
import { type Job, jobsOf, runJobs } from './testing/schedule.ts';
import { type Skip, describeSkip, isExcused } from './testing/skips.ts';
import { listTests } from './testing/tiers.ts';

const FIXED_SEED = `--import=${import.meta.resolve('./testing/seed.ts')}`;

// The time limits only end tests that hang. They are far above what a busy machine needs.
const FLAGS = {
  units: [FIXED_SEED, '--test-isolation=none', '--test-timeout=300000'],
  simulated: [FIXED_SEED, '--test-isolation=none'],
  integration: ['--test-timeout=900000'],
} as const;

/** The time limit of a job, so that a hanging test cannot block the run. */
const JOB_MINUTES_MAX = 45;

interface Outcome {
  readonly ok: boolean;
  readonly counts: Counts;
}

// Without this cache, every process and thread compiles hundreds of TypeScript files again.
process.env['NODE_COMPILE_CACHE'] ??= join(ROOT, 'node_modules/.cache/quorlite-test');

// When a test starts a process or worker thread, use the bundled build instead of the sources.
process.env['QUORLITE_TEST_BUILT'] ??= '1';
await bundle();

const JITTER = {
  ...process.env,
  NODE_OPTIONS: `--import=${import.meta.resolve('./testing/jitter.ts')}`,
};

const given = process.argv.slice(2).filter((arg) => arg !== '--jitter' && arg !== '--ci');
const plan = planTests(given, listTests);
const startedMs = performance.now();
let counts = NO_COUNTS;
let ok = true;
const skips: Skip[] = [];
const run = async (job: Job): Promise<void> => {
  const outcome = await runFiles(job);
  counts = addCounts(counts, outcome.counts);
  ok &&= outcome.ok;
};
const simulated = plan.simulated
  .filter((files) => files.length > 0)
  .map((files) => run({ kind: 'simulated', files, jobsMax: Infinity }));
await Promise.all([runJobs(jobsOf(plan), run), ...simulated]);
if (counts.tests === 0) {
  console.error('✖ No test ran. Name a folder or a file with *.test.ts in it.');
  ok = false;
}
for (const skip of skips) {
  const fails = process.argv.includes('--ci') && !isExcused(skip);
  console.log(`${fails ? '✖' : '↷'} ${describeSkip(skip)}`);
  ok &&= !fails;
}
console.log(closingLines(counts, performance.now() - startedMs));
if (process.argv.length === 2) console.log('ℹ The remaining tests run with: npm run test:long');
process.exitCode = ok ? 0 : 1;

/** Runs `files` in a child process. The job fails if the child exits without reporting results. */
async function runFiles({ kind, files }: Job): Promise<Outcome> {
  const name = kind === 'integration' ? `tests of ${files.join()}` : `job "${kind}"`;
  const reporter = fileURLToPath(new URL('./testing/reporter.ts', import.meta.url));
  const args = ['--test', `--test-reporter=${reporter}`, ...FLAGS[kind], ...plan.flags, ...files];
  const child = spawn(process.execPath, args, {
    cwd: ROOT,
    env: kind === 'integration' && process.argv.includes('--jitter') ? JITTER : process.env,
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  if (kind === 'simulated' && child.pid !== undefined)
    setPriority(child.pid, Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));
  let counts: Counts | undefined;
  child.on('message', (message) => {
    const report = message as { counts: Counts; skips: Skip[] };
    counts = report.counts;
    skips.push(...report.skips);
  });
  const limit = setTimeout(() => {
    console.error(`✖ The ${name} did not end within ${JOB_MINUTES_MAX} minutes.`);
    child.kill('SIGKILL');
  }, JOB_MINUTES_MAX * 60_000);
  const { promise: exit, resolve, reject } = Promise.withResolvers<number | null>();
  child.once('error', reject).once('close', resolve);
  const code = await exit;
  clearTimeout(limit);
  if (counts === undefined) {
    console.error(`✖ The ${name} exited without reporting results.`);
    return { ok: false, counts: { ...NO_COUNTS, tests: 1, failed: 1 } };
  }
  return { ok: code === 0 && counts.failed + counts.cancelled === 0, counts };
}
