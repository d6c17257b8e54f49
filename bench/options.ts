import { parseArgs } from 'node:util';

import { RATIO_ROUNDS } from './statistics.ts';
import { selectRows, type Selection } from './workloads/all.ts';

const SYSTEMS = ['quorlite', 'tls', 'changes', 'sqlite', 'library', 'dqlite', 'sidecar'] as const;

/** The name of a system that can be benchmarked. */
export type SystemName = (typeof SYSTEMS)[number];

/** Durations and repetition counts of the measurements. */
export interface Timing {
  readonly rounds: number;
  /** JIT warm-up time for each kind of operation, once before the first round. */
  readonly settleMs: number;
  /** Unmeasured warm-up time before each measurement. */
  readonly warmUpMs: number;
  readonly measureMs: number;
  /** How long each operation is measured on plain, unreplicated SQLite. */
  readonly plainMs: number;
  /** The number of times the failover benchmark kills the leader. */
  readonly kills: number;
}

/** The parsed command line, with defaults filled in. */
export interface Options {
  readonly systems: ReadonlySet<SystemName>;
  /** The commit to measure beside this checkout, or null. */
  readonly against: string | null;
  /** The path of rqlite's server program, or null. */
  readonly rqlited: string | null;
  readonly floor: boolean;
  readonly selection: Selection;
  readonly timing: Timing;
  readonly quick: boolean;
  /** The size of each cluster. */
  readonly nodes: number;
  /** How long the memory measurement loads each system. */
  readonly memoryLoadMs: number;
  /** The delay added to each disk sync to simulate a slow disk. 0 skips the slow-disk stage. */
  readonly syncDelayMs: number;
  /** The data directory for all systems, or null to use the temporary directory. */
  readonly data: string | null;
  /** The directory with ReSqlite's benchmark files, or null to skip that benchmark. */
  readonly resqlite: string | null;
  readonly json: string | null;
  readonly assert: boolean;
}

/** The output of `--help`. */
export const HELP: string = `npm run bench -- [options]
npm run bench -- craq [options]    benchmark chain replication; see craq --help

  --against COMMIT  also measure this commit of the repository; the first use builds it
  --rqlited FILE    also measure rqlite, with this server program
  --floor           also measure servers that only make the system calls
  --quick           run only the main workloads, for a short time
  --rows LIST       run only workloads whose names have one of these prefixes, for example
                    insert, tx/1000, read/none, scan, failover, start, network, cost,
                    memory or large
  --nodes N         the size of each cluster (default: 3)
  --minutes N       how long "memory" loads each system (default: 90 seconds)
  --rounds N        how many times each workload is measured on each system
                    (default: ${RATIO_ROUNDS}); fewer rounds give no ratios
  --sync-delay MS   also measure writes with this delay per disk sync; 0 to skip (default: 1)
  --systems LIST    the systems to measure (default: quorlite,sqlite), chosen from
                    ${SYSTEMS.join(', ')}.
                    tls is quorlite with encrypted connections, changes is quorlite with change
                    capture enabled
  --resqlite DIR    compare with plain SQLite on ReSqlite's four benchmark files in DIR; other
                    workloads then run only with --systems
  --data DIR        directory for temporary data, on the disk to be measured
  --json FILE       write all samples to FILE as JSON
  --assert          exit with 1 when a measurement fails, or a workload is more than 10 % slower
                    than in the commit of --against
`;

const FULL: Timing = {
  rounds: RATIO_ROUNDS,
  settleMs: 4000,
  warmUpMs: 300,
  measureMs: 1200,
  plainMs: 300,
  kills: 10,
};

const QUICK: Timing = {
  rounds: RATIO_ROUNDS,
  settleMs: 600,
  warmUpMs: 100,
  measureMs: 400,
  plainMs: 100,
  kills: 3,
};

/**
 * Parses the command line. Returns null for `--help`.
 *
 * @throws {Error} if an argument is invalid
 */
export function parseOptions(args: readonly string[]): Options | null {
  const { values } = parseArgs({
    args: [...args],
    options: {
      help: { type: 'boolean', default: false },
      quick: { type: 'boolean', default: false },
      against: { type: 'string' },
      rqlited: { type: 'string' },
      floor: { type: 'boolean', default: false },
      assert: { type: 'boolean', default: false },
      rows: { type: 'string', default: '' },
      nodes: { type: 'string', default: '3' },
      minutes: { type: 'string' },
      rounds: { type: 'string', default: '' },
      'sync-delay': { type: 'string', default: '1' },
      systems: { type: 'string' },
      resqlite: { type: 'string' },
      data: { type: 'string' },
      json: { type: 'string' },
    },
  });
  if (values.help) return null;
  const timing = values.quick ? QUICK : FULL;
  const rounds = values.rounds === '' ? timing.rounds : toCount('--rounds', values.rounds);
  if (rounds === 0) throw new Error('Cannot use --rounds 0: at least one round is required');
  const usual = values.resqlite === undefined ? ['quorlite', 'sqlite'] : [];
  const systems = new Set((values.systems?.split(',') ?? usual).map(toSystem));
  const { against = null, rqlited = null, floor, minutes } = values;
  if (values.assert && against !== null && rounds < RATIO_ROUNDS)
    throw new Error(
      `Cannot use --assert with --against: it needs --rounds ${RATIO_ROUNDS} or more`,
    );
  const nodes = toCount('--nodes', values.nodes) || 1;
  if (floor && nodes !== 3) throw new Error('Cannot use --floor with --nodes: it has three nodes');
  const all = selectRows(values.rows === '' ? [] : values.rows.split(','), values.quick);
  const workloads = all.workloads.filter(({ role }) => role === 'leader' || nodes > 1);
  const isCompared = against !== null || rqlited !== null || floor;
  if (isCompared || systems.has('tls') || systems.has('changes')) systems.add('quorlite');
  return {
    systems,
    against,
    rqlited,
    floor,
    selection: { ...all, workloads, failover: all.failover && nodes >= 3 },
    timing: { ...timing, rounds },
    quick: values.quick,
    nodes,
    memoryLoadMs: 60_000 * (minutes === undefined ? 1.5 : toCount('--minutes', minutes) || 1),
    syncDelayMs: toCount('--sync-delay', values['sync-delay']),
    data: values.data ?? null,
    resqlite: values.resqlite ?? null,
    json: values.json ?? null,
    assert: values.assert,
  };
}

function toSystem(text: string): SystemName {
  const system = SYSTEMS.find((each) => each === text);
  if (system !== undefined) return system;
  throw new Error(`Cannot use --systems ${text}: choose from ${SYSTEMS.join(', ')}`);
}

function toCount(flag: string, text: string): number {
  if (/^\d{1,3}$/.test(text)) return Number(text);
  throw new Error(`Cannot use ${flag} ${text}: it must be a whole number from 0 to 999`);
}
