import type { Fault, Setup, Target } from '../plan.ts';

/** A test scenario for chain replication: the cluster's setup and the faults to inject. */
export interface Scenario {
  readonly setup: Partial<Setup>;
  readonly faults: readonly Fault[];
}

/** Enough clients and network delay that the chain often has uncommitted writes. */
const BUSY: Partial<Setup> = {
  nodes: 3,
  groups: 2,
  chain: {},
  witness: false,
  safetyMs: 6000,
  restFromMs: null,
  electionTimeoutMs: 300,
  heartbeatIntervalMs: 30,
  clients: 4,
  thinkMs: 100,
  keys: 1,
  delayMsMean: 5,
};

/** Builds a scenario that injects `faults` into a three-node chain under load. */
export function scenario(faults: readonly Fault[], setup: Partial<Setup> = {}): Scenario {
  return { setup: { ...BUSY, ...setup }, faults };
}

/** Returns a fault that isolates `node` from all other nodes. Clients can still reach it. */
export function cutOff(at: number, node: Target): Fault {
  return { kind: 'isolate', at, node, way: 'both', forMs: 1500 };
}

/** Returns a fault that cuts the power of `node` in the middle of a disk sync. */
export function powerOff(at: number, node: Target, downMs = 300): Fault {
  return { kind: 'crash', at, node, how: 'machine', downMs, midSync: true };
}

/** Returns faults that reorder the chain every 600 ms. Each argument is one order of nodes. */
export function orders(...list: readonly (readonly number[])[]): Fault[] {
  return list.map((order, nth) => ({ kind: 'chain-order', at: 1500 + 600 * nth, order }));
}

/**
 * Removes each node from the chain in turn while that node is isolated. The node does not learn of
 * its removal, so it believes that its lease still allows it to serve reads.
 */
export const SILENT_REMOVALS: Scenario = scenario(
  [
    ...orders([0, 1, 2], [0, 1], [0, 1, 2], [1, 2], [0, 1, 2], [0, 2]),
    ...[2, 0, 1].map((node, nth) => ({ ...cutOff(2100 + 1200 * nth, node), forMs: 300 })),
  ],
  { thinkMs: 50, delayMsMean: 0.5 },
);
