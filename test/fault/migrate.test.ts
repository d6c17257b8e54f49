// Tier: long

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { connect } from '../../src/sdk/remote/index.ts';
import { FaultCluster } from './cluster.ts';

test('databases.migrate() applies each file once although a leader is killed', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'quorlite-migrations-'));
  t.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, '1.sql'), 'CREATE TABLE IF NOT EXISTS n (n)');
  for (const n of [2, 3]) writeFileSync(join(folder, `${n}.sql`), `INSERT INTO n VALUES (${n})`);
  await using cluster = await FaultCluster.start();
  await using db = connect({ nodes: cluster.urls });
  const names = Array.from({ length: 40 }, (_, at) => `tenant-${at + 10}`);
  for (const name of names) await db.databases.create(name);
  const leader = await cluster.leader();
  // The node that wakes a database leads it, so this client asks the node that will be killed.
  const nodes = [leader.at, ...cluster.others(leader.at)].map((at) => cluster.url(at));
  await using migrating = connect({ nodes });
  const report = await migrating.databases.migrate(folder, {
    match: 'tenant-*',
    onProgress: ({ done }) => {
      if (done === 12) cluster.signal(leader.at, 'SIGKILL');
    },
  });
  assert.deepEqual(report, { migrated: names, unchanged: [], failed: [] });
  for (const name of names)
    assert.deepEqual(await db.database(name).query('SELECT n FROM n'), [{ n: 2 }, { n: 3 }], name);
});
