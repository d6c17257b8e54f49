import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { relative } from 'node:path';

import { ROOT } from '../root.ts';
import type { ReleasePart } from './parts.ts';
import type { PartResult, ReleaseResults } from './results.ts';

/** The exit code of a part that cannot run on this machine, as in Automake's tests. */
const UNAVAILABLE = 77;

/** `npm test -- --ci` begins a line with this for each test that the kernel cannot run. */
const SKIP_MARK = '↷ ';

interface RunnerOptions {
  readonly results: ReleaseResults;
  readonly print: (line: string) => void;
  /** Throws if the files are not those of the commit. */
  readonly checkFiles: () => void;
}

/** Runs the parts that have not passed, one at a time. A failure stops only its dependents. */
export async function runParts(
  parts: readonly ReleasePart[],
  { results, print, checkFiles }: RunnerOptions,
): Promise<void> {
  checkFiles();
  for (const { name, command, needs } of parts) {
    if (results.hasPassed(name)) continue;
    const missing = needs.filter((needed) => !results.hasPassed(needed));
    if (missing.length > 0) {
      const isUnavailable = missing.some((needed) => results.outcomeOf(needed) === 'unavailable');
      const outcome = isUnavailable ? 'unavailable' : 'skipped';
      results.leaveOut(name, outcome, `it needs ${missing.join(', ')}`);
      continue;
    }
    const log = results.fileOf(name, 'log');
    print(`▶ ${name} (${relative(ROOT, log)})`);
    const result = await runCommand(command, log);
    checkFiles();
    results.record(name, result);
    print(`  ${result.outcome} after ${result.seconds} s`);
  }
}

async function runCommand(command: string, log: string): Promise<PartResult> {
  const startedMs = performance.now();
  await using output = await fs.promises.open(log, 'w');
  const child = spawn('bash', ['-euo', 'pipefail', '-c', command], {
    cwd: ROOT,
    stdio: ['ignore', output.fd, output.fd],
  });
  const [code] = (await once(child, 'exit')) as [number | null];
  const seconds = Math.round((performance.now() - startedMs) / 1000);
  const lines = fs.readFileSync(log, 'utf8').trimEnd().split('\n');
  const pointer = `see ${relative(ROOT, log)}`;
  if (code === UNAVAILABLE) return { outcome: 'unavailable', seconds, note: String(lines.at(-1)) };
  if (code !== 0) return { outcome: 'failed', seconds, note: pointer };
  const skips = lines.filter((line) => line.startsWith(SKIP_MARK)).length;
  if (skips > 0)
    return { outcome: 'unavailable', seconds, note: `${skips} of its tests; ${pointer}` };
  return { outcome: 'passed', seconds, note: '' };
}
