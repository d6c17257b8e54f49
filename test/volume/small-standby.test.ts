// Tier: long
// Guards data: one commit outgrows the disk of a standby, or of a node of release 0.8.

import assert from 'node:assert/strict';

import { until } from '../cluster/nodes.ts';
import { awaitHealing, COMMIT_MIB, LARGE_MIB, leaveBehind } from './behind.ts';
import { BulkWriter } from './bulk-writer.ts';
import { MIB, roomForCopy, SMALL, SmallSite } from './small-site.ts';
import { volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

test('a standby without room is no copy, although the witness has what it lacks', async () => {
  await using site = await SmallSite.start({ third: 'witness' });
  const writer = await BulkWriter.start(site, 'volume');
  await leaveBehind(site, writer);
  site.leaveFree(SMALL, roomForCopy(COMMIT_MIB));
  await awaitHealing(site, writer);
});

test('a node that release 0.8 has filled starts, and heals by itself', async () => {
  await using site = await SmallSite.start({ third: 'voter', smallRelease: '0.8' });
  const writer = await BulkWriter.start(site, 'volume');
  site.leaveFree(SMALL, roomForCopy(LARGE_MIB));
  assert.equal(await writer.commit(LARGE_MIB), 'done');
  await until(
    'a full disk',
    () => site.freeBytes(SMALL) < 4 * MIB || !site.programOf(SMALL).isRunning || null,
  );
  await site.restart(SMALL);
  await awaitHealing(site, writer);
});
