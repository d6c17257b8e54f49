// Tier: service

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { FaultCluster } from '../fault/cluster.ts';
import { NatsServer } from '../fault/nats.ts';
import { needProgram } from './programs.ts';

needProgram('nats-server', 'apt-get install nats-server');

interface Sent {
  readonly service: string;
  readonly changes: readonly {
    readonly after?: { readonly id: number; readonly v: string };
    readonly key?: { readonly id: number };
    readonly error?: string;
  }[];
}

/** Rows of 1,000 bytes in one transaction. One row of 2 MB and some small ones follow them. */
const BULK = 50_000;
const ROWS = BULK + 21;

test('two clusters send every row to one stream, while NATS and a leader are killed', async (t) => {
  await using nats = await NatsServer.start();
  await using first = await FaultCluster.start();
  await using second = await FaultCluster.start();
  const clusters = { first, second };
  for (const [service, cluster] of Object.entries(clusters)) {
    await using db = connect({ nodes: cluster.urls, timeoutMs: 120_000 });
    await db.databases.configure('main', { changes: true });
    await db.execute('CREATE TABLE t (id INTEGER PRIMARY KEY, v)');
    await db.execute(`WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${BULK})
      INSERT INTO t SELECT i, hex(randomblob(500)) FROM n`);
    await db.execute('INSERT INTO t (v) VALUES (hex(randomblob(1000000)))');
    for (let row = BULK + 2; row <= ROWS; row++) await db.execute("INSERT INTO t (v) VALUES ('')");
    t.diagnostic(`${service} has its rows`);
  }
  for (const [service, { urls }] of Object.entries(clusters)) {
    await using db = connect({ nodes: urls, timeoutMs: 120_000 });
    const out = { url: `${nats.url}/shop`, service, retryMaxMs: 500 };
    await db.databases.configure('main', { sinks: { out } });
  }
  const next: Record<string, number> = { first: 1, second: 1 };
  const lost: string[] = [];
  let count = 0;
  for await (const message of nats.messages<Sent>('shop')) {
    const { service, changes } = message.json();
    for (const { after, key, error } of changes) {
      if (after === undefined && error === undefined) continue;
      assert.equal((after ?? key)?.id, next[service]++, service);
      if (error !== undefined) lost.push(`${service} ${key?.id} ${error.replaceAll(/\d+/g, 'N')}`);
    }
    if (++count === 3) {
      const { at } = await first.leader();
      await nats.restart();
      await first.kill(at);
      t.diagnostic(`the stream had ${await nats.count('shop')} messages after the kills`);
    }
    if (Object.values(next).every((row) => row > ROWS)) break;
  }
  t.diagnostic(`the stream has ${count} messages`);
  const report = `${BULK + 1} the change has N bytes, and the receiver takes N`;
  assert.deepEqual(lost.toSorted(), [`first ${report}`, `second ${report}`]);
  for (const cluster of [first, second])
    await until('the loss in the log', () => {
      const output = cluster.nodes.map((_, at) => cluster.output(at)).join();
      return (
        /a change to t in transaction \d+ without its values.*A sink has lost changes/.test(
          output,
        ) || null
      );
    });
});
