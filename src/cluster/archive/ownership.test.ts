import assert from 'node:assert/strict';
import { mock, test } from 'node:test';

import { SystemRandom } from '../../base/system/system.ts';
import { EncryptedStore, numbered } from './encrypted-store.ts';
import { readForWriter } from './head-repairs.ts';
import { Inventory } from './inventory.ts';
import { LogWriter } from './log-writer.ts';
import { appendStep, beginLog, folderWith, KEYS, memoryStore, spanNamed } from './log.suite.ts';
import { compress } from './objects.ts';
import { Outdated } from './outdated.ts';
import { OwnedStore } from './owned-store.ts';
import { openOwnArchive, Ownership } from './ownership.ts';
import { Reader } from './reader.ts';
import { openArchive } from './restore.ts';
import { keepSpare } from './spares.ts';
import type { ArchiveStore } from './store.ts';
import { clean } from './upkeep.ts';

type Objects = Map<string, Uint8Array>;

const KEYS_NAME = numbered('keys', 1);
const OTHER_KEYS = KEYS.replace('a'.repeat(32), 'b'.repeat(32));

/** An archive with `count` log objects. All have the same keys, and `timeMs` tells them apart. */
async function archiveOf(count: number, timeMs = 1): Promise<Objects> {
  const objects: Objects = new Map();
  const log = await beginLog(memoryStore(objects));
  for (let left = count; left > 0; left--) await appendStep(log, { timeMs });
  await keepSpare(log.output.store, KEYS_NAME);
  return objects;
}

async function writerOf(plain: ArchiveStore): Promise<LogWriter> {
  const reader = await Reader.open(await EncryptedStore.open({ store: plain, keys: [] }));
  const ownership = await Ownership.of(plain, reader, new Map());
  const store = new OwnedStore(plain, reader.store.keys, ownership);
  return new LogWriter({ store, random: new SystemRandom(), compress }, reader, null);
}

function replace(objects: Objects, others: Objects): void {
  objects.clear();
  for (const [name, bytes] of others) objects.set(name, bytes);
}

test('a writer changes nothing in a copy with fewer, as many or more objects', async () => {
  const changes = [
    (log: LogWriter) => appendStep(log, {}),
    (log: LogWriter) => log.summarize(),
    (log: LogWriter) => log.output.store.remove(numbered('log', 1)),
    (log: LogWriter) => log.output.store.put('probe/spare-keys', new Uint8Array(1)),
  ];
  for (const other of [await archiveOf(2, 7), await archiveOf(3, 7), await archiveOf(5, 7)])
    for (const change of changes) {
      const objects = await archiveOf(3);
      const log = await writerOf(memoryStore(objects));
      replace(objects, other);
      await assert.rejects(change(log), Outdated);
      assert.deepEqual(objects, other);
    }
});

test('a writer deletes nothing once another one has gone on from its newest object', async () => {
  const objects = await archiveOf(3);
  const { store } = (await writerOf(memoryStore(objects))).output;
  await store.remove(numbered('log', 1));
  const continued = await archiveOf(4);
  assert.equal(objects.has(numbered('log', 1)), false);
  replace(objects, continued);
  await assert.rejects(store.remove(numbered('log', 2)), /another writer has added log\/0+4/);
  assert.deepEqual(objects, continued);
});

test('an object that cannot be read stays, and the cleaning goes on', async () => {
  const objects = await archiveOf(40);
  const plain = memoryStore(objects);
  let isRefused: (name: string) => boolean = () => false;
  const get: typeof plain.get = (name, range) =>
    isRefused(name) ? Promise.reject(new Error('denied')) : plain.get(name, range);
  const log = await writerOf({ ...plain, get });
  await log.summarize();
  const inventory = await Inventory.take(log.output.store);
  const cleanedLog = async (): Promise<number[]> => {
    await clean(log, inventory, () => true);
    return await log.output.store.numbers('log');
  };
  isRefused = () => true;
  await assert.rejects(cleanedLog(), /denied/);
  isRefused = (name) => name === numbered('log', 1);
  assert.deepEqual(await cleanedLog(), [1, 40]);
  isRefused = () => false;
  assert.deepEqual(await cleanedLog(), [40]);
});

test('a writer whose newest object is refused only adds, and only to its own archive', async () => {
  const olderCopy = await archiveOf(3);
  for (const other of [null, olderCopy, await archiveOf(4, 7)]) {
    const objects = new Map(olderCopy);
    const plain = memoryStore(objects);
    let refused = '';
    const get: typeof plain.get = (name, range) =>
      name === refused ? Promise.reject(new Error('denied')) : plain.get(name, range);
    const log = await writerOf({ ...plain, get });
    await appendStep(log, {});
    refused = numbered('log', 4);
    if (other !== null) replace(objects, other);
    for (let left = 4; left > 0; left--) await assert.rejects(appendStep(log, {}), /denied$/);
    if (other === null) {
      await assert.rejects(log.output.store.remove(numbered('log', 1)), /denied/);
      await appendStep(log, {});
      assert.deepEqual(await log.output.store.numbers('log'), [1, 2, 3, 4, 5]);
    } else {
      await assert.rejects(appendStep(log, {}), /only log\/0+4, make it readable/);
      assert.deepEqual(objects, other);
    }
  }
});

test('an altered earlier summary costs the cleaning no download', async () => {
  const objects = await archiveOf(3);
  const plain = memoryStore(objects);
  const get = mock.fn(plain.get);
  const log = await writerOf({ ...plain, get });
  await log.summarize();
  const span = spanNamed('1-a', { log: { first: 1, last: 3, sinceMs: 1 } });
  await appendStep(log, { databases: { 'c-1': folderWith([span]) } });
  await log.summarize();
  objects.set(numbered('index', 3), new Uint8Array(2));
  log.output.store.noteAltered(numbered('index', 3));
  get.mock.resetCalls();
  await clean(log, await Inventory.take(log.output.store), () => false);
  assert.equal(get.mock.callCount(), 0);
});

test('a log object is taken back if another archive has appeared during its upload', async () => {
  for (const other of [await archiveOf(1, 7), await archiveOf(4, 7)]) {
    const objects = await archiveOf(3);
    const plain = memoryStore(objects);
    const create: typeof plain.create = (name, bytes) => {
      replace(objects, other);
      return plain.create(name, bytes);
    };
    await assert.rejects(appendStep(await writerOf({ ...plain, create }), {}), Outdated);
    assert.deepEqual(objects, other);
  }
});

test('a writer gives way to a log object that arrives just before its own', async () => {
  const objects = await archiveOf(3);
  const plain = memoryStore(objects);
  const create: typeof plain.create = (name, bytes) => {
    objects.set(name, new Uint8Array(1));
    return plain.create(name, bytes);
  };
  await assert.rejects(appendStep(await writerOf({ ...plain, create }), {}), Outdated);
});

test("a cluster's keys are put back only into their own archive", async () => {
  for (const damaged of [null, Buffer.from('{"for')])
    for (const text of [KEYS, OTHER_KEYS]) {
      const objects = await archiveOf(3);
      if (damaged === null) objects.delete(KEYS_NAME);
      else objects.set(KEYS_NAME, damaged);
      const copy = { place: 'memory', name: KEYS_NAME, text };
      const { repairs } = await readForWriter({ store: memoryStore(objects), keys: [] }, copy);
      assert.equal(Buffer.from(repairs.get(KEYS_NAME) ?? []).toString(), KEYS);
    }
});

test("a node that is not the writer opens only its cluster's archive for a base", async () => {
  const access = { store: memoryStore(await archiveOf(3)), keys: [] };
  const copy = { place: 'memory', name: KEYS_NAME, text: KEYS };
  assert.equal((await openOwnArchive(access, copy)).keys.text, KEYS);
  await assert.rejects(openOwnArchive(access, { ...copy, text: OTHER_KEYS }), /another archive/);
});

test('a reader finds the end of the log with any listing of it', async () => {
  const plain = memoryStore(await archiveOf(23));
  const listings = [[], [1, 2, 3], [22], [3, 2, 1], [1, 1, 2]];
  for (const numbers of listings) {
    const list: typeof plain.list = async function* (folder) {
      if (folder === 'log/') yield numbers.map((number) => numbered('log', number));
      else yield* plain.list(folder);
    };
    const { manifest, damage } = await openArchive({ store: { ...plain, list }, keys: [] });
    assert.deepEqual([manifest.number, damage], [23, null]);
  }
});

test('a reader takes the newest summary of a listing in any order', async () => {
  const objects = await archiveOf(1);
  const log = await writerOf(memoryStore(objects));
  for (const number of [10, 20]) await log.restart(number, null);
  const reversed = memoryStore(new Map([...objects].toReversed()));
  assert.equal((await openArchive({ store: reversed, keys: [] })).manifest.number, 20);
});

test('a place with unlisted keys, or with the remains of an archive, is not empty', async () => {
  const plain = memoryStore(await archiveOf(3));
  const unlisting = { ...plain, list: memoryStore(new Map()).list };
  await assert.rejects(openArchive({ store: unlisting, keys: [] }), /keys\/0+1, but does not list/);
  for (const kept of [[], [[KEYS_NAME, Buffer.from(KEYS)] as const]])
    for (const name of ['base/1-a-0', 'probe/spare-index', 'probe/progress']) {
      const store = memoryStore(new Map([...kept, [name, Buffer.alloc(1)]]));
      await assert.rejects(openArchive({ store, keys: [] }), { code: 'corrupt' });
    }
  await assert.rejects(openArchive({ store: memoryStore(new Map()), keys: [] }), /is no archive/);
});

test('a summary that the store refuses does not count as stored', async (t) => {
  const objects = await archiveOf(2);
  const plain: ArchiveStore = {
    ...memoryStore(objects),
    create: () => Promise.resolve('unsupported'),
  };
  const log = await writerOf(plain);
  const put = t.mock.method(plain, 'put', () => Promise.reject(new Error('over the quota')));
  await assert.rejects(log.summarize(), { code: 'disk', message: 'over the quota' });
  assert.equal(log.summarized, 0);
  put.mock.restore();
  await log.summarize();
  assert.deepEqual([log.summarized, objects.has(numbered('index', 2))], [2, true]);
});

test('a log object that the store refuses is not blamed on another writer', async () => {
  const plain = memoryStore(await archiveOf(2));
  const log = await writerOf({ ...plain, create: () => Promise.resolve('unsupported') });
  await assert.rejects(appendStep(log, {}), Outdated);
  await assert.rejects(appendStep(log, {}), /has refused a conditional upload of log\/0+3/);
});
