import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';

import { must } from '../../src/base/pure/assert.ts';
import { ROOT } from '../root.ts';
import { type ReleasePart, SEEDS_MARK } from './part.ts';
import type { PartResult, ReleaseResults } from './results.ts';

/** The exit code of a part that cannot run on this machine, as in Automake's tests. */
const UNAVAILABLE = 77;

/** `npm test -- --ci` begins a line with this for each test that the kernel cannot run. */
const SKIP_MARK = '↷ ';

interface RunnerOptions {
  readonly results: ReleaseResults;
  /** The most parts that run at once. */
  readonly jobs: number;
  readonly print: (line: string) => void;
  /** Throws if the files are not those of the commit. */
  readonly checkFiles: () => void;
}

/**
 * Starts the parts that have not passed, in their order. What such a part needs runs first, once
 * in each call: a stored result does not say that this machine has the installation or the build.
 * A failure stops only its dependents.
 */
export async function runParts(
  parts: readonly ReleasePart[],
  options: RunnerOptions,
): Promise<void> {
  options.checkFiles();
  const run = new ReleaseRun(options);
  try {
    for (const part of parts) if (!options.results.hasPassed(part)) await run.start(part);
  } finally {
    await run.finish();
  }
}

class ReleaseRun {
  readonly #options: RunnerOptions;
  readonly #started = new Map<ReleasePart, Promise<PartResult>>();
  /** Each resolves when its part has ended, in whatever way. */
  readonly #running = new Set<Promise<unknown>>();

  constructor(options: RunnerOptions) {
    this.#options = options;
  }

  /** Resolves when the next part may start. Call it for one part at a time. */
  async start(part: ReleasePart): Promise<void> {
    if (this.#started.has(part)) return;
    const refusal = await this.#prepare(part);
    if (refusal !== null) {
      this.#options.results.leaveOut(part, refusal);
      this.#started.set(part, Promise.resolve(refusal));
      return;
    }
    const jobs = part.isAlone ? 1 : this.#options.jobs;
    while (this.#running.size >= jobs) await Promise.race(this.#running);
    this.#options.checkFiles();
    const result = this.#run(part);
    this.#started.set(part, result);
    const ended = Promise.allSettled([result]).finally(() => this.#running.delete(ended));
    this.#running.add(ended);
    if (part.isAlone) await ended;
  }

  /** Waits for all parts. Rejects if the result of one could not be recorded. */
  async finish(): Promise<void> {
    await Promise.all(this.#running);
    await Promise.all(this.#started.values());
  }

  /** Runs what a part needs. Returns the part's result if it cannot start. */
  async #prepare(part: ReleasePart): Promise<PartResult | null> {
    for (const needed of part.needs) {
      await this.start(needed);
      const { outcome, note } = await must(this.#started.get(needed), () => needed.name);
      if (outcome === 'passed') continue;
      return {
        outcome: outcome === 'unavailable' ? outcome : 'skipped',
        seconds: 0,
        note: `it needs ${needed.name}: ${note}`,
      };
    }
    return null;
  }

  async #run(part: ReleasePart): Promise<PartResult> {
    const { results, print, checkFiles } = this.#options;
    const log = results.logOf(part);
    print(`▶ ${part.name} (${log.shown})`);
    const startedMs = performance.now();
    const code = await runCommand(part.command, log.file);
    const seconds = Math.round((performance.now() - startedMs) / 1000);
    const lines = fs.readFileSync(log.file, 'utf8').trimEnd().split('\n');
    const { outcome, reasons } = judge(code, lines, `see ${log.shown}`);
    const seeds = lines.slice(0, 1).filter((line) => line.startsWith(SEEDS_MARK));
    const result = { outcome, seconds, note: [...seeds, ...reasons].join('; ') };
    checkFiles();
    results.record(part, result);
    print(`${outcome === 'passed' ? '✔' : '✖'} ${part.name}: ${outcome} after ${seconds} s`);
    return result;
  }
}

/** Returns the exit code. */
async function runCommand(command: string, log: string): Promise<number | null> {
  await using output = await fs.promises.open(log, 'w');
  const child = spawn('bash', ['-euo', 'pipefail', '-c', command], {
    cwd: ROOT,
    stdio: ['ignore', output.fd, output.fd],
  });
  const [code] = (await once(child, 'exit')) as [number | null];
  return code;
}

/** `pointer` leads a reader to the output, whose `lines` are given. */
function judge(
  code: number | null,
  lines: readonly string[],
  pointer: string,
): { readonly outcome: PartResult['outcome']; readonly reasons: readonly string[] } {
  if (code === UNAVAILABLE) return { outcome: 'unavailable', reasons: lines.slice(-1) };
  if (code !== 0) return { outcome: 'failed', reasons: [pointer] };
  const skips = lines.filter((line) => line.startsWith(SKIP_MARK)).length;
  if (skips > 0) return { outcome: 'unavailable', reasons: [`${skips} of its tests`, pointer] };
  return { outcome: 'passed', reasons: [] };
}
