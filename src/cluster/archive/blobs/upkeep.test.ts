import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { silentLogger } from '../../../base/pure/logger.ts';
import { ManualClock } from '../../../base/pure/manual-clock.ts';
import { Scope } from '../../../base/system/scope.ts';
import { blobIdOf, emptyBlob, pieceAfter } from '../../../database/blobs/format.ts';
import { makeBlobNodes } from '../../../database/blobs/nodes.suite.ts';
import { numbered } from '../encrypted-store.ts';
import { appendStep, beginLog, folderWith, memoryStore, spanNamed } from '../log.suite.ts';
import type { Span } from '../manifest.ts';
import { listRanges } from './range-objects.ts';
import { ArchiveBlobUpkeep, type ArchiveBlobUpkeepParts } from './upkeep.ts';

const KEY = 'c-1';
const PIECE = pieceAfter(emptyBlob(blobIdOf('0123456789abcdef', 1)), [Buffer.from('content')]);

/** An archive with one blob. The entries that name it wait to be added. */
async function uploadedBlob() {
  const objects = new Map<string, Uint8Array>();
  const log = await beginLog(memoryStore(objects));
  const setSpans = (...spans: Span[]) =>
    appendStep(log, { databases: { [KEY]: folderWith(spans) } });
  await setSpans(spanNamed('1-a'));
  const { blobs } = makeBlobNodes().a;
  await blobs.put(PIECE);
  const node = {
    blobs: { ofVolume: () => blobs },
  } as unknown as ArchiveBlobUpkeepParts['parts']['node'];
  const scope = new Scope({ clock: new ManualClock(), logger: silentLogger });
  const problems: unknown[] = [];
  const note = (problem: unknown) => void problems.push(problem);
  const newUpkeep = () =>
    new ArchiveBlobUpkeep({ parts: { node, scope }, onLoss: note, onFailure: note }, log);
  const upkeep = newUpkeep();
  await upkeep.storeEntries(KEY, [PIECE.ref]);
  const survivesCheck = async (checker: ArchiveBlobUpkeep, mayDelete = true) => {
    checker.check(await listRanges(log.output.store), mayDelete);
    // The store is in memory and the clock stands still, so a check needs no further turn.
    await nextTurn();
    assert.deepEqual([problems, checker.isWhole], [[], true]);
    return (await listRanges(log.output.store)).size === 1;
  };
  return { objects, upkeep, newUpkeep, setSpans, survivesCheck };
}

test('a blob stays while its entries wait, and until their span expires', async () => {
  const { upkeep, setSpans, survivesCheck } = await uploadedBlob();
  assert.equal(await survivesCheck(upkeep), true);
  upkeep.onEntriesAdded(KEY, [PIECE.ref]);
  assert.equal(await survivesCheck(upkeep), true);
  await setSpans(spanNamed('2-b'));
  assert.equal(await survivesCheck(upkeep), false);
});

test('a base keeps the blobs of the entries that arrive during its upload', async () => {
  const { upkeep, setSpans, survivesCheck } = await uploadedBlob();
  const base = spanNamed('2-b');
  upkeep.beginBase(KEY);
  upkeep.onEntriesAdded(KEY, [PIECE.ref]);
  await setSpans(base);
  assert.equal(await survivesCheck(upkeep), true);
  upkeep.onBaseAdded(KEY, base);
  assert.equal(await survivesCheck(upkeep), true);
});

test('the next writer deletes a blob whose entries were never added, once it may', async () => {
  const { newUpkeep, survivesCheck } = await uploadedBlob();
  assert.equal(await survivesCheck(newUpkeep(), false), true);
  assert.equal(await survivesCheck(newUpkeep(), true), false);
});

test("no blob is deleted while a base's list of blobs is missing", async () => {
  const { newUpkeep, setSpans, survivesCheck } = await uploadedBlob();
  await setSpans(spanNamed('2-b', { hasBlobs: true }));
  assert.equal(await survivesCheck(newUpkeep()), true);
});

test('no blob is deleted while the listing lacks the end of the log', async () => {
  const { objects, newUpkeep, setSpans, survivesCheck } = await uploadedBlob();
  await setSpans(spanNamed('1-a'));
  objects.delete(numbered('log', 2));
  assert.equal(await survivesCheck(newUpkeep()), true);
});
