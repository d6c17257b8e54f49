// Tier: long

// One node rebuilds a table and inserts at once, while another node inserts too.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Site } from '../../sim/sidecar/site.ts';
import { World } from '../../sim/sidecar/world.ts';

const COLUMNS = '(id INTEGER PRIMARY KEY AUTOINCREMENT, v)';
const REBUILD = `BEGIN; CREATE TABLE new ${COLUMNS}; INSERT INTO new SELECT * FROM t;
  DROP TABLE t; ALTER TABLE new RENAME TO t; COMMIT`;
const ALL_KEPT = { kept: ['a1', 'a2', 'b1', 'b2'], saved: [] };
const ONE_SAVED = { kept: ['a1', 'b1', 'b2'], saved: ['a2'] };

/** Restarts the sidecar of b after it has received a row, and then rebuilds the table on a. */
async function rebuildAfterRestart(
  clocks: Partial<Pick<Site, 'skewMs' | 'skippedMs'>>,
  waitMs = 0,
) {
  await using world = await World.start();
  const [a, b] = await world.pair(`CREATE TABLE t ${COLUMNS}`);
  const insert = (site: Site, v: string) => world.write(site, `INSERT INTO t (v) VALUES ('${v}')`);
  insert(a, 'a1');
  await world.converge();
  b.crash();
  Object.assign(b, clocks);
  await world.converge();
  b.skewMs = 0;
  b.skippedMs += waitMs;
  insert(b, 'b1');
  await b.step('collect', 'send');
  await world.settle(a);
  world.write(a, REBUILD);
  insert(a, 'a2');
  insert(b, 'b2');
  await world.converge();
  return {
    kept: a.rows('SELECT v FROM t ORDER BY v').flat(),
    saved: a.rows(`SELECT row ->> 'v' FROM __marmot__conflicts`).flat(),
  };
}

test('a restarted sidecar leaves keys free if it received a row in the last minute', async () => {
  assert.deepEqual(await rebuildAfterRestart({}), ALL_KEPT);
  assert.deepEqual(await rebuildAfterRestart({ skippedMs: 30_000 }), ALL_KEPT);
});

test('if the clock was set back, the minute begins at the restart', async () => {
  assert.deepEqual(await rebuildAfterRestart({ skewMs: -3_600_000 }), ALL_KEPT);
});

// Leaving keys free takes a commit, which a sidecar that writes alone avoids. The limit is in
// docs/reference/sidecar-all-write.md, "Generated keys", and in sim/sidecar/generated-keys.ts.
test('expected failure: keys collide after a minute without a received row', async () => {
  assert.deepEqual(await rebuildAfterRestart({ skippedMs: 60_000 }), ONE_SAVED);
  assert.deepEqual(await rebuildAfterRestart({ skippedMs: 30_000 }, 30_000), ONE_SAVED);
  assert.deepEqual(await rebuildAfterRestart({ skewMs: -3_600_000 }, 60_000), ONE_SAVED);
});
