import { parseArgs } from 'node:util';

/** The simulator's command-line options. */
export interface SimOptions {
  readonly mode: 'soak' | 'seed' | 'mutations' | 'replay';
  /** A soak test ends after this time, or after this many seeds. */
  readonly extent: { readonly seconds: number } | { readonly seeds: number };
  /** The first seed of a soak test, or the only seed to run. */
  readonly seed: number;
  readonly nodes: number | null;
  readonly machine: 'model' | 'sqlite';
  readonly protocol: 'raft' | 'chain';
  readonly file: string;
  readonly mutation: string | null;
  readonly shrink: boolean;
  readonly verbose: boolean;
  readonly nightly: boolean;
  readonly workers: number;
}

/** The help text. */
export const USAGE = `npm run sim -- [options]
  --seconds N     run random simulations for this many seconds (default: 60)
  --seeds N       run this many seeds instead
  --from N        first seed (default: derived from the current time)
  --seed N        run one seed twice and compare the traces
  --nodes N       number of initial nodes (default: random)
  --machine M     state machine: model or sqlite (default: model)
  --protocol P    raft (default), or chain to add a second group that uses chain replication
  --shrink        reduce a failing plan to as few faults as possible
  --replay FILE   run a plan (cluster setup and faults) that was saved as JSON
  --mutation M    inject one deliberate bug
  --mutations     check that the simulator detects every deliberate bug
  --workers N     number of worker processes (default: 2)
  --nightly       fail if any coverage counter stays at zero
  --verbose       print every event`;

/** Parses the command line. @throws {TypeError} if an option is invalid */
export function parseOptions(args: readonly string[], today: number): SimOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      seconds: { type: 'string', default: '60' },
      seeds: { type: 'string' },
      from: { type: 'string' },
      seed: { type: 'string' },
      nodes: { type: 'string' },
      machine: { type: 'string', default: 'model' },
      protocol: { type: 'string', default: 'raft' },
      shrink: { type: 'boolean', default: false },
      replay: { type: 'string' },
      mutation: { type: 'string' },
      mutations: { type: 'boolean', default: false },
      workers: { type: 'string', default: '2' },
      nightly: { type: 'boolean', default: false },
      verbose: { type: 'boolean', default: false },
    },
  });
  if (values.machine !== 'model' && values.machine !== 'sqlite') {
    throw new TypeError(`--machine must be model or sqlite, not ${values.machine}`);
  }
  if (values.protocol !== 'raft' && values.protocol !== 'chain') {
    throw new TypeError(`--protocol must be raft or chain, not ${values.protocol}`);
  }
  const mode = values.mutations
    ? 'mutations'
    : values.replay !== undefined
      ? 'replay'
      : values.seed !== undefined
        ? 'seed'
        : 'soak';
  return {
    mode,
    extent:
      values.seeds === undefined
        ? { seconds: numberOf(values.seconds, 'seconds') }
        : { seeds: numberOf(values.seeds, 'seeds') },
    seed: numberOf(values.seed ?? values.from ?? String(today), 'seed'),
    nodes: values.nodes === undefined ? null : numberOf(values.nodes, 'nodes'),
    machine: values.machine,
    protocol: values.protocol,
    file: values.replay ?? '',
    mutation: values.mutation ?? null,
    shrink: values.shrink,
    verbose: values.verbose,
    nightly: values.nightly,
    workers: numberOf(values.workers, 'workers'),
  };
}

function numberOf(text: string, name: string): number {
  const number = Number(text);
  if (!Number.isFinite(number)) throw new TypeError(`--${name} must be a number, not ${text}`);
  return number;
}
