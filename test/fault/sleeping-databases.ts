/** The steps that the tests of sleeping databases share. */

import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';

import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import type { FaultCluster } from './cluster.ts';
import { ask, send } from './sql.ts';

const HEAL_MS = 30_000;
/** A node needs more than 10 ms for `/metrics`. */
export const METRICS_PAUSE_MS = 1000;
/** Counts the rows of `t`. */
export const COUNT = 'SELECT count(*) FROM t';

/** Sends a POST that must succeed. */
export async function call(url: string, path: string): Promise<void> {
  const { status, text } = await send(`${url}${path}`, '{}', 60_000);
  assert(status < 300, `${path}: ${status} ${text}`);
}

/** Creates a database whose table `t` has one row. */
export async function createWithRow(url: string, name: string): Promise<void> {
  assert((await fetch(`${url}/databases/${name}`, { method: 'PUT' })).ok);
  await ask(url, `execute?db=${name}`, 'CREATE TABLE t AS SELECT 1 AS a');
}

/** Returns the value of a series, or 0 if the node lacks it. */
export async function metric(url: string, series: string): Promise<number> {
  const { text } = await send(`${url}/metrics`, null, 10_000);
  const line = text.split('\n').find((one) => one.startsWith(series));
  return Number(line?.split(' ').at(-1) ?? 0);
}

/** Waits until only `main` is awake on each node. */
export function untilAsleep({ urls }: FaultCluster): Promise<true> {
  return until('all databases but main to sleep', async () => {
    await pause(METRICS_PAUSE_MS);
    const awake = await Promise.all(
      urls.map((url) => metric(url, 'quorlite_databases{state="awake"}')),
    );
    return awake.every((count) => count === 1) || null;
  });
}

/** Waits until a read succeeds, and returns the number of rows in `t`. */
export function untilReadable(url: string, name: string): Promise<unknown> {
  const read = () => ask(url, `query?db=${name}`, COUNT).catch(() => null);
  return poll(`${name} to be readable`, read, HEAL_MS);
}
