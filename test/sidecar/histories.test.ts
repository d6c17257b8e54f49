import assert from 'node:assert/strict';
import { test } from 'node:test';

import { runHistory } from '../../sim/sidecar/history.ts';
import { Merge } from '../../src/apps/sidecar/rows/merge.ts';
import { Table } from '../../src/apps/sidecar/rows/table.ts';

async function runSeeds(): Promise<ReadonlySet<string>> {
  const met = new Set<string>();
  for (let seed = 1; seed <= 6; seed++)
    for (const what of (await runHistory(seed)).keys()) met.add(what);
  return met;
}

test('random concurrent histories converge under all eight kinds of fault', async () => {
  assert.equal((await runSeeds()).size, 8);
});

test('the random histories detect a sidecar that ignores versions', async (t) => {
  const { advance } = Table.prototype;
  t.mock.method(Table.prototype, 'advance', function always(this: Table, row: never) {
    advance.call(this, row);
    return true;
  });
  await assert.rejects(runSeeds(), assert.AssertionError);
});

test('the random histories detect a sidecar that drops constraint-violating rows', async (t) => {
  t.mock.method(Merge.prototype, 'finish', () => {});
  await assert.rejects(runSeeds(), assert.AssertionError);
});
