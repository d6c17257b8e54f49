// node bench/driver-reads.ts [MEGABYTES]: reads a database of ordinary size through the driver for
// node:sqlite, and a copy of it through Node's own module. CPU times include the node. Linux only.

import assert from 'node:assert/strict';
import { copyFileSync } from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';

import { Machines } from '../test/cluster/run/machines.ts';
import { createShop } from './real-data/shop.ts';
import { type Usage, usageOf } from './real-data/usage.ts';
import { median, RATIO_ROUNDS, ratioText } from './statistics.ts';

/** A statement that runs `count` times, with random parameters from 1 to `max`. */
interface Reads {
  readonly sql: string;
  readonly count: number;
  readonly max: number;
}

/** What the application gives a function that it runs. */
interface Scope {
  readonly require: (name: string) => { readonly DatabaseSync: typeof DatabaseSync };
  readonly state: Record<string, DatabaseSync | undefined>;
}

await using machines = await Machines.make(1);
const shop = createShop(machines.path(0, 'app.db'), Number(process.argv[2] ?? 300));
copyFileSync(shop.file, machines.path(0, 'native.db'));
machines.start(0, ['--exclude', 'native.db']);
await machines.active();
const pids = await machines.call(0, () => [process.pid, process.ppid]);
const rows: Readonly<Record<string, Reads>> = {
  'read-key': { sql: 'SELECT * FROM sales WHERE id = ?', count: 50_000, max: shop.sales },
  'read-30': { sql: 'SELECT * FROM sales WHERE customer = ?', count: 4000, max: shop.customers },
  scan: { sql: "SELECT count(*), ? FROM sales WHERE note LIKE '%abc%'", count: 1, max: 1 },
  sum: { sql: 'SELECT sum(amount), ? FROM sales', count: 1, max: 1 },
};
for (const [name, reads] of Object.entries(rows)) {
  const rounds = [];
  // Round 0 is the warm-up.
  for (let round = 0; round <= RATIO_ROUNDS; round++) {
    const own = await measure({ ...reads, file: 'app.db', round });
    const native = await measure({ ...reads, file: 'native.db', round });
    assert.deepEqual(own.last, native.last, 'WRONG rows');
    if (round > 0) rounds.push({ own, native });
  }
  const us = median(rounds.map(({ own }) => (1e6 * own.seconds) / reads.count))?.toFixed(1);
  const speed = ratioText(rounds.map(({ own, native }) => native.seconds / own.seconds));
  const cpu = ratioText(rounds.map(({ own, native }) => native.cpuSeconds / own.cpuSeconds));
  console.log(`${name}: ${us} us, ${speed} times the native speed, ${cpu} by CPU time`);
}

async function measure(job: Parameters<typeof read>[1]): Promise<Usage & { last: unknown }> {
  let last: unknown;
  const usage = await usageOf(
    () => pids,
    async () => (last = await machines.call(0, read, job)),
  );
  return { ...usage, last };
}

/** Runs inside the application, so it can use nothing else of this file. Returns the last rows. */
function read({ require, state }: Scope, job: Reads & { file: string; round: number }): unknown {
  const db = state[job.file] ?? new (require('node:sqlite').DatabaseSync)(job.file);
  state[job.file] = db;
  const statement = db.prepare(job.sql);
  let seed = job.round + 1;
  let last;
  for (let left = job.count; left > 0; left--) {
    seed = (seed * 48_271) % 2_147_483_647;
    last = statement.all(1 + (seed % job.max));
  }
  return last;
}
