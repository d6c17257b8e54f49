// Tier: long
// Guards data: small writes fill the disk of a follower.

import assert from 'node:assert/strict';

import { awaitHealing, awaitReports, NO_COPY_BYTES } from './behind.ts';
import { BulkWriter } from './bulk-writer.ts';
import { MIB, SMALL, SmallSite } from './small-site.ts';
import { volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

/** Small writes of this size in all outgrow `NO_COPY_BYTES` and the journal's reserve. */
const FILLING_MIB = 130;

/** The room for the emptied database. All offers together hold far less than the missed writes. */
const COPY_BYTES = MIB;
const OFFER_MS = 5000;

test('a follower that its own data has filled gets a deletion in little room', async () => {
  await using site = await SmallSite.start({ third: 'voter' });
  const writer = await BulkWriter.start(site, 'sql');
  assert.equal(await writer.run('CREATE TABLE filler (data)'), 'done');
  site.leaveFree(SMALL, NO_COPY_BYTES);
  for (let left = FILLING_MIB; left > 0; left--)
    assert.equal(await writer.run(`INSERT INTO filler VALUES (randomblob(${MIB}))`), 'done');
  assert.equal(await writer.commit(0), 'done');
  await awaitReports(site, writer);
  await site.restart(SMALL);
  assert.equal(await writer.run('DROP TABLE filler'), 'done');
  assert.equal(await writer.run('VACUUM'), 'done');
  await offerRoomOfCopy(site, writer);
  await awaitHealing(site, writer);
});

/** The node may have used its last byte, and a failing checkpoint can take what is freed. */
async function offerRoomOfCopy(site: SmallSite, writer: BulkWriter): Promise<void> {
  let offeredAt = -Infinity;
  await site.poll('the small copy', {
    ask: () => {
      if (site.freeBytes(SMALL) < COPY_BYTES && performance.now() > offeredAt + OFFER_MS) {
        site.leaveFree(SMALL, COPY_BYTES);
        offeredAt = performance.now();
      }
      return writer.isOn(SMALL);
    },
    fits: (isThere) => isThere,
  });
}
