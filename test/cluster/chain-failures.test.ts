// Tier: long
// Guards data: the head of a chain is replaced.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { CatalogTable } from '../../src/cluster/catalog/table.ts';
import { abort } from '../../src/cluster/catalog/transitions.ts';
import { open } from '../../src/index.ts';
import type { WriteCopy } from '../../src/replication/host/groups/found-on-copy.ts';
import { NodeHost } from '../../src/replication/host/node-host.ts';
import type { Packet } from '../../src/replication/peer/transport.ts';
import { TestCluster, until } from './nodes.ts';
import { execute, rows, workOf } from './sql.ts';

const MS = 20_000;
const LIMIT = { timeout: 60_000 };

const cluster = await TestCluster.start(3);
after(() => cluster[Symbol.asyncDispose]());
const { databases } = cluster.node(0);
await execute(databases.main, ['CREATE TABLE t AS SELECT 1 AS x']);

function convert(chain: object): Promise<unknown> {
  return databases.configure('main', { protocol: 'chain', chain }, MS);
}

function ordered(name: string, order: string): Promise<true> {
  const chainOf = () => databases.known().find((one) => one.name === name)?.chain;
  return until(
    `chain ${name} to have the order ${order}`,
    () => chainOf()?.order.join(' ') === order || null,
  );
}

test('a chain head that is unaware it was replaced cannot start a transaction', async (t) => {
  await databases.create('cut', MS, { protocol: 'chain', chain: { order: ['n3', 'n1', 'n2'] } });
  await ordered('cut', 'n3 n1 n2');
  const head = await cluster.node(2).databases.find('cut');
  await execute(head, ['CREATE TABLE t AS SELECT 1 AS x']);
  // Run a first transaction now, so that worker thread startup does not count against a timeout.
  const warmUp = workOf(['BEGIN IMMEDIATE', 'COMMIT']);
  await head.execute({ work: warmUp, mayStayOpen: true, timeoutMs: MS, forward: true });
  const onPacket = Reflect.get(NodeHost.prototype, 'onPacket');
  function cut(this: NodeHost, from: string, packet: Packet): void {
    if (from !== 'n3' && this.self.id !== 'n3') onPacket.call(this, from, packet);
  }
  t.mock.method(NodeHost.prototype, 'onPacket', cut);
  await ordered('cut', 'n1 n2');
  await execute(await databases.find('cut'), ['UPDATE t SET x = 2']);
  const work = workOf(['BEGIN IMMEDIATE', 'SELECT x FROM t'], { rows: true });
  const begun = head.execute({ work, mayStayOpen: true, timeoutMs: 500, forward: true });
  await assert.rejects(begun, { code: 'unknown-outcome' });
  t.mock.restoreAll();
  await ordered('cut', 'n3 n1 n2');
  assert.deepEqual(await rows(head, 'SELECT x FROM t'), [[2]]);
});

test('conversion to a chain fails if it is aborted during the copy', async (t) => {
  const changes = t.mock.method(CatalogTable.prototype, 'change');
  const found = Reflect.get(NodeHost.prototype, 'found');
  function late(this: NodeHost, group: number, write: WriteCopy): Promise<void> {
    return found.call(this, group, async (path) => {
      const index = await write(path);
      const table = changes.mock.calls[0]?.this as CatalogTable;
      await table.change(abort(group, true), MS);
      await databases.list(MS);
      return index;
    });
  }
  t.mock.method(NodeHost.prototype, 'found', late);
  await assert.rejects(convert({}), { code: 'moved' });
  await execute(databases.main, ['UPDATE t SET x = 1']);
});

test('a minimum chain length above the number of nodes is rejected', async () => {
  const create = (chain: object) => databases.create('few', MS, { protocol: 'chain', chain });
  await assert.rejects(create({ minimum: 4 }), /needs at least 4 members, but .* allow only 3/);
  await create({ minimum: 3 });
  await assert.rejects(databases.configure('few', { chain: { length: 2 } }, MS), /only 2/);
});

test('a conversion fails if a node is down, and the database stays usable', LIMIT, async () => {
  await cluster.stop(2);
  await assert.rejects(convert({ order: ['n1', 'n3'] }), { code: 'unavailable' });
  await execute(databases.main, ['UPDATE t SET x = 1']);
});

test("a node outside the main database's chain starts and becomes ready", LIMIT, async () => {
  await convert({ order: ['n1', 'n2'] });
  const listen = cluster.peerAddress(4);
  await using db = await open({
    directory: cluster.directory(3),
    listen: cluster.peerAddress(3),
    join: [cluster.peerAddress(0)],
    http: { listen },
  });
  await db.execute`UPDATE t SET x = 3`;
  assert.match(await (await fetch(`http://${listen}/readyz?sync`)).text(), /sync ok\s.*db ok/);
});
