/** One round of one system: a new cluster gets the shop, and runs the chosen rows. */
import assert from 'node:assert/strict';
import { createReadStream, mkdtempDisposableSync, statSync } from 'node:fs';
import path from 'node:path';
import { text } from 'node:stream/consumers';

import { GrowingCluster, type ServerKind } from './growing-cluster.ts';
import { seeded, type Shop } from './shop.ts';
import { diskBytesOf, untilAtRest, type Usage, usageOf } from './usage.ts';
import { SHOP_WORKLOADS, type ShopWorkload, TOTALS } from './workloads.ts';

/** The names of all rows. The load always runs. */
export const SHOP_ROWS: readonly string[] = [
  'load',
  'add-node',
  'backup',
  ...SHOP_WORKLOADS.map(({ name }) => name),
];

/** One row's measurement, with the disk space of each node afterwards. */
export interface ShopSample extends Usage {
  readonly diskBytes: number;
}

/** The samples by the name of their row, and the values that all systems must agree on. */
export interface ShopRound {
  readonly samples: ReadonlyMap<string, ShopSample>;
  readonly totals: unknown;
}

const CLIENTS = 8;

/** Runs a round, in a directory beside the shop's file. */
export async function runRound(
  kind: ServerKind,
  shop: Shop,
  rows: readonly string[],
): Promise<ShopRound> {
  using directory = mkdtempDisposableSync(path.join(path.dirname(shop.file), 'nodes-'));
  await using cluster = new GrowingCluster(kind, directory.path);
  const samples = new Map<string, ShopSample>();
  const measure = async (row: string, work: () => Promise<unknown>): Promise<void> => {
    await untilAtRest(cluster.pids);
    const usage = await usageOf(() => cluster.pids, work);
    samples.set(row, { ...usage, diskBytes: diskBytesOf(directory.path) / cluster.pids.length });
    const mebibytes = Math.round(usage.memoryBytes / 2 ** 20);
    console.error(`${kind.name}, ${row}: ${usage.cpuSeconds.toFixed(2)} CPU s, ${mebibytes} MiB`);
  };
  await cluster.add('SELECT 1');
  await measure('load', async () => load(cluster, shop));
  if (rows.includes('add-node'))
    await measure('add-node', async () => cluster.add('SELECT max(id) FROM sales'));
  if (rows.includes('backup')) await measure('backup', async () => backUp(cluster, shop));
  for (const [at, workload] of SHOP_WORKLOADS.entries()) {
    if (!rows.includes(workload.name)) continue;
    const draw = seeded(100 + at);
    const send = async (): Promise<string> => cluster.run(workload.next(shop, draw));
    if (workload.requests > 1) await repeat(workload, send);
    await measure(workload.name, async () => repeat(workload, send));
  }
  const answer = JSON.parse(await cluster.run(TOTALS)) as { results: [{ values: unknown }] };
  return { samples, totals: answer.results[0].values };
}

async function load(cluster: GrowingCluster, { file }: Shop): Promise<void> {
  await text(await cluster.send('/boot', createReadStream(file, { highWaterMark: 1 << 20 })));
}

async function backUp(cluster: GrowingCluster, { file }: Shop): Promise<void> {
  let bytes = 0;
  for await (const chunk of await cluster.send('/db/backup', null))
    bytes += (chunk as Buffer).length;
  assert(bytes > 0.9 * statSync(file).size, `The backup has only ${bytes} bytes`);
}

async function repeat({ requests }: ShopWorkload, send: () => Promise<unknown>): Promise<void> {
  let left = requests;
  const client = async (): Promise<void> => {
    while (left-- > 0) await send();
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
}
