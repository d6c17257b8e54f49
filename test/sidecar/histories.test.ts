// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { runHistory } from '../../sim/sidecar/history.ts';
import { Table } from '../../src/programs/sidecar/rows/table.ts';

test('random histories on whole nodes lose no write, under faults and migrations', async () => {
  const met = new Set<string>();
  for (const seed of [1, 3])
    for (const what of Object.keys((await runHistory(seed)).counts)) met.add(what);
  for (const what of ['migrations', 'lost replies', 'sidecar crashes', 'runs with saved values'])
    assert.ok(met.has(what), what);
});

test('the random histories detect a sidecar that saves no conflicts', async (t) => {
  t.mock.method(Table.prototype, 'report', () => {});
  await assert.rejects(runHistory(1), /is lost without a record/);
});
