/**
 * A plan lists all faults of a run. It is generated from the seed in advance, so it can be printed,
 * saved, shrunk and replayed.
 */
import type { ChainPolicy, Protocol } from '../../src/base/pure/chain-policy.ts';
import type { SyncMode } from '../../src/replication/journal/sync-policy.ts';
import { FIRST_SEED, hasBeats } from '../common/beats.ts';
import { Randomness, type Draw, STREAM } from '../common/random.ts';
import { drawFaults } from './plan-faults.ts';

/** A node, given by its number or by the role that it has when the fault is injected. */
export type Target = number | 'leader' | 'head' | 'middle' | 'tail';

/** A fault or an operator action. Times are virtual milliseconds. */
export type Fault = { readonly at: number } & (
  | {
      readonly kind: 'partition';
      readonly forMs: number;
      readonly style: PartitionStyle;
      /** The directed links to cut. */
      readonly cuts: readonly (readonly [from: number, to: number])[];
    }
  | { readonly kind: 'isolate'; readonly forMs: number; readonly node: Target; readonly way: Way }
  | { readonly kind: 'loss'; readonly forMs: number; readonly percent: number }
  | { readonly kind: 'duplicate'; readonly forMs: number; readonly percent: number }
  | {
      readonly kind: 'reorder';
      readonly forMs: number;
      readonly percent: number;
      readonly maxMs: number;
    }
  | {
      readonly kind: 'slow-link' | 'clog';
      readonly forMs: number;
      readonly from: number;
      readonly to: number;
      readonly extraMs: number;
    }
  | { readonly kind: 'reset'; readonly a: number; readonly b: number }
  | {
      readonly kind: 'crash';
      readonly node: Target;
      readonly how: Crash;
      readonly downMs: number;
      /** Delay the crash until the middle of the next sync. */
      readonly midSync: boolean;
    }
  | {
      readonly kind: 'power-loss';
      readonly downMs: number;
      readonly spreadMs: number;
      readonly midSync: boolean;
    }
  | { readonly kind: 'rolling-restart'; readonly everyMs: number; readonly downMs: number }
  | { readonly kind: 'pause'; readonly node: Target; readonly forMs: number }
  | {
      readonly kind: 'clock-rate';
      readonly node: number;
      readonly forMs: number;
      readonly percent: number;
    }
  | { readonly kind: 'calendar'; readonly node: number; readonly jumpMs: number }
  | {
      readonly kind: 'disk-slow';
      readonly node: Target;
      readonly forMs: number;
      readonly factor: number;
    }
  | { readonly kind: 'disk-hang'; readonly node: Target; readonly forMs: number }
  | { readonly kind: 'disk-full'; readonly node: number; readonly forMs: number }
  | {
      readonly kind: 'disk-error';
      readonly node: Target;
      readonly operation: 'sync' | 'write' | 'directory';
    }
  /** Silent disk corruption. It affects at most one node per run. */
  | {
      readonly kind: 'disk-lies';
      readonly node: number;
      readonly how: 'bit-flip' | 'lost' | 'misdirected';
    }
  | { readonly kind: 'transfer'; readonly to: number | null }
  /** An operator reorders the nodes of the chain. An empty `order` lets the cluster choose. */
  | { readonly kind: 'chain-order'; readonly order: readonly number[] }
  | { readonly kind: 'add'; readonly node: number }
  | { readonly kind: 'remove'; readonly node: Target }
  | { readonly kind: 'wipe'; readonly node: number; readonly downMs: number }
  | { readonly kind: 'compact'; readonly node: Target }
  /** Corrupts a database page. It affects at most one node per run. */
  | { readonly kind: 'damage'; readonly node: number }
  /** An operator compares the content of all nodes. */
  | { readonly kind: 'verify'; readonly node: Target; readonly forMs: number }
  /**
   * A membership change that demotes `node` from voter to learner. The same change also switches
   * the role of `other`: a learner is promoted, and a voter is demoted if enough voters remain.
   */
  | { readonly kind: 'reconfigure'; readonly node: number; readonly other: number }
);

/** Whether a crash kills only the process or the whole machine. */
export type Crash = 'process' | 'machine';

/** How a node is isolated: in both directions, or so that it can only send or only receive. */
export type Way = 'both' | 'send-only' | 'receive-only';

/** The ways in which a network partition can divide the nodes. */
export type PartitionStyle = 'split' | 'bridge' | 'ring' | 'one-way' | 'random';

/** The configuration of the cluster and its clients. */
export interface Setup {
  /** The number of initial nodes. */
  readonly nodes: number;
  /** The number of nodes that may be added later. They are numbered after the initial nodes. */
  readonly spares: number;
  /**
   * The number of independently replicated logs, called groups. If there are two, nodes may unload
   * the second group from memory while it is idle.
   */
  readonly groups: 1 | 2;
  /** If set, the second group uses chain replication with this policy instead of Raft. */
  readonly chain?: Partial<ChainPolicy>;
  readonly machine: 'model' | 'sqlite';
  /** The duration of the phase in which faults are injected. */
  readonly safetyMs: number;
  /** The time allowed for the cluster to recover after all faults are healed. */
  readonly livenessMs: number;
  readonly clients: number;
  /** Mean pause of a client between two operations. */
  readonly thinkMs: number;
  readonly keys: number;
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** The mean duration of background work, such as long-running commands and snapshots. */
  readonly machineMs: number;
  /** The mean time for which executing a command blocks the event loop. */
  readonly executeMs: number;
  /**
   * The percentage of commands that are slow: each runs on a worker and writes several log entries.
   */
  readonly longPercent: number;
  /** The size limit of one append message. A small value prevents batching. */
  readonly appendBytesMax: number;
  /** The limit on the total size of a leader's uncommitted entries. */
  readonly uncommittedBytesMax: number;
  readonly compactBytes: number;
  readonly trailingBytes: number;
  readonly segmentBytes: number;
  readonly snapshotPieceBytes: number;
  readonly sync: SyncMode;
  readonly syncMs: number;
  readonly delayMsMin: number;
  readonly delayMsMean: number;
  readonly leases: boolean;
  /** Whether heartbeats travel together: those of all nodes, or of all but one. */
  readonly beats?: 'all' | 'mixed';
  /**
   * If true, the last of the initial nodes is a witness, which votes but stores no data. This
   * applies only to the second replication group, in runs that have two.
   */
  readonly witness?: boolean;
  /**
   * In a run with two replication groups, nodes unload the second group from memory after it has
   * been idle for this long. By default it stays loaded.
   */
  readonly sleepAfterMs?: number;
  /** What a node keeps beyond its logs. Default: nothing, so that faults meet many snapshots. */
  readonly missedBytesMax?: number;
  /**
   * Clients pause from this time until all faults have ended. The pause detects bugs in which a
   * lagging node catches up only when a new write arrives. Null means no pause.
   */
  readonly restFromMs?: number | null;
}

/** The complete description of a run. The same plan always produces the same run. */
export interface Plan {
  readonly seed: number;
  readonly setup: Setup;
  readonly faults: readonly Fault[];
}

/** Setup fields fixed by the caller. All others are chosen randomly. */
export type SetupOverrides = Partial<Pick<Setup, 'nodes' | 'machine' | 'safetyMs' | 'leases'>> & {
  readonly protocol?: Protocol;
};

/** Generates the plan for a seed. */
export function drawPlan(seed: number, overrides: SetupOverrides = {}): Plan {
  const randomness = new Randomness(seed);
  const drawn = drawSetup(randomness.stream(STREAM.setup, 0), overrides);
  const beats = seed % 5 === 0 ? 'mixed' : 'all';
  const kept = seed >= FIRST_SEED && seed % 2 === 1 && { missedBytesMax: 100_000 };
  const setup: Setup = { ...drawn, ...kept, ...(hasBeats(seed) && { beats }) };
  return { seed, setup, faults: drawFaults(randomness, setup) };
}

function drawSetup(draw: Draw, { protocol, ...overrides }: SetupOverrides): Setup {
  const electionTimeoutMs = draw.pick([300, 500, 1000]);
  const drawn: Setup = {
    nodes: draw.pick([1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 7]),
    spares: draw.pick([0, 0, 1, 2]),
    machine: 'model',
    safetyMs: draw.pick([10_000, 20_000, 30_000]),
    livenessMs: 20_000,
    clients: draw.pick([1, 2, 3, 5]),
    thinkMs: draw.pick([100, 200, 400]),
    keys: draw.pick([1, 3, 6]),
    electionTimeoutMs,
    heartbeatIntervalMs: electionTimeoutMs / 10,
    executeMs: draw.pick([0, 0, 0, 0.1, 3]),
    machineMs: draw.pick([0.05, 0.5, 0.5, 5, 5, 100]),
    longPercent: draw.pick([0, 5, 5, 40]),
    appendBytesMax: draw.pick([1, 1000, 1_048_576, 1_048_576, 1_048_576, 1_048_576]),
    uncommittedBytesMax: draw.pick([100, 20_000, 67_108_864, 67_108_864, 67_108_864]),
    compactBytes: draw.pick([800, 4000, 32_000, 1_000_000]),
    trailingBytes: draw.pick([0, 400, 8000]),
    segmentBytes: draw.pick([8192, 16_384, 65_536]),
    sync: draw.pick(['adaptive', 'inline', 'background'] as const),
    syncMs: draw.pick([0.1, 1, 1, 5]),
    delayMsMin: draw.pick([0.1, 0.5, 2]),
    delayMsMean: draw.pick([0.1, 1, 5]),
    leases: draw.percent(30),
    snapshotPieceBytes: draw.pick([64, 300, 1_048_576]),
    restFromMs: draw.pick([null, null, null, 3000, 7000]),
    groups: draw.percent(20) ? 2 : 1,
    sleepAfterMs: draw.pick([200, 200, 1000, 1e9]),
    witness: draw.percent(50),
  };
  const chain = { length: draw.pick([0, 0, 2, 3]), minimum: draw.pick([0, 0, 1]) };
  const setup: Setup = {
    ...drawn,
    ...overrides,
    ...(protocol === 'chain' ? { groups: 2, chain } : {}),
  };
  if (setup.machine === 'model') return setup;
  // SQLite writes more data than the simplified 'model' state machine, so raise the size limits.
  return {
    ...setup,
    compactBytes: setup.compactBytes * 2,
    trailingBytes: setup.trailingBytes * 2,
    snapshotPieceBytes: setup.snapshotPieceBytes * 50,
  };
}
