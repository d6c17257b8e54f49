import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NO_BYTES } from '../../base/pure/bytes.ts';
import { numbered } from './encrypted-store.ts';
import { appendStep, beginLog, folderWith, memoryStore, spanNamed } from './log.suite.ts';
import { type Archived, emptyManifest, expired } from './manifest.ts';
import { clean, inspect, isOvertaken } from './upkeep.ts';

const isOld = (stampMs: number): boolean => stampMs < 100;

/** Four log objects and a summary of the third. The only span has entries in the second. */
async function makeArchive() {
  const objects = new Map<string, Uint8Array>([['base/1-used-0', NO_BYTES]]);
  const log = await beginLog(memoryStore(objects));
  const span = spanNamed('1-used', { log: { first: 2, last: 2, sinceMs: 1 } });
  await appendStep(log, {});
  await appendStep(log, { databases: { 'c-1': folderWith([span]) } });
  await appendStep(log, {});
  await log.summarize();
  await appendStep(log, {});
  return { objects, log };
}

test('clean() deletes only old unused bases, and the log before all spans', async () => {
  const { objects, log } = await makeArchive();
  for (const name of ['base/2-abandoned-0', 'base/200-uploading-0', 'base/notes', 'blob/notes'])
    objects.set(name, NO_BYTES);
  const before = [...objects.keys()];
  await clean(log, (await inspect(log)).inventory, isOld);
  const deleted = before.filter((name) => !objects.has(name));
  assert.deepEqual(deleted, [numbered('log', 1), 'base/2-abandoned-0']);
});

test('inspect() finds each missing object that a restore needs', async () => {
  const head = [numbered('keys', 1), numbered('index', 3), numbered('log', 4)];
  const ofSpan = ['base/1-used-0', numbered('log', 2)];
  for (const name of [...head, ...ofSpan, numbered('log', 1)]) {
    const { objects, log } = await makeArchive();
    assert.ok(objects.delete(name));
    const { missingHead, missingBySpan } = await inspect(log);
    assert.equal(missingHead, head.includes(name) ? name : null);
    assert.deepEqual([...missingBySpan], ofSpan.includes(name) ? [['1-used', name]] : []);
  }
});

test('isOvertaken() notices a log object, a summary or keys of another writer', async () => {
  for (const name of [numbered('log', 5), numbered('index', 5), numbered('keys', 2)]) {
    const { objects, log } = await makeArchive();
    assert.equal(isOvertaken(await inspect(log), log), false);
    objects.set(name, NO_BYTES);
    assert.equal(isOvertaken(await inspect(log), log), true, name);
  }
});

test('expired() keeps the span in which the window begins, and an unfinished group', () => {
  const spans = [10, 50, 150].map((addedMs) => spanNamed(`${addedMs}-a`, { addedMs }));
  const keptOf = (fields: Partial<Archived>) => {
    const databases = { 'c-1': { ...folderWith(spans), ...fields } };
    const changed = expired({ ...emptyManifest(), databases }, isOld)['c-1'];
    return changed && changed.spans.map(({ addedMs }) => addedMs);
  };
  assert.deepEqual(keptOf({}), [50, 150]);
  assert.deepEqual(keptOf({ endedMs: 160, ending: 'whole' }), [50, 150]);
  assert.deepEqual(keptOf({ endedMs: 60, ending: null }), [50, 150]);
  assert.equal(keptOf({ endedMs: 60, ending: 'whole' }), null);
});
