// Tier: long

/**
 * Simulator scenarios that check for the storage bugs listed in docs/internals/regressions.md.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { expectFinds, expectHolds, seeds } from './expect.suite.ts';
import { planOf } from './handwritten.ts';
import type { Fault, Plan } from './plan.ts';
import { run } from './run.ts';

/** The only node whose disk may be corrupted. */
const FAULTY_NODE = 2;

function corruption(at: number, how: 'bit-flip' | 'lost' | 'misdirected'): readonly Fault[] {
  return [
    { kind: 'disk-lies', at, node: FAULTY_NODE, how },
    { kind: 'crash', at: at + 10, node: FAULTY_NODE, how: 'machine', downMs: 50, midSync: false },
  ];
}

test('L9: lost and misdirected writes are detected and repaired from other nodes', () => {
  const plans = seeds(4, (seed) =>
    planOf(seed, { segmentBytes: 65_536, safetyMs: 6000 }, [
      ...corruption(3000, seed % 2 === 0 ? 'lost' : 'misdirected'),
      ...corruption(4500, seed % 2 === 0 ? 'misdirected' : 'lost'),
    ]),
  );
  const { damagedTails, recoveringStarts, recoveringExits, refusedStarts } = expectHolds(plans);
  assert.ok(damagedTails >= 6, `only ${damagedTails} damaged log tails were detected`);
  assert.ok(
    recoveringStarts + refusedStarts >= 4,
    `only ${recoveringStarts} nodes started in recovery mode`,
  );
  assert.ok(recoveringExits >= 4, `only ${recoveringExits} nodes completed recovery`);
});

/**
 * The worst case for disk corruption. One follower is isolated and misses some entries. The other
 * follower acknowledges them, but its disk loses them. These two followers must then hold an
 * election without the old leader.
 */
function lostWrites(seed: number): Plan {
  const faults: readonly Fault[] = [2000, 10_000, 18_000].flatMap((at): Fault[] => [
    { kind: 'transfer', at, to: 0 },
    { kind: 'isolate', at: at + 500, node: 1, way: 'both', forMs: 930 },
    { kind: 'disk-lies', at: at + 1390, node: FAULTY_NODE, how: 'bit-flip' },
    { kind: 'disk-lies', at: at + 1391, node: FAULTY_NODE, how: 'lost' },
    { kind: 'crash', at: at + 1400, node: FAULTY_NODE, how: 'machine', downMs: 20, midSync: false },
    { kind: 'isolate', at: at + 1410, node: 0, way: 'both', forMs: 6000 },
  ]);
  return planOf(seed, { safetyMs: 26_000, thinkMs: 100 }, faults);
}

test('L12: a node that lost acknowledged entries must not vote', () => {
  const plans = seeds(12, lostWrites);
  const { recoveringStarts } = expectHolds(plans.slice(0, 6));
  assert.ok(recoveringStarts > 0);
  const { failure } = expectFinds('ignore-recovering', plans);
  assert.match(failure?.invariant ?? '', /^I(4|5|6|10|11)$/, failure?.message);
});

/** All nodes repeatedly lose power at the same instant, while writes are in progress. */
function blackout(seed: number): Plan {
  // With many clients, a power loss often interrupts a large write.
  const busy = {
    clients: 32,
    thinkMs: 20,
    syncMs: 5,
    compactBytes: 20_000,
    sync: 'background',
  } as const;
  return planOf(seed, busy, (at) => [
    { kind: 'power-loss', at, downMs: 50, spreadMs: at % 3 === 0 ? 200 : 0, midSync: true },
  ]);
}

test('L13: a cluster-wide power loss under load loses no acknowledged write', () => {
  // Set SIM_BLACKOUTS to run more seeds. 1000 seeds take about an hour.
  const plans = seeds(Number(process.env['SIM_BLACKOUTS'] ?? 3), blackout);
  const { powerLosses, tornTails, recoveringStarts } = expectHolds(plans);
  assert.ok(powerLosses >= plans.length * 15, `only ${powerLosses} power losses`);
  assert.ok(tornTails > 0, 'no power loss left a half-written record');
  assert.equal(recoveringStarts, 0, 'a crash without corruption put a node into recovery mode');
  expectFinds('skip-sync', plans.slice(0, 3));
});

test('L14: a node with a wiped disk is rejected until it is removed and added again', () => {
  const wiped: Fault = { kind: 'wipe', at: 3000, node: FAULTY_NODE, downMs: 100 };
  const plan = (faults: readonly Fault[]): Plan => planOf(7, { nodes: 5, safetyMs: 9000 }, faults);
  // A wiped node has forgotten its votes and could vote twice in a term, so its peers reject it.
  const refused = run(plan([wiped]));
  assert.equal(refused.failure, null, refused.failure?.message);
  assert.equal(refused.coverage.refusedIdentities, 1);
  assert.equal(refused.coverage.learnersPromoted, 0);
  // The documented procedure: remove the node, then add it again with an empty data directory.
  const { refusedIdentities, removals, learnersPromoted } = expectHolds([
    plan([
      wiped,
      { kind: 'remove', at: 4500, node: FAULTY_NODE },
      { kind: 'add', at: 6000, node: FAULTY_NODE },
    ]),
  ]);
  assert.equal(refusedIdentities, 1);
  assert.equal(removals, 1);
  assert.ok(learnersPromoted > 0, 'the wiped node did not become a voter again');
  expectFinds('admit-anyone', seeds(12, lostWritesByWipe));
});

test('L14: a node that was removed while isolated learns of its removal when it reconnects', () => {
  const resets = [0, 1, 2, 4].map((b): Fault => ({ kind: 'reset', at: 5000, a: 3, b }));
  const { removals, refusedIdentities } = expectHolds([
    planOf(1, { nodes: 5, safetyMs: 9000 }, [
      { kind: 'isolate', at: 3500, node: 3, way: 'both', forMs: 2000 },
      { kind: 'remove', at: 4000, node: 3 },
      ...resets,
    ]),
  ]);
  assert.equal(removals, 1);
  assert.equal(refusedIdentities, 1);
});

/** Like `lostWrites`, but the disk is wiped instead of corrupted. */
function lostWritesByWipe(seed: number): Plan {
  const plan = lostWrites(seed);
  const faults = plan.faults.flatMap((fault): Fault[] => {
    if (fault.kind === 'disk-lies') return [];
    if (fault.kind !== 'crash') return [fault];
    return [{ kind: 'wipe', at: fault.at, node: FAULTY_NODE, downMs: 20 }];
  });
  return { ...plan, faults };
}
