// Tier: long
// Guards data: a survivor lacks the copy of a load.

/** Tests `recover` on a node whose catalog has a load, while the copy is on lost nodes. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';

import { silentLogger } from '../../src/base/pure/logger.ts';
import { SystemRandom } from '../../src/base/system/system.ts';
import type { Change } from '../../src/cluster/catalog/ask.ts';
import { recordOf } from '../../src/cluster/catalog/records.ts';
import { CatalogTable } from '../../src/cluster/catalog/table.ts';
import { begin, decide, finish, force, UPGRADE } from '../../src/cluster/catalog/transitions.ts';
import { NodeDatabases } from '../../src/cluster/databases/databases.ts';
import { openSurvivor } from '../../src/cluster/databases/survivor.ts';
import { INDEX_GAP } from '../../src/cluster/local/log-indexes.ts';
import type { Database } from '../../src/database/requests/database.ts';
import { TestCluster, until } from './nodes.ts';
import { execute, rows } from './sql.ts';

const MS = 20_000;
const TOKEN = 'load';

/** The log index of the copy. */
const BEGINS = 50 * INDEX_GAP;

const HEADERS: Change[] = [['UPDATE databases SET applied = revision']];

for (const { load, steps, recoveries } of [
  { load: 'a forced load', steps: force(TOKEN), recoveries: 1 },
  { load: 'a load that has its headers', steps: HEADERS, recoveries: 1 },
  { load: 'a load, and is recovered twice,', steps: [], recoveries: 2 },
])
  test(`a node that lacks the copy of ${load} keeps the old database`, async (t) => {
    await using cluster = await TestCluster.start(1);
    await stopWithoutCopy(t, cluster, steps);
    for (let left = recoveries; left > 0; left--) await recover(t, cluster, 0xff_ff_ff_ff);
    assert.deepEqual(await rows(await reopen(cluster), 'SELECT x FROM t'), [[7]]);
  });

test('a node without the copy of an ended load goes back, and continues above it', async (t) => {
  await using cluster = await TestCluster.start(1);
  await stopWithoutCopy(t, cluster, [...HEADERS, ...finish(TOKEN, [])]);
  await recover(t, cluster, 0);
  const main = await reopen(cluster);
  assert(main.status().appliedIndex > BEGINS);
  await assert.rejects(main.changes({ after: BEGINS + 1, timeoutMs: 0 }), { reason: 'replaced' });
  // This node keeps no history, but still has its last consistent state.
  assert.deepEqual(await rows(main, 'SELECT x FROM t'), [[7]]);
  const { databases } = cluster.node(0);
  assert(databases instanceof NodeDatabases);
  const loss = await until('the report', () => databases.recoveryLosses[0] ?? null);
  assert.match(loss, /^The database main went back to /);
});

/** Stops the node when its catalog has decided a load into `main`, and then taken `steps`. */
async function stopWithoutCopy(
  t: TestContext,
  cluster: TestCluster,
  steps: readonly Change[],
): Promise<void> {
  const { database, databases } = cluster.node(0);
  await execute(database, ['CREATE TABLE t AS SELECT 7 AS x']);
  const change = Reflect.get(CatalogTable.prototype, 'change');
  const spy = t.mock.method(CatalogTable.prototype, 'change');
  await databases.configure('main', { historyMs: 3_600_000 }, MS);
  const table = spy.mock.calls[0]?.this as CatalogTable;
  spy.mock.mockImplementation(() => Promise.reject(new Error('the reconciler must wait')));
  const old = recordOf({ id: 1, name: 'main' }, true);
  const copy = { maker: 'lost', like: old.id, patch: {}, site: null };
  const begun = begin({ token: TOKEN, kind: 'load', old, name: 'main', isForced: false, copy });
  await change.call(table, [...UPGRADE, ...begun, ...decide(TOKEN, BEGINS), ...steps], MS);
  await cluster.stop(0);
  spy.mock.restore();
}

/** With `random` 0, the logs make their shortest jump. */
async function recover(t: TestContext, cluster: TestCluster, random: number): Promise<void> {
  const fixed = t.mock.method(SystemRandom.prototype, 'uint32', () => random);
  const survivor = await openSurvivor(cluster.directory(0), silentLogger);
  await survivor.makeCluster();
  await survivor.close();
  fixed.mock.restore();
}

async function reopen(cluster: TestCluster): Promise<Database> {
  const { databases } = await cluster.open(0);
  const main = await until('the recovery to end', () => databases.find('main').catch(() => null));
  await main.caughtUp(MS);
  return main;
}
