// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { connect, type Quorlite } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { repetitions } from '../soak.ts';
import { FaultCluster } from './cluster.ts';

/** The total number of increments. A run with `INCREMENTS=20000` takes a few minutes. */
const INCREMENTS = Number(process.env['INCREMENTS'] ?? repetitions({ usual: 320, soak: 800 }));
const CLIENTS = 16;
const KILLS = Math.max(repetitions({ usual: 1, soak: 3 }), Math.floor(INCREMENTS / 2000));

const INCREASE = 'UPDATE counter SET n = n + 1';

/** Increments the counter. Every tenth call uses an interactive transaction. */
async function increase(db: Quorlite, turn: number): Promise<void> {
  if (turn % 10 > 0) {
    await db.execute(INCREASE);
    return;
  }
  await db.transaction(async (tx) => {
    const { n } = (await tx.get<{ n: number }>`SELECT n FROM counter`) ?? { n: NaN };
    await tx.execute`UPDATE counter SET n = ${n + 1}`;
  });
}

test('each increment is applied once when leaders are killed and clients retry', async (t) => {
  await using cluster = await FaultCluster.start();
  await using db = connect({ nodes: cluster.urls });
  await db.batch(['CREATE TABLE counter (n INTEGER)', 'INSERT INTO counter VALUES (0)']);
  let done = 0;
  const errors = new Map<string, number>();
  const run = async (): Promise<void> => {
    await using client = connect({ nodes: cluster.urls, timeoutMs: 60_000 });
    for (let turn = 0; turn < INCREMENTS / CLIENTS;) {
      try {
        await increase(client, turn);
        turn++;
        done++;
      } catch (error) {
        const { code } = error as { readonly code: string };
        errors.set(code, (errors.get(code) ?? 0) + 1);
      }
    }
  };
  const running = Promise.all(Array.from({ length: CLIENTS }, run));
  for (let kill = 1; kill <= KILLS; kill++) {
    const wanted = (INCREMENTS * kill) / (KILLS + 1);
    await until('more increments', () => (done >= wanted ? true : null), 600_000);
    const { at } = await cluster.leader();
    await cluster.kill(at);
    await cluster.restart(at);
  }
  await running;
  t.diagnostic(`errors: ${JSON.stringify(Object.fromEntries(errors))}`);
  const row = await db.get('SELECT n FROM counter', [], { level: 'linearizable' });
  assert.deepEqual(row, { n: INCREMENTS });
});
