// Tier: long

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { chainOf, type KeyValue, openKeyValue } from '../../src/programs/key-value/index.ts';
import { ChainTable } from '../../src/programs/key-value/table/chain-table.ts';
import { connect, type Quorlite } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { ELECTION_MS } from '../fault/cluster.ts';
import { LibraryCluster } from '../library/nodes.ts';
import { shown, testOperations, upTo } from './operations.ts';

let cluster: LibraryCluster;
let remote: Quorlite;
let clients: KeyValue[];
const kv = (at: number): KeyValue => clients[at % clients.length] as KeyValue;
const KEYS = upTo(12).map((at) => `k${at}`);

before(async () => {
  cluster = await LibraryCluster.start(3, { electionTimeoutMs: ELECTION_MS });
  remote = connect({ nodes: cluster.urls });
  const options = { chains: 2, chain: { length: 2 } };
  const handles = [cluster.node(0), cluster.node(1), remote];
  clients = await Promise.all(handles.map((db) => openKeyValue(db, 'kv', options)));
});
after(async () => {
  await remote.close();
  await cluster[Symbol.asyncDispose]();
});

testOperations(kv);

test('chainOf() is stable, because stored data depends on it', () => {
  assert.equal(KEYS.map((key) => chainOf(key, 3)).join(''), '101221000101');
  assert.equal(KEYS.map((key) => chainOf(`a{${key}}b`, 4)).join(''), '103223000103');
});

test('a transaction across two chains fails, as does opening an unknown service', async () => {
  await assert.rejects(kv(0).transact({ read: KEYS }), /different replication chains.*\{tag\}/);
  await assert.rejects(openKeyValue(remote, 'other'), { code: 'unknown-database' });
});

test('two clients add a chain under load, and each write is applied once', async () => {
  const grown = new AbortController();
  const writers = KEYS.map(async (key, at) => {
    let count = 0;
    while (!grown.signal.aborted) assert.equal(await kv(at).increment(key), ++count);
    assert.equal(shown(await kv(at + 1).read(key)), `${count}:${count}`);
  });
  const growing = [remote, cluster.node(2)].map((db) => openKeyValue(db, 'kv', { chains: 3 }));
  await Promise.all([...writers, Promise.all(growing).finally(() => grown.abort())]);
  for (const chain of [0, 1, 2]) {
    const rows = await remote
      .database(`kv.${chain}`)
      .query<{ key: string }>('SELECT key FROM craq_objects');
    assert.deepEqual(new Set(rows.map(({ key }) => chainOf(key, 3))), new Set([chain]));
  }
  const added = (await remote.databases.list()).find(({ name }) => name === 'kv.2');
  assert.equal(added?.chain?.order.length, 2);
});

test('if adding a chain is interrupted, its keys are unavailable until a retry', async (t) => {
  const key = KEYS.find((one) => chainOf(one, 4) === 3) ?? '';
  const version = await kv(0).delete(key);
  const all = await kv(0).readAll();
  const { mock } = t.mock.method(ChainTable.prototype, 'adopt', () =>
    Promise.reject(new Error('killed')),
  );
  await assert.rejects(openKeyValue(remote, 'kv', { chains: 4 }), /killed/);
  mock.restore();
  await using impatient = connect({ nodes: cluster.urls, timeoutMs: 1000 });
  // The interrupted call above left `key` in the middle of a move to another replication chain, so
  // writes to it are refused. On a slow machine, a request may time out instead. If so, try again.
  await until('the write to be refused because its key is moving', () =>
    openKeyValue(impatient, 'kv')
      .then((service) => service.write(key, 'x'))
      .then(
        () => assert.fail('the write succeeded although its key is moving'),
        (error: unknown) => /being moved.*repeat that call/.exec(String(error)),
      ),
  );
  await openKeyValue(remote, 'kv', { chains: 1 });
  assert.deepEqual(await kv(1).readAll(), all);
  assert.equal(await kv(0).write(key, 'x'), version + 1);
  assert.equal(shown(await kv(2).read(key)), `${version + 1}:x`);
});
