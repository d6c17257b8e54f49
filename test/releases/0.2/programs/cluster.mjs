// quorlite/client and quorlite/transport: two nodes with a transport of their own, and a client.

import assert from 'node:assert/strict';

import { open } from 'quorlite';
import { connect, sql } from 'quorlite/client';
import { channelOf, loadTransport } from 'quorlite/transport';

import { address, eventually } from './lib/common.mjs';

const makeWebSocket = await loadTransport('websocket');
const channels = new Set();
function transport(options) {
  const made = makeWebSocket(options);
  const send = made.send.bind(made);
  made.send = (to, packet) => {
    channels.add(channelOf(packet));
    return send(to, packet);
  };
  return made;
}

const peers = [address(0), address(1)];
const common = { peers, transport, secret: 's'.repeat(32), electionTimeoutMs: 3000 };
const nodes = await Promise.all(
  ['a', 'b'].map((id, i) =>
    open({ ...common, id, directory: id, listen: peers[i], http: { listen: address(2 + i) } }),
  ),
);
const urls = [`http://${address(2)}`, `http://${address(3)}`];
await nodes[0].users.add('root', { password: 'correct-horse', perms: ['all'] });
const db = connect({ nodes: urls, user: 'root', password: 'correct-horse', timeoutMs: 60_000 });
await eventually(() => db.databases.list());
await db.databases.create('shop', { maxBytes: 1_000_000 });
const shop = db.database('shop');
await shop.batch(['CREATE TABLE article (name TEXT)', sql`INSERT INTO article VALUES (${'tea'})`]);
await shop.transaction((tx) => tx.execute`UPDATE article SET name = upper(name)`);
const strong = ['SELECT name FROM article', [], { level: 'linearizable' }];
assert.deepEqual(await nodes[1].database('shop').query(...strong), [{ name: 'TEA' }]);

await db.users.add('report', { databases: { shop: { tables: { article: ['query'] } } } });
const token = await db.users.addToken('report', 'laptop');
const report = connect({ nodes: urls, token, database: 'shop', discover: false });
assert.deepEqual(await eventually(() => report.query(...strong)), [{ name: 'TEA' }]);
await assert.rejects(report.execute`DELETE FROM article`, { sqliteCode: 'SQLITE_AUTH' });

assert.deepEqual((await db.cluster.members()).map(({ id }) => id).sort(), ['a', 'b']);
await eventually(async () => {
  if ((await db.cluster.leader()).id !== 'b') await db.cluster.transferLeadership('b');
  assert.equal((await db.cluster.leader()).id, 'b');
});
assert.ok(channels.has('control'));
for (const opened of [report, db, ...nodes]) await opened.close();
