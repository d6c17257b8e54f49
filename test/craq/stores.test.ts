// Tier: long

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import {
  CraqClient,
  type CraqProcess,
  lmdbStore,
  memoryStore,
  sqliteStore,
  startCoordinator,
  startNode,
} from '../../src/programs/key-value/index.ts';
import { ATTEMPT_MS } from '../../src/programs/key-value/node/protocol.ts';
import { until } from '../cluster/nodes.ts';
import { ELECTION_MS } from '../fault/cluster.ts';
import { shown, testOperations } from './operations.ts';

/**
 * Test processes are numbered. Processes 0 to 3 are storage nodes, and this array gives the storage
 * backend of each. Processes 4 and up are coordinators.
 */
const STORES = [memoryStore, sqliteStore, lmdbStore, lmdbStore];
const FIRST = 4;
const root = mkdtempSync(join(tmpdir(), 'quorlite-craq-'));
const addresses = (await findFreePorts(8)).map((port) => `127.0.0.1:${port}`);
const clients = addresses.map((node) => new CraqClient({ node, timeoutMs: 60_000 }));
const running = new Map<number, CraqProcess>();
const logged: string[] = [];
const kv = (at: number): CraqClient => clients[at] as CraqClient;
const address = (at: number): string => addresses[at] ?? '';
const stopAll = (): Promise<unknown> =>
  Promise.all([...running.values()].map((one) => one.close()));

async function start(at: number, joins = FIRST): Promise<void> {
  const logger = { ...silentLogger, info: (line: string) => void logged.push(line) };
  const own = {
    address: address(at),
    directory: join(root, `${at}`),
    compactBytes: 4096,
    electionTimeoutMs: ELECTION_MS,
    logger,
  };
  const options = { ...own, coordinator: address(joins) };
  const store = STORES[at];
  if (store === undefined) running.set(at, await startCoordinator(at === joins ? own : options));
  else
    running.set(
      at,
      await startNode({ ...options, store, versions: at % 2 === 0 ? 'start' : 'demand' }),
    );
}

before(() => start(FIRST));
after(async () => {
  for (const client of clients) client.close();
  await stopAll();
  rmSync(root, { recursive: true });
});

test('an empty chain refuses writes; nodes with different stores join as tail', async () => {
  await assert.rejects(kv(FIRST).write('a', 'x'), /no nodes in the chain/);
  for (const at of [0, 1, 2]) {
    await start(at);
    await kv(at).read('a');
  }
  assert.deepEqual((await kv(FIRST).status()).order, addresses.slice(0, 3));
  await assert.rejects(kv(FIRST).read('a'), /a coordinator, which stores no objects/);
});

testOperations((at) => kv(at % 3));

test('malformed requests are refused, and a repeated one is applied once', async (t) => {
  const session = connect(`http://${address(FIRST)}`);
  t.after(() => session.destroy());
  const post = (body: string): Promise<string> =>
    text(session.request({ ':method': 'POST', ':path': '/craq/1' }).end(body));
  const good = `{"kind":"transact","id":"${Date.now()}-a","sets":{"compare":[],"read":[],
    "write":[{"kind":"append","key":"once","value":"eA=="}]}}`;
  const changes = [
    ['append', 'toString'],
    ['"eA=="', '7'],
    ['[]', '[null]'],
    ['-a', ''],
  ] as const;
  for (const bad of [
    '',
    'null',
    '{}',
    '{"kind":"read"}',
    '{"kind":"remove"}',
    ...changes.map(([a, b]) => good.replace(a, b)),
  ]) {
    assert.match(await post(bad), /^invalid-request: /, bad);
  }
  assert.match(await post(' '.repeat(3e6)), /^too-large: /);
  assert.equal(await post(good), await post(good));
  assert.equal(shown(await kv(0).read('once')), '1:x');
});

test('a node joins from a snapshot under load, and stops serving once removed', async () => {
  await start(3);
  let count = 0;
  await until('the node to join', async () => {
    assert.equal(await kv(FIRST).increment('count'), ++count);
    return (await kv(FIRST).status()).order[3] ?? null;
  });
  assert.ok(logged.includes('Sending a snapshot'));
  assert.deepEqual(await kv(3).readAll(), await kv(0).readAll());
  await kv(FIRST).remove(address(3));
  await kv(FIRST).increment('count');
  const client = new CraqClient({ node: address(3), timeoutMs: 300 });
  await assert.rejects(client.read('count'), /not in the replication chain|not removed/);
  client.close();
  assert.match(String(await running.get(3)?.stopped), /was removed/);
});

test('data survives a restart, and a data directory of another chain is rejected', async () => {
  const all = await kv(0).readAll();
  await stopAll();
  await assert.rejects(
    startCoordinator({ address: address(0), directory: join(root, '0') }),
    /data directory of a node/,
  );
  await start(7, 7);
  await assert.rejects(start(1, 7), /belongs to another replication chain/);
  for (const at of [0, FIRST, 1, 2]) await start(at);
  for (const at of [0, 1, 2]) assert.deepEqual(await kv(at).readAll(), all);
});

test('without a majority of coordinators, only reads that allow stale data succeed', async () => {
  logged.length = 0;
  for (const at of [5, 6]) {
    await start(at);
    await kv(at).increment('votes');
  }
  await until(
    'both new coordinators to become voters',
    () => logged.filter((line) => line.endsWith('the Raft membership'))[1] ?? null,
  );
  await running.get(FIRST)?.close();
  await running.get(0)?.close();
  await kv(5).increment('votes');
  assert.equal(shown(await kv(1).read('votes')), '3:3');
  await running.get(5)?.close();
  // Wait until the node refuses a read because its lease has expired. A client timeout would not
  // prove that, so give this client enough time to receive the node's error.
  const probe = new CraqClient({ node: address(1), timeoutMs: ATTEMPT_MS + 1000 });
  await until('the lease to end', async () =>
    /cannot reach the coordinator/.exec(await probe.read('votes').then(() => '', String)),
  ).finally(() => probe.close());
  const client = new CraqClient({ node: address(1), timeoutMs: 200 });
  await assert.rejects(client.read('votes', { maxStalenessMs: 100 }), { code: 'unavailable' });
  client.close();
  for (const how of [{ eventual: true }, { maxStalenessMs: 60_000 }]) {
    assert.equal(shown(await kv(1).read('votes', how)), '3:3');
  }
});
