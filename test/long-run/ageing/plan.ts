/** The volumes of an ageing run, and what happens to its machines. */

/** The ids of the nodes. */
export const MACHINE_IDS = ['n1', 'n2', 'n3'] as const;

/** One of the three machines. */
export type MachineId = (typeof MACHINE_IDS)[number];

/** A reboot hides a leak, so this machine runs without one after the first quarter. */
export const STEADY_MACHINE: MachineId = 'n1';

/** An application that writes numbered records to its volume at a fixed pace. */
export interface VolumePlan {
  readonly name: string;
  readonly home: MachineId;
  readonly kind: 'wal' | 'rollback' | 'databases' | 'files' | 'log';
  readonly durability: 'strict' | 'fsync';
  /** An idle volume has `Infinity`, and gets only its first record. */
  readonly everyMs: number;
  readonly recordBytes: number;
  /** The size of the rows that each database has from the start. */
  readonly baseMib: number;
}

/** A step of the schedule. A stopped machine's volumes stay elsewhere until the next `return`. */
export type ScheduledStep =
  | { readonly kind: 'kill' | 'stop' | 'start'; readonly machine: MachineId }
  | { readonly kind: 'back up'; readonly volume: string }
  | { readonly kind: 'return' };

/** Slower writers are *rare*. They have too few writes for a quantile, and are judged together. */
export const BUSY_EVERY_MS_MAX = 2000;

const KIB = 1024;
/** A purge deletes the records that are older than this. */
const KEPT_MS = 300_000;

// Name, home, kind, durability, seconds between records, KiB of a record, MiB at the start.
const ROWS = [
  ['shop', 'n1', 'wal', 'strict', 0.33, 4, 32],
  ['photos', 'n1', 'files', 'strict', 20, 2048, 0],
  ['access', 'n1', 'log', 'fsync', 1, 1, 0],
  ['wiki', 'n1', 'wal', 'strict', 15, 4, 16],
  ['tenants', 'n1', 'databases', 'strict', 15, 2, 1],
  ['ledger', 'n1', 'rollback', 'strict', 60, 1, 4],
  ['manuals', 'n1', 'wal', 'strict', Infinity, 1, 8],
  ['queue', 'n2', 'wal', 'fsync', 0.5, 2, 4],
  ['mail', 'n2', 'files', 'strict', 2, 6, 0],
  ['feeds', 'n2', 'wal', 'fsync', 30, 64, 16],
  ['passwords', 'n2', 'wal', 'strict', 180, 1, 1],
  ['teams', 'n2', 'databases', 'fsync', 20, 4, 1],
  ['audit', 'n2', 'log', 'strict', 15, 1, 0],
  ['site', 'n2', 'files', 'strict', Infinity, 4096, 0],
  ['forum', 'n3', 'rollback', 'strict', 1, 2, 8],
  ['monitor', 'n3', 'wal', 'strict', 15, 1, 32],
  ['scans', 'n3', 'files', 'fsync', 45, 300, 0],
  ['calendar', 'n3', 'rollback', 'fsync', 90, 2, 2],
  ['notes', 'n3', 'wal', 'strict', 45, 8, 4],
  ['catalog', 'n3', 'rollback', 'strict', Infinity, 1, 4],
] as const;

/** The twenty volumes. */
export const VOLUME_PLANS: readonly VolumePlan[] = ROWS.map(
  ([name, home, kind, durability, everyS, recordKib, baseMib]) => {
    const sizes = { recordBytes: recordKib * KIB, baseMib };
    return { name, home, kind, durability, everyMs: everyS * 1000, ...sizes };
  },
);

/** The commits of `shop` in a plain folder. Their latency shows how busy the computer is. */
export const CONTROL_PLAN: VolumePlan = {
  name: 'control',
  home: STEADY_MACHINE,
  kind: 'wal',
  durability: 'strict',
  everyMs: 1000,
  recordBytes: 4 * KIB,
  baseMib: 1,
};

/** A short run begins its rolling restart early enough for this much time. */
const RESTART_MS = 90_000;

/** The minutes of `stepsOf` are those of a run of two hours. Other runs stretch them. */
const QUARTER_MINUTES = 30;

/** Returns the seconds between two samples. A short run needs them more often for its medians. */
export function sampleSecondsOf(durationS: number): number {
  return durationS < 3600 ? 5 : 15;
}

/** Returns how long after the start of its quarter a step of that minute is due. */
export function offsetMsOf({ minute, quarterMs }: { minute: number; quarterMs: number }): number {
  return Math.min((minute / QUARTER_MINUTES) * quarterMs, Math.max(0, quarterMs - RESTART_MS));
}

/** Returns the steps of a quarter, from 0 to 3, each with the minute at which it is due. */
export function stepsOf(quarter: number): readonly (readonly [number, ScheduledStep])[] {
  const restarted = MACHINE_IDS.filter((id) => quarter === 0 || id !== STEADY_MACHINE);
  const rollingRestart = restarted
    .toReversed()
    .flatMap((machine): ScheduledStep[] => [
      { kind: 'stop', machine },
      { kind: 'start', machine },
      { kind: 'return' },
    ]);
  return [
    [1, { kind: 'back up', volume: 'shop' }],
    [3, { kind: 'kill', machine: 'n2' }],
    [4, { kind: 'start', machine: 'n2' }],
    // The steady machine now takes the last volumes, and holds all for four minutes.
    [5, { kind: 'stop', machine: 'n3' }],
    [6, { kind: 'start', machine: 'n3' }],
    [9, { kind: 'return' }],
    [11, { kind: 'back up', volume: 'photos' }],
    [13, { kind: 'back up', volume: 'teams' }],
    [15, { kind: 'kill', machine: 'n3' }],
    [18, { kind: 'start', machine: 'n3' }],
    [18, { kind: 'return' }],
    [20, { kind: 'back up', volume: 'forum' }],
    [22, { kind: 'back up', volume: 'mail' }],
    ...rollingRestart.map((step) => [26, step] as const),
  ];
}

/** Returns how many records before the newest one survive a purge. */
export function keptRecordsOf({ everyMs }: VolumePlan): number {
  return Math.max(2, Math.ceil(KEPT_MS / everyMs));
}
