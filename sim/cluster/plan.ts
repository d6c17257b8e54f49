/** The plan of a run with whole nodes: the cluster, its settings and its faults, as plain JSON. */

import type { Role } from '../../src/base/pure/role.ts';
import type { SyncMode } from '../../src/replication/journal/sync-policy.ts';
import type { SqliteHabits } from '../volume/sqlite-program.ts';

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
 * a machine for good, a node that gets the Raft messages of the catalog only, or a limited rate
 * on one or all links to a node.
 */
export type FaultKind =
  | (typeof FAULT_KINDS)[number]
  | 'cut-replica'
  | 'all-clocks'
  | 'lose'
  | 'starve'
  | 'slow-link';

/** How a cluster ends, and where the next one comes from. */
export type Disaster = 'recover' | 'restore' | 'restore-at';

/** What the operator of `clones/` does. */
export type CloneStep =
  | 'clone'
  | 'separate'
  | 'move'
  | 'sudden move'
  | 'absent original'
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

/** A fault. `node` and `other` select among the nodes that exist when it begins. */
export interface Fault {
  readonly atMs: number;
  readonly kind: FaultKind;
  readonly forMs: number;
  readonly node: number;
  readonly other: number;
}

/** How the store of the archive differs from S3. */
export interface BucketTraits {
  /** What it does with the condition that a name is free. */
  readonly conditions: 'obeys' | 'ignores' | 'rejects';
  readonly isSorted: boolean;
  readonly losesObjects: boolean;
}

/** What a story has drawn for one run. */
export interface Plan {
  readonly seed: number;
  /** The roles of the first nodes. */
  readonly roles: readonly Role[];
  readonly sync: SyncMode;
  readonly sleepAfterMs: number;
  /** Whether databases stay awake between commits. By default, faults meet many sleeps. */
  readonly awaitsCommits?: boolean;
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
  /** The space for the history of each node, if that is tight. */
  readonly historyBytesMax?: number;
  readonly keepFreeBytes?: number;
  /** How much of a log outlasts a checkpoint. With little, an absent node needs a snapshot. */
  readonly trailingBytes?: number;
  /** What a node keeps beyond its logs. Default: nothing, so that faults meet many snapshots. */
  readonly missedBytesMax?: number;
  /** From this size on, a SQLite file moves into a volume as one copy. Default: none does. */
  readonly copiedFileBytes?: number;
  /** Whether the nodes look after the folders that volumes leave on their machines. */
  readonly hasOwnFolders?: boolean;
  /** See `SqlPort`. Default: `main.state` is always written whole. */
  readonly appendedStateBytes?: number;
  /** The pace of the background check. Default: that of production. */
  readonly scrub?: { readonly scrubBytesPerSecond: number; readonly scrubPauseMs: number };
  /** The size at which a log is compacted. */
  readonly compactBytes?: number;
  /** The size of the journal's files. */
  readonly segmentBytes?: number;
  /** With this election timeout, holders have the default cut-off. */
  readonly electionTimeoutMs?: number;
  /** Whether the nodes have `--leave-on-stop`. */
  readonly leavesOnStop?: boolean;
  /** Whether the cluster makes automatic backups. */
  readonly hasBackups?: boolean;
  /**
   * If set, clients have replicas. Each mostly stays with its node, or all move from node to node.
   * The positions of libSQL's may also be replaced by an operator, or displace each other.
   */
  readonly replicas?: 'staying' | 'moving' | 'replaced' | 'displaced';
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
  readonly skipsViews?: boolean;
  /** At how many moments a branch of the run loses a minority for good. Default: none. */
  readonly losses?: number;
  /** How many copies of a node's disk are recovered, if there are volumes. Default: none. */
  readonly recoveries?: number;
  /** If set, no fault comes by chance. */
  readonly isScripted?: boolean;
  /** One of `PHASES`, in which nodes crash, or null. */
  readonly aim: string | null;
  /** How each cluster but the last one ends. */
  readonly disasters: readonly Disaster[];
  /** Whether a user has rights on names that go from one tenant to another. */
  readonly hasTenants?: boolean;
  /** If set, each database has three copies, which move between the nodes. */
  readonly teams?: { readonly zones: number; readonly replaceAfterMs: number };
  /** If set, an operator clones and moves nodes in these steps. */
  readonly clones?: readonly CloneStep[];
  /** If set, the only client is an application on a volume, with these habits. */
  readonly volume?: SqliteHabits;
  /** If set, the only clients are an application and the operator of `lifecycle/`. */
  readonly hasOperator?: true;
  /** Whether the databases of the volume get no entries for a long time. */
  readonly starvesVolume?: boolean;
  /** If set, the application on the volume makes only the calls of the story's script. */
  readonly hasScriptedCalls?: true;
  /** Several threads commit to the volume's databases at the same time. */
  readonly hasWriters?: true;
  /** Commits of a few pages count as large, other calls overtake them, and logs are spooled. */
  readonly hasLargeCommits?: true;
  /** The bytes that each node has for all logs, and for all recent pages. Default: plenty. */
  readonly memory?: Readonly<Record<'logs' | 'pages', number>>;
  /** The memory for the pages of one database. Default: 1 MiB. */
  readonly pageMemoryBytes?: number;
  /** Gives the volume clients of the proxy, which holds answers with or without `--gate`. */
  readonly proxy?: 'hold' | 'gate';
  /** The volume's setting, unless that is `strict`. */
  readonly durability?: 'fsync';
  /** Adds a program to the volume that commits to two databases, and keeps a log. */
  readonly hasServer?: boolean;
  /** If set, an operator restores the volume, and the clocks are off by up to `skewMs`. */
  readonly restores?: { readonly skewMs: number };
}
