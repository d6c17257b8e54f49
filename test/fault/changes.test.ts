// Tier: long

import assert from 'node:assert/strict';
import { DatabaseSync, type SQLInputValue } from 'node:sqlite';
import { test } from 'node:test';

import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { repetitions } from '../soak.ts';
import { FaultCluster } from './cluster.ts';

/** The number of transactions. A run with `TRANSACTIONS=100000` takes a few minutes. */
const TRANSACTIONS = Number(process.env['TRANSACTIONS'] ?? repetitions({ usual: 480, soak: 2000 }));
const KILLS = TRANSACTIONS >= 100_000 ? 10 : repetitions({ usual: 1, soak: 3 });
const CLIENTS = 16;

type Row = Readonly<Record<string, SQLInputValue>>;

interface Transaction {
  readonly id: string;
  readonly changes: readonly {
    readonly op: string;
    readonly table: string;
    readonly sql?: string;
    readonly before?: Row;
    readonly after?: Row;
  }[];
}

/** A consumer that maintains a copy of the tables using only the change events. */
class Consumer {
  readonly copy = new DatabaseSync(':memory:');
  readonly #urls: readonly string[];
  /** The ids of the events received so far. */
  readonly #seen = new Set<string>();
  repeated = 0;
  connections = 0;
  #lastId = '0';
  #connection = new AbortController();
  #isOver = false;

  constructor(urls: readonly string[]) {
    this.#urls = urls;
  }

  get transactions(): number {
    return this.#seen.size;
  }

  /** Aborts the connection, so that the consumer reconnects to another node. */
  move(): void {
    this.#connection.abort();
  }

  async run(): Promise<void> {
    for (let at = 0; !this.#isOver; at++) {
      this.#connection = new AbortController();
      const url = `${this.#urls[at % this.#urls.length]}/db/changes?since=0`;
      try {
        const { signal } = this.#connection;
        const headers = { 'Last-Event-ID': this.#lastId };
        const { body, status } = await fetch(url, { headers, signal });
        // A restarted node answers 503 until it is ready. Try the next node.
        if (status === 503) continue;
        assert.equal(status, 200);
        this.connections++;
        const decoder = new TextDecoder();
        let rest = '';
        for await (const piece of (body ?? []) as AsyncIterable<Uint8Array>) {
          const events = (rest + decoder.decode(piece, { stream: true })).split('\n\n');
          rest = events.pop() ?? '';
          for (const event of events) this.#take(event);
        }
      } catch (error) {
        // Rethrow only failed assertions. Connection errors are expected, because the test kills
        // nodes and aborts connections.
        if (error instanceof assert.AssertionError) throw error;
      }
    }
  }

  stop(): void {
    this.#isOver = true;
    this.move();
  }

  #take(event: string): void {
    const [, id] = /^id: (.*)$/m.exec(event) ?? [];
    const [, data] = /^data: (.*)$/m.exec(event) ?? [];
    if (id !== undefined) this.#lastId = id;
    if (data === undefined) return;
    const transaction = JSON.parse(data) as Transaction;
    if (this.#seen.has(transaction.id)) {
      this.repeated++;
      return;
    }
    this.#seen.add(transaction.id);
    for (const { op, table, sql = '', before, after } of transaction.changes) {
      if (op === 'schema') this.copy.exec(sql);
      if (before !== undefined) this.#run(`DELETE FROM ${table} WHERE id = ?`, [before['id'] ?? 0]);
      if (after === undefined) continue;
      const values = Object.values(after);
      this.#run(`INSERT INTO ${table} VALUES (${values.map(() => '?').join()})`, values);
    }
  }

  /**
   * Runs `sql` on the copy and asserts that it changes exactly one row. Any other count means that
   * an event was missing or out of order.
   */
  #run(sql: string, values: readonly SQLInputValue[]): void {
    assert.equal(this.copy.prepare(sql).run(...values).changes, 1, sql);
  }
}

test('a consumer gets every change once and in order while leaders are killed', async (t) => {
  await using cluster = await FaultCluster.start();
  await using db = connect({ nodes: cluster.urls, timeoutMs: 60_000 });
  await db.databases.configure('main', { changes: true });
  await db.batch([
    'CREATE TABLE event (id INTEGER PRIMARY KEY, client INT, turn INT)',
    'CREATE TABLE counter (id INTEGER PRIMARY KEY, n INT, text TEXT)',
  ]);
  const consumer = new Consumer(cluster.urls);
  const following = consumer.run();
  let done = 0;
  const write = async (client: number): Promise<void> => {
    await using own = connect({ nodes: cluster.urls, timeoutMs: 60_000 });
    for (let turn = 0; turn < TRANSACTIONS / CLIENTS; turn++) {
      const id = (client * 7 + turn) % 100;
      const change =
        turn % 5 === 4
          ? `DELETE FROM counter WHERE id = ${id}`
          : `INSERT INTO counter VALUES (${id}, 1, 'é') ON CONFLICT DO UPDATE SET n = n + 1`;
      await own.batch([`INSERT INTO event (client, turn) VALUES (${client}, ${turn})`, change]);
      done++;
    }
  };
  const writing = Promise.all(Array.from({ length: CLIENTS }, (_, client) => write(client)));
  for (let kill = 1; kill <= KILLS; kill++) {
    const wanted = (TRANSACTIONS * kill) / (KILLS + 1);
    await until('more transactions', () => (done >= wanted ? true : null), 900_000);
    const { at } = await cluster.leader();
    await cluster.kill(at);
    await cluster.restart(at);
    if (kill <= 3) consumer.move();
  }
  await writing;
  // Add one for the transaction that created the tables.
  const expected = done + 1;
  const isThere = (): true | null => (consumer.transactions >= expected ? true : null);
  await until('the last change', isThere, 60_000);
  consumer.stop();
  await following;
  t.diagnostic(`${consumer.connections} connections, ${consumer.repeated} repeated transactions`);
  assert.equal(consumer.transactions, expected);
  for (const sql of ['SELECT * FROM event ORDER BY id', 'SELECT * FROM counter ORDER BY id']) {
    const rows = await db.query(sql, [], { level: 'linearizable' });
    assert.deepEqual(
      consumer.copy
        .prepare(sql)
        .all()
        .map((row) => ({ ...row })),
      rows,
    );
  }
});
