// Tier: long
// Guards data: another program takes the room of a commit that is under way.

import { BulkWriter, type Route } from './bulk-writer.ts';
import { ALL, HOLDER, MIB, SMALL, SmallSite } from './small-site.ts';
import { volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

const COMMIT_MIB = 40;

/** All disks fill when a follower has stored more of the commit than its memory holds. */
const MIDWAY_BYTES = 24 * MIB;

test('no node exits when all disks fill during a commit on a volume', async () => {
  await using site = await SmallSite.start({ third: 'voter' });
  await survive(site, 'volume');
});

test('no voter and no witness exits when all disks fill during a request', async () => {
  await using site = await SmallSite.start({ third: 'witness' });
  await survive(site, 'sql');
});

/** The commit may succeed, wait or fail. When the room is back, all nodes agree with its answer. */
async function survive(site: SmallSite, route: Route): Promise<void> {
  const writer = await BulkWriter.start(site, route);
  const committing = writer.commit(COMMIT_MIB);
  await site.awaitGrowth(SMALL, MIDWAY_BYTES, committing);
  for (const at of ALL) site.leaveFree(at, 0);
  await site.awaitRest();
  await site.restart(HOLDER);
  await site.awaitRest();
  for (const at of site.hosts) await writer.awaitHonestReport(at, HOLDER);

  site.freeAll();
  await committing;
  await site.poll('a commit', { ask: () => writer.commit(1), fits: (told) => told === 'done' });
  for (const at of site.hosts) await writer.awaitCopy(at);
  await site.awaitHealth();
}
