// Tier: long

import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { FaultCluster } from './cluster.ts';
import { numberIn, read } from './sql.ts';

const COUNT = 'SELECT count(*) FROM t';

test('a chain of real processes', async (t) => {
  await using cluster = await FaultCluster.start();
  await using db = connect({ nodes: [cluster.url(1)], discover: false });
  const order = cluster.nodes.map(({ spec }) => spec.id);
  const whole = (): Promise<true> =>
    poll('all nodes to be members', async () => {
      const all = await db.databases.list();
      return all.every(({ chain }) => chain?.order.join() === order.join()) || null;
    });
  // The tail refuses reads until it learns that it is a member again.
  const countOnTail = (): Promise<number> =>
    poll('the tail to answer', async () => numberIn(await read(cluster.url(2), 'weak', COUNT)));
  await db.execute`CREATE TABLE t(x)`;
  await db.databases.configure('main', { protocol: 'chain', chain: { order } });
  await db.databases.create('other', { protocol: 'chain', chain: { order } });
  await whole();
  await db.execute`INSERT INTO t VALUES(1)`;

  await t.test('with acknowledge: head, a write succeeds before the tail has seen it', async () => {
    cluster.signal(2, 'SIGSTOP');
    await db.execute('INSERT INTO t VALUES(2)', [], { acknowledge: 'head' });
    assert.equal(numberIn(await read(cluster.url(0), 'none', COUNT)), 1);
    await db.execute`INSERT INTO t VALUES(3)`;
    assert.equal(numberIn(await read(cluster.url(0), 'none', COUNT)), 3);
  });

  await t.test('C1: a removed, isolated node serves no strong or bounded read', async () => {
    for (const at of [0, 1]) cluster.signal(at, 'SIGSTOP');
    cluster.signal(2, 'SIGCONT');
    const levels = ['weak', 'linearizable', 'none&max_lag=100', 'none&freshness=100ms'];
    const answers = await Promise.all(
      levels.map(async (level) => {
        const query = `level=${level}&timeout=300ms&q=${encodeURIComponent(COUNT)}`;
        return (await fetch(`${cluster.url(2)}/db/query?${query}`)).text();
      }),
    );
    for (const at of [0, 1]) cluster.signal(at, 'SIGCONT');
    for (const text of answers)
      assert.match(text, /may have been removed|not in the replication chain|stale read/);
    await whole();
    assert.equal(await countOnTail(), 3);
  });

  await t.test("a node with another chain's data stops, and says what to do", async () => {
    const { directory } = cluster.node(2).spec;
    const ids = (await db.databases.list()).map(({ id }) => String(id));
    const [main = '', other = ''] = ids.map((id) => join(directory, 'databases', id));
    await cluster.kill(2);
    rmSync(main, { recursive: true });
    cpSync(other, main, { recursive: true });
    const exits = cluster.exits.length;
    cluster.node(2).start();
    await until('the node to stop', () => cluster.exits.length > exits || null);
    assert.match(cluster.output(2), /belongs to another database or node/);
    rmSync(main, { recursive: true });
    await cluster.restart(2);
    await whole();
    assert.equal(await countOnTail(), 3);
  });
});
