import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryDisk } from '../../../base/disk/memory-disk.ts';
import { replaceFile } from '../../../base/disk/replace-file.ts';
import { decodeText, encodeText, toHex } from '../../../base/pure/bytes.ts';
import type { Request } from '../../../replication/standalone/formats.ts';
import { encodeJson } from '../formats.ts';
import { claim } from '../node/start.ts';
import { storeCases } from './cases.ts';
import { writeCopy } from './copy.ts';
import { lmdbStore } from './lmdb.ts';
import { memoryStore } from './memory.ts';
import { sqliteStore } from './sqlite.ts';
import { type StateOptions, StoreState } from './state.ts';
import type { Store } from './store.ts';

const durable = (): Store => ({ ...memoryStore(), isDurable: true });

function place(): StateOptions {
  const disk = new MemoryDisk();
  disk.makeDirectory('/d');
  return { disk, directory: '/d', versions: 'demand' };
}

function write(timeMs: number, value = encodeText('x'), read: string[] = []): Request {
  const sets = { compare: [], write: [{ kind: 'write', key: 'k', value }], read };
  return { key: `${timeMs}-a`, command: encodeJson(sets) };
}

for (const open of [memoryStore, sqliteStore, lmdbStore]) {
  for (const [name, run] of storeCases(open)) test(`${open.name}() passes ${name}`, run);
}

test('storeCases() detects stores that lose data, list no keys, or ignore writes', async () => {
  for (const defect of [{ isDurable: true }, { keys: () => [] }, { write: () => {} }]) {
    const cases = storeCases(() => ({ ...memoryStore(), ...defect }));
    const results = await Promise.allSettled(cases.map(([, run]) => run()));
    assert.ok(results.filter(({ status }) => status === 'rejected').length >= 3);
  }
});

test('the formats of commands, stored records and dump files are unchanged', () => {
  const [store, options] = [durable(), place()];
  const command = '{"compare":[],"write":[{"kind":"write","key":"k","value":"eA=="}],"read":[]}';
  assert.equal(decodeText(write(5).command), command);
  claim(store, 'abc', options);
  new StoreState(store, options).apply([write(5)], 7);
  assert.deepEqual(
    store.keys('', 9).map((key) => `${key} ${decodeText(store.get(key) as Uint8Array)}`),
    [
      'd/o/k \u0001\u0001x',
      'd/q/0 5-a',
      'd/r/5-a {"versions":[1],"items":[]}',
      'owner 1 abc durable',
      'position {"applied":7,"first":0,"next":1,"bytes":155,"forgottenMs":0}',
    ],
  );
  writeCopy(options.disk, '/d/copy', [['k', encodeText('x')]]);
  assert.equal(
    toHex(options.disk.readAll('/d/copy')),
    '514b560104000000f754bf9a016b0178514b56010000000000000000',
  );
});

test('StoreState loads version numbers at startup or on first use, as configured', (t) => {
  const store = durable();
  new StoreState(store, place()).apply([write(1)], 1);
  const { mock } = t.mock.method(store, 'get');
  for (const [versions, reads] of [
    ['start', 0],
    ['demand', 1],
  ] as const) {
    const state = new StoreState(store, { ...place(), versions });
    mock.resetCalls();
    assert.deepEqual([state.versionOf('k'), state.versionOf('k'), mock.callCount()], [1, 1, reads]);
  }
});

test('StoreState rejects a retry whose stored reply was evicted', () => {
  const state = new StoreState(durable(), place());
  state.apply([write(1), write(2, new Uint8Array(2 ** 20), Array(13).fill('k')), write(3)], 1);
  assert.deepEqual(state.apply([write(1), write(2)], 2), [null, null]);
  assert.equal(state.get('k').version, 3);
});

test('StoreState starts empty if a dump file was only partly loaded', () => {
  const [store, options] = [durable(), place()];
  const state = new StoreState(store, options);
  state.apply([write(1, new Uint8Array(2 ** 20))], 1);
  state.save('/d/copy');
  replaceFile(options.disk, '/d/copy', options.disk.readAll('/d/copy').subarray(0, -20));
  assert.throws(() => state.load('/d/copy'), { code: 'corrupt' });
  const again = new StoreState(store, options);
  assert.deepEqual([again.applied, again.page('')], [0, []]);
});

test('claim() rejects the store of another node, and a switch to a different store', () => {
  const [store, options] = [durable(), place()];
  claim(store, 'a', options);
  claim(store, 'a', options);
  assert.throws(() => claim(store, 'b', place()), /data of another node/);
  assert.throws(() => claim(durable(), 'a', options), /another store before/);
  assert.throws(() => claim(memoryStore(), 'a', options), /another store before/);
});

test('StoreState writes the entries of one event loop iteration as one batch', (t) => {
  const store = durable();
  const deferred: (() => void)[] = [];
  const state = new StoreState(store, { ...place(), defer: (flush) => void deferred.push(flush) });
  const { mock } = t.mock.method(store, 'write');
  for (const index of [1, 2, 3]) state.apply([write(index)], index);
  assert.equal(state.get('k').version, 3);
  for (const flush of deferred) flush();
  assert.deepEqual([mock.callCount(), new StoreState(store, place()).applied], [1, 3]);
});
