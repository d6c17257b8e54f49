// node scripts/driver-suites.ts SUITE CHECKOUT
//
// Runs another project's tests under `quorlite run`, which replaces its SQLite driver. The checkout
// must be ready to run them itself. The run fails unless exactly the tests in exceptions.ts fail.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import { EXCEPTIONS } from './driver-suites/exceptions.ts';
import { type Outcome, type Run, SUITES } from './driver-suites/suites.ts';
import { ROOT } from './root.ts';

const RUN_MS_MAX = 15 * 60_000;

const [name = '', checkout] = process.argv.slice(2);
const suite = SUITES[name];
if (suite === undefined || checkout === undefined) {
  console.error(`Usage: node scripts/driver-suites.ts ${Object.keys(SUITES).join('|')} CHECKOUT`);
  process.exit(2);
}

const scratch = mkdtempSync(join(tmpdir(), 'quorlite-'));
const outcomes: Outcome[] = [];
for (const run of suite(resolve(checkout), scratch)) outcomes.push(...(await outcomesOf(run)));
rmSync(scratch, { recursive: true });
process.exitCode = report() ? 0 : 1;

/** Each run gets a new cluster of one node. */
async function outcomesOf({ command, cwd, env, read }: Run): Promise<Outcome[]> {
  const folder = mkdtempSync(join(scratch, 'run-'));
  const output = openSync(join(folder, 'output'), 'w');
  const fixed = ['--restarts', '0', '--http', '127.0.0.1:0', '--peer', '127.0.0.1:0'];
  const options = ['--data', join(folder, 'data'), '--log-level', 'warn', ...fixed];
  const main = join(ROOT, 'src/cli/main.ts');
  const child = spawn(process.execPath, [main, 'run', ...options, '--', ...command], {
    cwd,
    env: { ...process.env, ...env },
    stdio: ['ignore', output, output],
    timeout: RUN_MS_MAX,
  });
  await once(child, 'exit');
  closeSync(output);
  const printed = readFileSync(join(folder, 'output'), 'utf8');
  const found = read(printed);
  if (found.length === 0) throw new Error(`${command.join(' ')} ran no test:\n${printed}`);
  return found;
}

/** Returns whether all is as expected. */
function report(): boolean {
  const failed = outcomes.filter(({ state }) => state === 'failed');
  const exceptions = EXCEPTIONS[name] ?? [];
  const unexpected = failed.filter((one) => !exceptions.some(({ tests }) => tests.test(one.name)));
  const counts = exceptions.map(({ tests }) => failed.filter((one) => tests.test(one.name)).length);
  for (const [at, { reason }] of exceptions.entries())
    console.log(counts[at] === 0 ? `✖ No longer so: ${reason}` : `${counts[at]} fail: ${reason}`);
  for (const one of unexpected) console.log(`✖ ${one.name}\n  ${one.message}`);
  const count = (state: string): number => outcomes.filter((one) => one.state === state).length;
  console.log(
    `${count('passed')} pass, ${failed.length} fail, the suite skips ${count('skipped')}`,
  );
  return unexpected.length === 0 && !counts.includes(0);
}
