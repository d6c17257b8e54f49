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
  --help           show this help`;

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
  const durationMs = parseDuration(values.duration) ?? 0;
  const roundTripMs = parseDuration(values.delay) ?? 0;
  if (durationMs <= 0 || durationMs > 7 * 24 * 3_600_000)
    throw new TypeError('--duration must be a time of up to a week, such as 90s or 2h');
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
