// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { address, Site } from '../releases/site.ts';

test("rqlite's counter of restores is 1 on a node that has joined with snapshots", async () => {
  await using site = await Site.create();
  const start = (n: number, more: string): void => {
    const line = `rqlited -node-id n${n} -http-addr ${address(n)} -raft-addr ${address(5 + n)}`;
    site.start(`${line} ${more} n${n}`.split(' '));
  };
  const metrics = async (n: number): Promise<string> =>
    (await site.fetch(n, 'GET /metrics')).text();
  start(1, '-raft-snap 4 -raft-snap-int 100ms');
  await site.ready(1);
  // A change of settings is an entry in the catalog, so both logs grow and are compacted.
  for (let n = 1; n <= 30; n++) {
    await site.json(1, 'POST /databases/main/settings', { maxBytes: n * 1_000_000 });
    await site.json(1, 'POST /db/execute', [`CREATE TABLE t${n} (x)`]);
  }
  await site.eventually(async () => {
    await site.json(1, 'POST /databases/main/settings', { maxBytes: site.nowMs() });
    assert.match(await metrics(1), /^quorlite_log_compactions_total \d\d/m);
  });

  start(2, `-join ${address(6)}`);
  await site.ready(2);
  assert.match(await metrics(2), /^quorlite_snapshots_installed_total 2$/m);
  const { store } = await site.json<{ store: Record<string, number> }>(2, 'GET /debug/vars');
  assert.equal(store['num_restores'], 1);
});
