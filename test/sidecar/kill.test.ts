// Tier: long
// Guards data: sidecars and their nodes are killed.

// Set WRITE_SECONDS=60 to make the applications write for a minute instead of 3 seconds.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { json } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';

import { STABLE_LEADER } from '../fault/cluster.ts';
import { NatsServer } from '../fault/nats.ts';
import { repetitions } from '../soak.ts';
import { contentOf, rowsOf } from './content.ts';
import { fileOf, Machines, statusWhen } from './machines.ts';
import { PYTHON_APPLICATION, PYTHON_TABLES } from './python.ts';

const WRITE_MS = 1000 * Number(process.env['WRITE_SECONDS'] ?? 3);

/**
 * The most transactions that a program writes in one outage. They arrive as one, so a long outage
 * on a slow machine would reach the limit that busy-timeout.test.ts has as an expected failure.
 */
const OUTAGE_TRANSACTIONS = repetitions({ usual: 200, soak: 500 });

/**
 * A transaction committed by application.py. `start` and `end` are wall-clock times in ms. SQLite
 * truncates its own timestamps to whole milliseconds, so comparisons must allow 1 ms of error.
 */
interface Committed {
  readonly id: string;
  readonly key: number;
  readonly start: number;
  readonly end: number;
  readonly balance: number;
}

interface Transaction {
  readonly id?: string;
  readonly changes: readonly { op: string; table?: string; after?: { id: string; key: number } }[];
}

for (const shards of [1, 3]) {
  test(`no application write is lost when sidecars are killed (${shards} shards)`, async (t) => {
    await using nats = await NatsServer.start();
    const args = [...STABLE_LEADER, '--shards', String(shards), '--sink', `${nats.url}/app`];
    await using machines = await Machines.start(PYTHON_TABLES, args);
    const committed = await writeAndKill(t, machines);
    await machines.converged();
    const hashes = machines.apps.map((app) =>
      hash('sha256', JSON.stringify(contentOf(app))).slice(0, 12),
    );
    const slowest = committed.reduce((most, { start, end }) => Math.max(most, end - start), 0);
    t.diagnostic(
      `${committed.length} transactions, slowest ${slowest.toFixed(0)} ms; ${hashes.join(' ')}`,
    );
    const [app] = machines.apps;
    const entries = committed.flatMap(({ id }) => [`${id}+`, `${id}-`]).sort();
    assert.deepEqual(rowsOf(app, 'SELECT id FROM entry ORDER BY id').flat(), entries);
    const winners = new Map(rowsOf(app, 'SELECT key, id FROM shared') as [number, string][]);
    const ends = new Map(committed.map(({ id, end }) => [id, end]));
    for (const { id, key, start, balance } of committed) {
      assert.ok(
        (ends.get(winners.get(key) ?? '') ?? 0) >= start - 1,
        `row ${id} was overwritten by an earlier write`,
      );
      if (shards === 1) assert.equal(balance, 0, 'A reader saw a partly applied transaction');
    }
    const streamed: string[] = [];
    const shared = new Map<number, string>();
    // No duplicates are expected, because JetStream discards messages whose id it has already seen.
    for await (const message of nats.messages<Transaction>('app')) {
      for (const { op, table, after } of message.json().changes) {
        if (table === 'entry') streamed.push(op === 'insert' ? String(after?.id) : op);
        else if (after !== undefined) shared.set(after.key, after.id);
      }
      if (
        streamed.length >= entries.length &&
        [...winners].every(([key, id]) => shared.get(key) === id)
      )
        break;
    }
    assert.deepEqual(streamed.sort(), entries);
  });
}

async function writeAndKill(t: TestContext, { cluster }: Machines): Promise<readonly Committed[]> {
  const programs = cluster.nodes.map(({ spec }) =>
    spawn('python3', [PYTHON_APPLICATION, fileOf(spec), spec.id, String(OUTAGE_TRANSACTIONS)], {
      stdio: ['pipe', 'pipe', 'inherit'],
    }),
  );
  const outputs = Promise.all(programs.map(({ stdout }) => json(stdout) as Promise<Committed[]>));
  const renewQuotas = (): void => {
    for (const { stdin } of programs) stdin.write('\n');
  };
  try {
    let kills = 0;
    for (const end = performance.now() + WRITE_MS; kills < 2 || performance.now() < end; kills++) {
      for (const url of cluster.urls)
        await statusWhen(url, (now) => now.sent_rows > 0 && now.received_rows > 0);
      const { at } = await cluster.leader();
      const victims = [[at], [at, (at + 1) % 3], [(at + 2) % 3], [at], [0, 1, 2]][kills % 5] ?? [];
      renewQuotas();
      await cluster.kill(...victims);
      await cluster.restart(...victims);
      renewQuotas();
    }
    t.diagnostic(`${kills} rounds of kill -9`);
  } finally {
    for (const { stdin } of programs) stdin.end();
  }
  return (await outputs).flat();
}
