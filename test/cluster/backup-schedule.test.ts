// Tier: long

import assert from 'node:assert/strict';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';

import { accountOf } from '../../src/base/disk/account.ts';
import { NodeDisk } from '../../src/base/disk/node-disk.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import { openBackupStore } from '../../src/cluster/backups/open-store.ts';
import { BackupSchedule } from '../../src/cluster/backups/schedule.ts';
import { FileSpool } from '../../src/cluster/backups/spool.ts';
import { TestCluster, until } from './nodes.ts';
import { execute } from './sql.ts';

const NOTHING = { stored: 0, failed: 0, unchanged: 0, known: 0, databases: [] };

test('a database is backed up after it changes, and can sleep afterwards', async (t) => {
  const transactionLimits = { idleMs: 50, totalMs: 1000 };
  await using cluster = await TestCluster.start(1, { sleepAfterMs: 100, transactionLimits });
  const { databases } = cluster.node(0);
  for (const name of ['shop', 'unused']) await databases.create(name, 10_000);
  const shop = await databases.find('shop');
  await execute(shop, ['CREATE TABLE t (x)']);
  const directory = join(cluster.root, 'backups');
  await mkdir(directory);
  // Simulate a temporary file left by a killed process.
  const leftover = `shop_db.${crypto.randomUUID()}.tmp`;
  await writeFile(join(directory, leftover), '');
  const options = {
    plan: {
      place: { type: 'file', directory } as const,
      name: 'db',
      intervalMs: 50,
      vacuum: false,
      compress: true,
      timestamp: false,
      databases: ['*'],
    },
    databases,
    store: openBackupStore({ type: 'file', directory }, t.signal),
    spool: new FileSpool(cluster.root, silentLogger, () => accountOf(new NodeDisk())),
    logger: silentLogger,
  };
  const schedule = new BackupSchedule(options);
  const ending = new AbortController();
  t.after(() => ending.abort());
  const running = schedule.run(databases.scheduler, ending.signal);
  await until('a backup', async () => {
    const files = await readdir(directory);
    return files.join() === 'shop_db,shop_db.newest.json' ? true : null;
  });
  // The backup schedule checks often for changes. That must not keep an idle database loaded.
  await until('the idle database to be unloaded', () =>
    databases.main.status().databasesAwake === 1 ? true : null,
  );
  await until('a backup check that finds no changes', () =>
    schedule.counts.unchanged > 0 ? true : null,
  );
  ending.abort();
  await running;
  assert.deepEqual({ ...schedule.counts, unchanged: 0, databases: [] }, { ...NOTHING, stored: 1 });
  const later = new BackupSchedule(options);
  const ended = new AbortController();
  t.after(() => ended.abort());
  const again = later.run(databases.scheduler, ended.signal);
  await until('the existing backup to be detected', () => (later.counts.known > 0 ? true : null));
  ended.abort();
  await again;
  assert.deepEqual({ ...later.counts, unchanged: 0, databases: [] }, { ...NOTHING, known: 1 });
});
