/** The situations in which the trial copies a survivor. */

/** An operator's command that the survivor misses. */
export type MissedOperation = 'load' | 'fork' | 'restore';

/** One situation. */
export interface TrialRow {
  readonly name: string;
  /** Options of all nodes, and of the recovered copies. */
  readonly flags: readonly string[];
  /** Whether the survivor is ever stopped, killed or slowed. */
  readonly lags: boolean;
  /** The survivor misses these in turn, one in each absence. */
  readonly missed: readonly MissedOperation[];
  readonly hasArchive: boolean;
  readonly hasWitness: boolean;
  /** A window of the history, which each absence exceeds. */
  readonly historyMs: number | null;
  /** With `needed`, another node is away while the survivor's disk is nearly full. */
  readonly disk: 'roomy' | 'full' | 'needed';
  /** The size of each fourth commit to one of the files, or 0 for small commits only. */
  readonly largeBytes: number;
}

/** Without trailing bytes, no node keeps missed entries, so the survivor needs snapshots. */
const SHORT_LOGS = ['--compact-bytes', '64KiB', '--trailing-bytes', '0'];

const OPERATIONS = ['restore', 'load', 'fork'] as const;

/** All rows, in the order in which they run. */
export const ROWS: readonly TrialRow[] = [
  row('keeps-up', { lags: false }),
  row('snapshots', {}),
  row('load', { missed: ['load'] }),
  row('fork', { missed: ['fork'] }),
  row('restore', { missed: ['restore'] }),
  row('no-history', { flags: [...SHORT_LOGS, '--history-size', '0'] }),
  row('archive', { missed: OPERATIONS, hasArchive: true }),
  row('witness', { missed: OPERATIONS, hasWitness: true }),
  row('default-logs', { flags: [] }),
  row('window', { historyMs: 2000 }),
  row('full-disk', { disk: 'full' }),
  row('needed-disk', { disk: 'needed' }),
  row('large-commits', { largeBytes: 6_000_000 }),
];

function row(name: string, differences: Partial<TrialRow>): TrialRow {
  return {
    name,
    flags: SHORT_LOGS,
    lags: true,
    missed: [],
    hasArchive: false,
    hasWitness: false,
    historyMs: null,
    disk: 'roomy',
    largeBytes: 0,
    ...differences,
  };
}
