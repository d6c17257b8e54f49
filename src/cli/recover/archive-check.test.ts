import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { test, type TestContext } from 'node:test';
import timers from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

import { QuorliteError } from '../../base/pure/errors.ts';
import { numbered } from '../../cluster/archive/encrypted-store.ts';
import { appendStep, beginLog } from '../../cluster/archive/log.suite.ts';
import { openStore } from '../../cluster/archive/open-store.ts';
import { hashOfUsers } from '../../cluster/catalog/survived.ts';
import type { Survivor } from '../../cluster/databases/survivor.ts';
import type { Planned } from '../../node/recovery/plan.ts';
import { checkArchive } from './archive-check.ts';
import type { RecoverOptions } from './options.ts';

/** Finds nothing newer in any archive. */
const PLANNER = { withArchive: () => Promise.resolve({ newer: [] } as unknown as Planned) };

/** An archive that the cluster `c` has written a second ago. */
async function recentArchive(t: TestContext) {
  const folder = fs.mkdtempSync(`${tmpdir()}/quorlite-archive-check-`);
  const log = await beginLog(openStore(pathToFileURL(folder).href, t.signal));
  const nowMs = Date.now();
  const write = () => appendStep(log, { timeMs: nowMs - 1000 });
  await write();
  t.mock.method(Date, 'now', () => nowMs);
  const pause = t.mock.method(timers, 'setTimeout', () => Promise.resolve()).mock;
  syncBuiltinESMExports();
  t.after(() => {
    pause.restore();
    syncBuiltinESMExports();
    fs.rmSync(folder, { recursive: true });
  });
  const check = async (cluster: string, planner = PLANNER): Promise<string> => {
    const survived = { cluster, logs: {}, newestId: 0, catalogMs: 0, usersHash: hashOfUsers([]) };
    const survivedFor = (_writer: string | null) => survived;
    const own = { clusterOfData: cluster, archiveWriter: cluster, found: { notes: {} } };
    const survivor = { ...own, archivePlace: `file://${folder}`, survivedFor } as Survivor;
    const found = await checkArchive(survivor, planner, {
      archive: null,
      archiveKey: null,
    } as RecoverOptions);
    if (found.kind === 'compared') return found.isGrowing ? 'growing' : 'still';
    return found.kind === 'unchecked' ? found.reason : found.kind;
  };
  return { folder, write, pause, check };
}

test('checkArchive() notices a cluster that writes while it watches', async (t) => {
  const { write, pause, check } = await recentArchive(t);
  assert.equal(await check('c'), 'still');
  pause.mockImplementation(write);
  assert.equal(await check('c'), 'growing');
});

test("checkArchive() does not vouch for another cluster's archive, or a damaged one", async (t) => {
  const { folder, write, check } = await recentArchive(t);
  assert.match(await check('other'), /does not know its writer, the cluster c/);
  await write();
  fs.truncateSync(`${folder}/${numbered('log', 2)}`, 10);
  assert.match(await check('c'), /log\/0+2 is truncated/);
});

test('checkArchive() does not take a full disk for an unreadable archive', async (t) => {
  const { check } = await recentArchive(t);
  const withArchive = () => Promise.reject(new QuorliteError('disk-full', 'no space is left'));
  await assert.rejects(check('c', { withArchive }), /the comparison with the archive needs room/);
});
