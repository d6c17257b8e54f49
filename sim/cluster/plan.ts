/** The plan of a run with whole nodes: the cluster, its settings and its faults, as plain JSON. */

import type { Role } from '../../src/base/pure/role.ts';
import type { SyncMode } from '../../src/replication/journal/sync-policy.ts';
import type { SqliteHabits } from '../volume/sqlite-program.ts';
import type { Drill } from './drills/plans.ts';
import type { Mishap } from './renewal/mishap-names.ts';

/** The kinds of fault. `faults.ts` says what each does. */
export const FAULT_KINDS = [
  'kill',
  'power',
  'blackout',
  'restart',
  'pause',
  'cut',
  'isolate',
  'loss',
  'slow-disk',
  'full-disk',
  'disk-error',
  'bad-journal',
  'bad-page',
  'clock',
  'slow-sql',
  'deaf-catalog',
  'slow-catalog',
  'transfer',
  'add',
  'remove',
] as const;

/**
 * One of `FAULT_KINDS`, a cut link of a node that does not vote, a jump of all clocks, the loss of
 * a machine for good, or a node that gets the Raft messages of the catalog only.
 */
export type FaultKind =
  | (typeof FAULT_KINDS)[number]
  | 'cut-replica'
  | 'all-clocks'
  | 'lose'
  | 'starve';

/** How a cluster ends, and where the next one comes from. */
export type Disaster = 'recover' | 'restore' | 'restore-at';

/** Why few nodes can take a copy. */
export type Crowding = 'drains' | 'full disk' | 'no room' | 'stall' | 'crashes';

/** What the operator of `clones/` does. */
export type CloneStep =
  | 'clone'
  | 'separate'
  | 'move'
  | 'update'
  | 'old directory'
  | 'snapshot'
  | 'loners'
  | 'founder';

/** Every phase in which a crash can meet an operation. `fenced`: all headers are written. */
export const PHASES: readonly string[] = [
  ...['fork', 'load', 'convert'].map((kind) => `${kind} staging`),
  ...['fork', 'load', 'convert', 'rename', 'drop'].flatMap((kind) => [
    `${kind} decided`,
    `${kind} fenced`,
  ]),
  'configure decided',
];

/** Every phase of a move. With `joint`, old and new voters decide together. */
export const MOVE_PHASES: readonly string[] = [
  'begun',
  'copying',
  'joint',
  'arrived',
  'deleting',
].map((phase) => `move ${phase}`);

/** How a team loses its majority. With `none`, the cluster has one node. */
export type Outage = 'none' | 'kill' | 'cut' | 'isolate';

/** A fault. `node` and `other` select among the nodes that exist when it begins. */
export interface Fault {
  readonly atMs: number;
  readonly kind: FaultKind;
  readonly forMs: number;
  readonly node: number;
  readonly other: number;
}

/** What happens to the disk of `main`'s leader or follower, of the active node, or to all. */
export interface DiskTrouble {
  readonly kind: 'hang' | 'crawl' | 'stall';
  readonly of: 'leader' | 'follower' | 'application' | 'all';
}

/** How the store of the archive differs from S3. */
export interface BucketTraits {
  /** What it does with the condition that a name is free. */
  readonly conditions: 'obeys' | 'ignores' | 'rejects';
  readonly isSorted: boolean;
  readonly losesObjects: boolean;
}

/** Everything that determines a run. */
export interface Plan {
  readonly seed: number;
  /** The roles of the first nodes. */
  readonly roles: readonly Role[];
  readonly sync: SyncMode;
  readonly sleepAfterMs: number;
  /** How long the clients work. The faults end at the same time. */
  readonly workMs: number;
  /** The mean time between two requests of a client. */
  readonly thinkMs: number;
  /** Whether some databases use chain replication. */
  readonly hasChains: boolean;
  /** Whether `one` copy of an application runs, or `all`. Null if there is no application. */
  readonly application: 'one' | 'all' | null;
  /** Whether the cluster writes an archive. */
  readonly hasArchive: boolean;
  readonly bucket: BucketTraits;
  /** The retention of the archive. Default: the bucket draws one. */
  readonly retentionMs?: number;
  /** Whether the nodes have so little space for history that they delete some. */
  readonly hasLittleHistory: boolean;
  /** How many of the requests on a main thread get a short budget. */
  readonly giveUpPercent: number;
  /** Whether no fault touches a voter, so that every operation on a database must succeed. */
  readonly isCalm: boolean;
  readonly faults: readonly Fault[];
  /** Faults that follow the start or the end of an operation on a database, by `atMs`. */
  readonly ambushes: readonly Fault[];
  /** If set, only these kinds of `clients.ts` take part. */
  readonly clients?: readonly string[];
  /** If set, the nodes' views of the catalog are not compared with full reads. */
  readonly skipsViews?: true;
  /** If set, this script of `drills/` makes the faults. */
  readonly drill?: Drill;
  /** One of `PHASES`, in which nodes crash, or null. */
  readonly aim: string | null;
  /** With any, the run tells the story of `eras/`, in which one cluster follows another. */
  readonly disasters: readonly Disaster[];
  /** If set, the run tells the story of `space/`, in which the limit or the disk is too small. */
  readonly tight: 'limit' | 'disk' | null;
  /** If set, the run tells the story of `teams/`, in which databases move between the nodes. */
  readonly teams?: { readonly zones: number; readonly replaceAfterMs: number };
  /** If set, the teams are those of the story of `crowded/`. */
  readonly crowding?: Crowding;
  /** If set, the run tells the story of `clones/`, with these steps. */
  readonly clones?: readonly CloneStep[];
  /** If set, the run tells the story of `renewal/`, in which nodes go in this way. */
  readonly renewal?: 'moves' | 'removals' | 'losses' | Mishap;
  /** If set, the only client is an application on a volume, with these habits. */
  readonly volume?: SqliteHabits;
  /** If set, the only clients are an application and the operator of `lifecycle/`. */
  readonly hasOperator?: true;
  /** If set, the run tells the story of `background/`. With an archive, it also has backups. */
  readonly outage?: Outage;
  /** If set, the run tells the story of `disks/`. */
  readonly disks?: DiskTrouble;
  /** Gives that application clients of the proxy, which holds answers with or without `--gate`. */
  readonly proxy?: 'hold' | 'gate';
  /** If set, an operator restores the volume, and the clocks are off by up to `skewMs`. */
  readonly restores?: { readonly skewMs: number };
}

/** Whether the databases of a run's volume get no entries for a long time, in place of faults. */
export function starvesVolume({ seed }: Pick<Plan, 'seed'>): boolean {
  return seed % 9 === 0;
}
