// Tier: long

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';

import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { repetitions } from '../soak.ts';
import { FaultCluster } from './cluster.ts';
import { NatsServer } from './nats.ts';
import { specsWithRoles } from './roles.ts';

/** The leader is killed after every 150 rows. */
const ROWS = repetitions({ usual: 200, soak: 400 });

interface Transaction {
  readonly id: string;
  readonly changes: readonly { readonly after?: { readonly id: number } }[];
}

/** Collects row ids in order of arrival, ignoring duplicates. */
class Received {
  readonly #ids = new Set<string>();
  readonly rows: number[] = [];
  repeated = 0;

  take({ id, changes }: Transaction): void {
    if (this.#ids.has(id)) {
      this.repeated++;
      return;
    }
    this.#ids.add(id);
    this.rows.push(...changes.flatMap(({ after }) => after?.id ?? []));
  }

  has(count: number): Promise<true> {
    return until(`row ${count}`, () => (this.rows.length >= count ? true : null), 60_000);
  }

  requireAll(): void {
    assert.deepEqual(
      this.rows,
      Array.from({ length: ROWS }, (_, at) => at + 1),
    );
  }
}

test('a sink receives every row in order despite sink and leader failures', async (t) => {
  await using cluster = await FaultCluster.start();
  await using db = connect({ nodes: cluster.urls, timeoutMs: 60_000 });
  const received = new Received();
  let requests = 0;
  const receiver = createServer((request, response) => {
    const answer = (body: string): void => {
      // Reject every fourth request. Also answer 503 to some requests after storing their rows, so
      // that the sink sends duplicates.
      const isTaken = ++requests % 4 > 0;
      if (isTaken) for (const one of JSON.parse(body) as Transaction[]) received.take(one);
      response.statusCode = isTaken && requests % 3 > 0 ? 202 : 503;
      response.end('no');
    };
    // The request is aborted if the leader is killed while sending it.
    void text(request).then(answer, () => response.destroy());
  }).listen(0, '127.0.0.1');
  t.after(() => receiver.close());
  await once(receiver, 'listening');
  const { port } = receiver.address() as AddressInfo;
  const file = { url: 'file:rows.jsonl', tables: ['row'] };
  const http = { url: `http://127.0.0.1:${port}/`, tables: ['ROW'], retryMs: 10, retryMaxMs: 20 };
  // An unreachable sink, which must not block writes.
  const dead = { url: 'http://127.0.0.1:1/' };
  await db.databases.configure('main', { sinks: { file, http, dead } });
  await db.batch(['CREATE TABLE row (id INTEGER PRIMARY KEY)', 'CREATE TABLE other (a)']);
  for (let row = 1; row <= ROWS; row++) {
    await db.batch(['INSERT INTO row DEFAULT VALUES', 'INSERT INTO other VALUES (1)']);
    if (row % 150 !== 0) continue;
    const { at } = await cluster.leader();
    await cluster.kill(at);
    await cluster.restart(at);
  }
  await received.has(ROWS);
  received.requireAll();
  assert.ok(received.repeated > 0);
  const status = await poll('the leader to report the unreachable sink', async () => {
    const { at } = await cluster.leader();
    const answer = await fetch(`${cluster.url(at)}/status?key=sinks`);
    const sinks = (await answer.json()) as Record<string, Record<string, unknown>>;
    return Number(sinks['main.dead']?.['failures']) > 0 ? sinks : null;
  });
  assert.match(String(status['main.dead']?.['error']), /ECONNREFUSED/);
  await poll('the sink files to have all rows', () => countRowsInFiles(cluster) === ROWS || null);
});

/** Counts the distinct rows that the file sink has written, across all nodes. */
function countRowsInFiles(cluster: FaultCluster): number {
  const inFiles = new Received();
  for (const { spec } of cluster.nodes) {
    const path = join(cluster.directory, spec.id, 'sinks', 'rows.jsonl');
    try {
      const lines = readFileSync(path, 'utf8').trim().split('\n');
      for (const line of lines) inFiles.take(JSON.parse(line) as Transaction);
    } catch {
      // A node that was never the leader has no sink file.
    }
  }
  return new Set(inFiles.rows).size;
}

test('NATS JetStream receives every row once, even across an outage', async () => {
  await using nats = await NatsServer.start();
  await using cluster = await FaultCluster.start(specsWithRoles(['voter']));
  await using db = connect({ nodes: cluster.urls, timeoutMs: 60_000 });
  const sinks = { nats: { url: `${nats.url}/shop`, retryMs: 50, retryMaxMs: 100 } };
  await db.databases.configure('main', { sinks });
  await db.execute('CREATE TABLE row (id INTEGER PRIMARY KEY)');
  for (let row = 1; row <= ROWS; row++) {
    await db.execute('INSERT INTO row DEFAULT VALUES');
    if (row === ROWS / 2) await nats.restart();
  }
  const received = new Received();
  for await (const message of nats.messages<Transaction>('shop')) {
    assert.equal(message.subject, 'shop.main');
    received.take(message.json());
    if (received.rows.length >= ROWS) break;
  }
  received.requireAll();
  assert.equal(received.repeated, 0);
});
