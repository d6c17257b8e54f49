// quorlite/craq: objects in a cluster's tables, and in a store of this program.

import assert from 'node:assert/strict';

import { open } from 'quorlite';
import { CraqClient, openKeyValue, startCoordinator, startNode, storeCases } from 'quorlite/craq';

import { address, eventually } from './lib/common.mjs';

function store() {
  const map = new Map();
  const compare = (a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b));
  return {
    isDurable: false,
    get: (key) => map.get(key) ?? null,
    keys: (after, limit) =>
      [...map.keys()]
        .filter((key) => compare(key, after) > 0)
        .sort(compare)
        .slice(0, limit),
    write(batch) {
      for (const [key, value] of batch) {
        if (value === null) map.delete(key);
        else map.set(key, Buffer.from(value));
      }
    },
    sync() {},
    close() {},
  };
}
for (const [, run] of storeCases(store)) await run();

async function use(kv) {
  assert.equal(await kv.write('{ann}cart', 'tea'), 1);
  assert.equal(await kv.append('{ann}cart', 'pot'), 2);
  assert.equal(await kv.testAndSet('{ann}cart', 1, 'cup'), null);
  assert.equal(String((await kv.read('{ann}cart')).value), 'teapot');
  const { versions } = await kv.transact({
    compare: [{ key: '{ann}cart', version: 2 }],
    write: [{ kind: 'delete', key: '{ann}cart' }],
  });
  assert.deepEqual(versions, [3]);
  assert.equal(await kv.increment('visits', 2), 2);
  const keys = (await kv.readAll()).map(({ key }) => key);
  assert.deepEqual(keys, ['visits']);
}

const db = await open({ directory: 'data', timeoutMs: 60_000 });
await use(await openKeyValue(db, 'shop', { chains: 2 }));
await db.close();

const [coordinator, node] = [address(0), address(1)];
const started = [await startCoordinator({ address: coordinator, directory: 'coordinator' })];
started.unshift(await startNode({ address: node, coordinator, directory: 'node', store }));
const client = new CraqClient({ node, coordinator, timeoutMs: 60_000 });
await eventually(async () => assert.deepEqual((await client.status()).order, [node]));
await use(client);
client.close();
for (const process of started) await process.close();
