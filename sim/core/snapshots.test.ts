// Tier: long

/**
 * Simulation scenarios for known bugs in snapshots and log compaction
 * (docs/internals/regressions.md).
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { expectFinds, expectHolds, seeds } from './expect.suite.ts';
import { planOf } from './handwritten.ts';
import type { Fault } from './plan.ts';

/** Compacts every few entries, so that a node needs a snapshot after even a short outage. */
const EAGER_COMPACTION = { compactBytes: 250, trailingBytes: 0, thinkMs: 40, keys: 2 } as const;

const crash = (at: number, node: number | 'leader', how: 'process' | 'machine'): Fault => ({
  kind: 'crash',
  at,
  node,
  how,
  downMs: 300,
  midSync: at % 2 === 0,
});

test('S1: frequent snapshots combined with repeated failovers lose no data', () => {
  const plans = seeds(2, (seed) =>
    planOf(seed, EAGER_COMPACTION, (at) => [
      { kind: 'isolate', at, node: (at / 1000) % 3, way: 'both', forMs: 700 },
      crash(at + 351, 'leader', at % 2000 === 0 ? 'machine' : 'process'),
    ]),
  );
  const { compactions, snapshotsInstalled, elections } = expectHolds(plans);
  assert.ok(compactions > 60, `only ${compactions} compactions`);
  assert.ok(snapshotsInstalled >= 6, `only ${snapshotsInstalled} snapshots were installed`);
  assert.ok(elections >= 8, `only ${elections} elections`);
  expectFinds('restore-nothing', plans);
});

test('S3: a snapshot that arrives while entries are being applied does not mix with them', () => {
  const plans = seeds(3, (seed) =>
    planOf(seed, { ...EAGER_COMPACTION, machineMs: 15, thinkMs: 20 }, (at) => [
      // After the first isolation, the node has many entries to apply. During the second, the
      // leader compacts its log, so the node then needs a snapshot.
      { kind: 'isolate', at, node: (at / 1000) % 3, way: 'receive-only', forMs: 300 },
      { kind: 'isolate', at: at + 320, node: (at / 1000) % 3, way: 'both', forMs: 400 },
      { kind: 'compact', at: at + 700, node: 'leader' },
    ]),
  );
  const { snapshotsInstalled } = expectHolds(plans);
  assert.ok(snapshotsInstalled >= 4, `only ${snapshotsInstalled} snapshots were installed`);
  expectFinds('restore-nothing', plans);
});

test('S6: a snapshot taken while another is being sent does not mix with it', () => {
  const plans = seeds(2, (seed) =>
    planOf(seed, { ...EAGER_COMPACTION, nodes: 5, snapshotPieceBytes: 64, thinkMs: 20 }, (at) => [
      { kind: 'isolate', at, node: (at / 1000) % 5, way: 'both', forMs: 500 },
      { kind: 'isolate', at, node: (at / 1000 + 2) % 5, way: 'both', forMs: 510 },
      ...[0, 1, 2, 8].map((after): Fault => ({
        kind: 'compact',
        at: at + 515 + after,
        node: 'leader',
      })),
    ]),
  );
  const { snapshotsSent, snapshotsInstalled } = expectHolds(plans);
  assert.ok(snapshotsSent >= 6, `only ${snapshotsSent} snapshots were made`);
  assert.ok(snapshotsInstalled >= 6, `only ${snapshotsInstalled} snapshots were installed`);
  expectFinds('snapshot-index-ahead', plans);
});

test('S7: the applied index still matches the data after a power loss', () => {
  const plans = seeds(12, (seed) =>
    planOf(seed, { compactBytes: 2000, thinkMs: 20 }, (at) => [
      crash(at, (at / 1000) % 3, 'machine'),
      crash(at + 500, (at / 1000 + 1) % 3, 'machine'),
    ]),
  );
  const { powerLosses } = expectHolds(plans.slice(0, 2));
  assert.ok(powerLosses > 15, `only ${powerLosses} power losses`);
  expectFinds('applied-index-before-data', plans);
  expectFinds('applied-index-after-data', plans);
});

test('S8: a follower catches up despite log compaction during a slow snapshot transfer', () => {
  const slow = { ...EAGER_COMPACTION, clients: 5, thinkMs: 20, snapshotPieceBytes: 300 };
  const plans = seeds(2, (seed) =>
    planOf(seed, { ...slow, safetyMs: 8000 }, [
      { kind: 'transfer', at: 1500, to: 0 },
      { kind: 'isolate', at: 2000, node: 2, way: 'both', forMs: 2000 },
      ...[0, 1].map((from): Fault => ({
        kind: 'slow-link',
        at: 3500,
        from,
        to: 2,
        extraMs: 200,
        forMs: 4400,
      })),
    ]),
  );
  const { snapshotsInstalled, compactions } = expectHolds(plans);
  assert.ok(snapshotsInstalled >= 3, `only ${snapshotsInstalled} snapshots were installed`);
  assert.ok(compactions > 100, `only ${compactions} compactions`);
  assert.equal(expectFinds('forget-snapshots', plans).failure?.invariant, 'I12');
});
