import { existsSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';

import { parseDuration } from '../../src/base/pure/duration.ts';

/** The command line of a long run. */
export interface LongRunOptions {
  readonly durationMs: number;
  readonly seed: number;
  readonly nodes: number;
  readonly roundTripMs: number;
  /** The absolute path of the directory for the results. */
  readonly out: string;
  readonly isBroken: boolean;
  readonly usesDrivers: boolean;
}

/** The command line of a run with `--ageing`. */
export interface AgeingOptions {
  readonly durationMs: number;
  readonly out: string;
  /** The directory of a built package, or null to build this checkout. */
  readonly packageRoot: string | null;
  readonly onlyJudges: boolean;
}

/** The help text. */
export const USAGE = `npm run long-run -- [options]
  --duration TIME  how long to run, such as 2h; at least until each kind of fault has occurred
                   (default: 10m)
  --seed N         chooses the faults (default: derived from the current time)
  --nodes N        from 3 to 9; with 3, every node has every database (default: 4)
  --delay TIME     the round trip between two nodes, from 2ms to 200ms (default: 10ms)
  --out DIRECTORY  for the report, the history and the nodes' logs (default: build/long-run)
  --drivers        run the application with the drivers, and not on a volume behind the proxy
  --broken         the last node answers linearizable reads from its own data; the run must fail
  --help           show this help

npm run long-run -- --ageing [options]
  Runs twenty volumes on three machines, and fails if their use of anything keeps growing.
  --duration TIME      at least 24m; a short run can take warming up for growth (default: 2h)
  --out DIRECTORY      for the summary, the samples and the nodes' logs (default: build/ageing)
  --package DIRECTORY  a built checkout, or a link to one, from which each machine boots
                       (default: a new build of this checkout)
  --judge              run nothing, and judge the samples in --out`;

/** Parses the command line. @throws {TypeError} if an option is invalid */
export function parseOptions(args: readonly string[]): LongRunOptions | 'help' {
  const { values } = parseArgs({
    args: [...args],
    options: {
      duration: { type: 'string', default: '10m' },
      seed: { type: 'string', default: String(Math.floor(Date.now() / 1000)) },
      nodes: { type: 'string', default: '4' },
      delay: { type: 'string', default: '10ms' },
      out: { type: 'string', default: 'build/long-run' },
      drivers: { type: 'boolean', default: false },
      broken: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return 'help';
  const durationMs = durationOf(values.duration);
  const roundTripMs = parseDuration(values.delay) ?? 0;
  if (roundTripMs < 2 || roundTripMs > 200) throw new TypeError('--delay must be 2ms to 200ms');
  if (!/^\d{1,15}$/.test(values.seed)) throw new TypeError('--seed must have 1 to 15 digits');
  if (!/^[3-9]$/.test(values.nodes)) throw new TypeError('--nodes must be 3 to 9');
  return {
    durationMs,
    seed: Number(values.seed),
    nodes: Number(values.nodes),
    roundTripMs,
    out: path.resolve(values.out),
    isBroken: values.broken,
    usesDrivers: values.drivers,
  };
}

/** Parses a command line that has `--ageing`. @throws {TypeError} if an option is invalid */
export function parseAgeingOptions(args: readonly string[]): AgeingOptions | 'help' {
  const { values } = parseArgs({
    args: [...args],
    options: {
      ageing: { type: 'boolean' },
      duration: { type: 'string', default: '2h' },
      out: { type: 'string', default: 'build/ageing' },
      package: { type: 'string' },
      judge: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return 'help';
  const packageRoot = values.package === undefined ? null : path.resolve(values.package);
  if (packageRoot !== null && !existsSync(path.join(packageRoot, 'dist')))
    throw new TypeError(`--package ${packageRoot} has no build. Run there: npm run build`);
  return {
    durationMs: durationOf(values.duration),
    out: path.resolve(values.out),
    packageRoot,
    onlyJudges: values.judge,
  };
}

function durationOf(text: string): number {
  const ms = parseDuration(text) ?? 0;
  if (ms > 0 && ms <= 7 * 24 * 3_600_000) return ms;
  throw new TypeError('--duration must be a time of up to a week, such as 90s or 2h');
}
