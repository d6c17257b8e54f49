/** Fault schedules that trigger deliberate bugs which random faults rarely expose. */
import type { Fault } from '../plan.ts';

/** A fast network, fast disks and short timeouts, so that elections finish within a second. */
export const QUICK = {
  electionTimeoutMs: 600,
  heartbeatIntervalMs: 60,
  delayMsMin: 1,
  delayMsMean: 2,
  syncMs: 1,
} as const;

/** Repeatedly crashes the current leader. Every other crash happens during a disk sync. */
export function leaderCrashes(downMs: number): readonly Fault[] {
  return Array.from({ length: 9 }, (_, i) => ({
    kind: 'crash',
    at: 800 + 900 * i,
    node: 'leader',
    how: 'process',
    downMs,
    midSync: i % 2 === 0,
  }));
}

/**
 * Repeatedly isolates the current leader during writes. It rejoins as a follower with entries that
 * no other node has.
 */
export function deposedLeaders(): readonly Fault[] {
  return Array.from({ length: 7 }, (_, i) => ({
    kind: 'isolate',
    at: 1500 + 2500 * i,
    node: 'leader',
    way: 'both',
    forMs: 1800,
  }));
}

/** Resets the followers' connections to the leader, which keeps running but is isolated. */
export function lostConnections(): readonly Fault[] {
  return [2000, 5000, 8000].flatMap((at): Fault[] => [
    { kind: 'transfer', at, to: 0 },
    { kind: 'reset', at: at + 900, a: 0, b: 1 },
    { kind: 'reset', at: at + 900, a: 0, b: 2 },
    { kind: 'isolate', at: at + 901, node: 0, way: 'both', forMs: 1500 },
  ]);
}

/** Restarts three nodes in rotation. */
export function restarts(): readonly Fault[] {
  return Array.from({ length: 24 }, (_, i) => ({
    kind: 'crash',
    at: 1000 + 300 * i,
    node: i % 3,
    how: 'process',
    downMs: 5,
    midSync: false,
  }));
}

/** Cuts the link between two of three nodes, for each pair in turn. Both still reach the third. */
export function bridges(): readonly Fault[] {
  const pairs = [
    [0, 1],
    [1, 2],
    [0, 2],
  ] as const;
  return pairs.map(([a, b], i) => ({
    kind: 'partition',
    at: 1000 + 2800 * i,
    forMs: 2500,
    style: 'bridge',
    cuts: [
      [a, b],
      [b, a],
    ],
  }));
}

/** Repeatedly demotes and promotes voters. */
export function reconfigurations(): readonly Fault[] {
  return Array.from({ length: 32 }, (_, i) => ({
    kind: 'reconfigure',
    at: 830 + 250 * i,
    node: i % 4,
    other: (i + 1) % 4,
  }));
}

/** On each node in turn, fails a sync and then cuts the power. */
export function failedSyncs(): readonly Fault[] {
  return Array.from({ length: 6 }, (_, i) => 1200 + 1300 * i).flatMap((at, i): Fault[] => [
    { kind: 'disk-error', at, node: i % 3, operation: 'sync' },
    { kind: 'crash', at: at + 200, node: i % 3, how: 'machine', downMs: 100, midSync: false },
  ]);
}

/**
 * Node 2 misses writes that nodes 0 and 1 commit. Then node 1's disk loses them and node 0 is
 * isolated. Nodes 1 and 2 must not elect a leader.
 */
export function lostWrites(): readonly Fault[] {
  return [1200, 3900, 6600].flatMap((at): Fault[] => [
    { kind: 'isolate', at: at - 400, node: 2, way: 'both', forMs: 1400 },
    { kind: 'disk-lies', at, node: 1, how: 'bit-flip' },
    { kind: 'disk-lies', at: at + 2, node: 1, how: 'lost' },
    { kind: 'crash', at: at + 5, node: 1, how: 'machine', downMs: 5, midSync: false },
    { kind: 'isolate', at: at + 10, node: 0, way: 'both', forMs: 2000 },
  ]);
}

/** Node 2 misses writes that nodes 0 and 1 commit. Then node 1's data directory is wiped. */
export function wipedFollower(): readonly Fault[] {
  return [
    { kind: 'transfer', at: 700, to: 0 },
    { kind: 'isolate', at: 1400, node: 2, way: 'both', forMs: 900 },
    { kind: 'wipe', at: 2000, node: 1, downMs: 10 },
    { kind: 'isolate', at: 2002, node: 0, way: 'both', forMs: 3000 },
  ];
}
