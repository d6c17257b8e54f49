// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { must } from '../../src/base/pure/assert.ts';
import { powerOff, scenario, SILENT_REMOVALS } from './chain/scenarios.ts';
import { expectFinds, expectHolds, seeds } from './expect.suite.ts';
import { planOf } from './handwritten.ts';
import { chainMutations } from './mutations/chain.ts';
import { drawPlan } from './plan.ts';
import { run } from './run.ts';

/** Each case has a test title, a deliberate bug, and the invariants that may detect the bug. */
const CASES: readonly (readonly [string, string, RegExp])[] = [
  ['C1: a removed node answers no clean read', 'endless-lease', /I21/],
  ['C2: only the tail of the epoch answers version queries', 'old-tail-answers', /I10/],
  ['C3: nothing is committed before a removed node is fenced', 'no-fencing', /I21/],
  ['C4: a member requests a lost acknowledgement again', 'no-retry', /I12/],
  ['C5: a duplicate forward message does not change the log', 'duplicate-truncates', /I19|I2[01]/],
  ['C6: a write is not executed twice when the head changes', 'blind-retry', /I1[01]/],
  [
    'C7: a node that joins at any position serves once it has all entries',
    'serves-too-early',
    /I21/,
  ],
  ['C8: only the catalog appoints a head', 'own-view', /I1$|I19/],
  ['C9: a dirty read never gets the newest version', 'reads-newest', /I6|I20/],
  ['C10: of two test-and-sets on one version, one succeeds', 'tests-committed', /I5|crash/],
  ['C11: a coordinator that was replaced grants no lease', 'deposed-grants', /I21/],
  ['C12: a chain waits for its last serving node', 'any-node-restarts', /I22|I4/],
  ['C13: an acknowledged write is on all disks', 'only-tail-syncs', /I20|I6/],
  ['C14: a layout takes effect only once the catalog has stored it', 'layout-in-memory', /I20|I1$/],
  ['C15: no version number is used twice', 'version-reused', /I3/],
];

for (const [title, bug, invariant] of CASES) {
  test(title, () => {
    const found = chainMutations.find(({ name }) => name === `chain-${bug}`);
    const {
      name,
      setup = {},
      faults = [],
    } = must(found, () => `There is no mutation named ${bug}`);
    const { plan, failure } = expectFinds(
      name,
      seeds(20, (seed) => planOf(seed, setup, faults)),
      invariant,
    );
    assert.match(failure?.invariant ?? '', invariant, failure?.message);
    expectHolds([plan]);
  });
}

test('C6: with SQLite, a write that is sent again with its key is executed once', () => {
  const heads = [2000, 3000, 4000, 5000].map((at) => powerOff(at, 'head'));
  const { setup, faults } = scenario(heads, {
    machine: 'sqlite',
    clients: 8,
    thinkMs: 30,
    delayMsMean: 15,
  });
  assert.ok(expectHolds([planOf(1, setup, faults)]).repeatedWrites > 0);
});

test('the checker finds stale reads when one clock runs at half speed', () => {
  const { setup, faults } = SILENT_REMOVALS;
  const slow = { kind: 'clock-rate', at: 1000, node: 2, forMs: 5000, percent: 50 } as const;
  const plans = seeds(20, (seed) => planOf(seed, setup, [slow, ...faults]));
  assert.ok(plans.some((plan) => run(plan).failure?.invariant === 'I21'));
});

test('the first seeds with a chain violate no invariant', () => {
  const overrides = { protocol: 'chain', safetyMs: 10_000 } as const;
  assert.ok(expectHolds(seeds(4, (seed) => drawPlan(seed, overrides))).versionQueries > 0);
});

test('a member can rejoin if it restarts while its predecessor is waiting for it', () => {
  expectHolds([drawPlan(5037, { protocol: 'chain', machine: 'sqlite' })]);
});
