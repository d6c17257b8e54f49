import type { Fault, Setup, Target } from '../plan.ts';

/** The setup of a cluster with a chain, and the faults to inject. */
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

/** A scenario on a busy chain of three. */
export function scenario(faults: readonly Fault[], setup: Partial<Setup> = {}): Scenario {
  return { setup: { ...BUSY, ...setup }, faults };
}

/** A node that its clients still reach is cut off from all other nodes. */
export function cutOff(at: number, node: Target): Fault {
  return { kind: 'isolate', at, node, way: 'both', forMs: 1500 };
}

/** A machine loses power in the middle of a sync. */
export function powerOff(at: number, node: Target, downMs = 300): Fault {
  return { kind: 'crash', at, node, how: 'machine', downMs, midSync: true };
}

/** Reorders the chain to each given order in turn, one every 600 ms. */
export function orders(...list: readonly (readonly number[])[]): Fault[] {
  return list.map((order, nth) => ({ kind: 'chain-order', at: 1500 + 600 * nth, order }));
}

/** Each node in turn is removed while it is cut off, and so still holds its lease. */
export const SILENT_REMOVALS: Scenario = scenario(
  [
    ...orders([0, 1, 2], [0, 1], [0, 1, 2], [1, 2], [0, 1, 2], [0, 2]),
    ...[2, 0, 1].map((node, nth) => ({ ...cutOff(2100 + 1200 * nth, node), forMs: 300 })),
  ],
  { thinkMs: 50, delayMsMean: 0.5 },
);
