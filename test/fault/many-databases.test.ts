// Tier: long

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';

import { readCpuMicroseconds } from '../../bench/cpu.ts';
import { poll } from '../cluster/poll.ts';
import { FaultCluster, loopbackSpecs, STABLE_LEADER } from './cluster.ts';

/** Run with `DATABASES=1000` to reproduce the figures in the README. */
const COUNT = Number(process.env['DATABASES'] ?? 60);
/** Whether this run is a benchmark. If so, it uses the default Raft timeouts and idles longer. */
const IS_MEASURING = 'DATABASES' in process.env;

/** The number of concurrent clients. */
const CLIENTS = 32;

const IDLE_MS = IS_MEASURING ? 10_000 : 100;
const MEBIBYTE = 1024 * 1024;

async function write(url: string, name: string, sql: string): Promise<number> {
  const before = performance.now();
  const response = await fetch(`${url}/db/execute?db=${name}&timeout=60s`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify([sql]),
  });
  const text = await response.text();
  assert(response.ok && !text.includes('error'), `${name}: ${text}`);
  return performance.now() - before;
}

/** Calls `each` for every database, with up to `CLIENTS` calls at a time. */
async function forAll<T>(each: (name: string, at: number) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  let next = 0;
  const client = async (): Promise<void> => {
    for (let at = next++; at < COUNT; at = next++) results[at] = await each(`d${at}`, at);
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
  return results;
}

async function awake(url: string): Promise<number> {
  const response = await fetch(`${url}/status`);
  const { quorlite } = (await response.json()) as { quorlite: { databases_awake: number } };
  return quorlite.databases_awake;
}

function residentBytes(pid: number | null): number {
  const [, kilobytes = '0'] =
    /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return Number(kilobytes) * 1024;
}

function percentile(values: readonly number[], share: number): number {
  const sorted = values.toSorted((a, b) => a - b);
  return Math.round(sorted[Math.floor(share * (sorted.length - 1))] ?? 0);
}

test(`${COUNT} databases use few resources when idle, and survive a node failure`, async (t) => {
  await using cluster = await FaultCluster.start((at) =>
    loopbackSpecs(at, IS_MEASURING ? [] : STABLE_LEADER),
  );
  const pids = cluster.nodes.map(({ pid }) => pid);
  const allAsleep = (): Promise<true> =>
    poll(
      'all databases to be unloaded',
      async () => {
        for (const url of cluster.urls) if ((await awake(url)) !== 1) return null;
        return true;
      },
      120_000,
    );
  const memoryBefore = pids.map(residentBytes);
  const madeAt = performance.now();
  await forAll(async (name, at) => {
    const url = cluster.url(at % 3);
    const made = await fetch(`${url}/databases/${name}`, { method: 'PUT' });
    assert.equal(made.status, 200, await made.text());
    await write(url, name, 'CREATE TABLE t(x)');
  });
  t.diagnostic(`databases created in ${Math.round(performance.now() - madeAt)} ms`);
  await allAsleep();
  t.diagnostic(`databases unloaded after ${Math.round(performance.now() - madeAt)} ms`);
  const memory = pids.map((pid, at) => residentBytes(pid) - (memoryBefore[at] ?? 0));
  t.diagnostic(
    `MiB per database: ${memory.map((bytes) => (bytes / COUNT / MEBIBYTE).toFixed(3)).join(' ')}`,
  );
  const cpu = (): number =>
    pids.reduce<number>((sum, pid) => sum + (readCpuMicroseconds(pid ?? 0) ?? 0), 0);
  const cpuBefore = cpu();
  await pause(IDLE_MS);
  t.diagnostic(`idle: ${((cpu() - cpuBefore) / IDLE_MS / 10).toFixed(1)} % of a core`);
  const first: number[] = [];
  for (let at = 0; at < Math.min(COUNT, 50); at++) {
    first.push(await write(cluster.url(at % 3), `d${at}`, 'INSERT INTO t VALUES(1)'));
  }
  t.diagnostic(`first write: median ${percentile(first, 0.5)}, longest ${percentile(first, 1)} ms`);
  await allAsleep();
  const killedAt = performance.now();
  await cluster.kill(0);
  const after = await forAll((name, at) =>
    write(cluster.url(1 + (at % 2)), name, 'INSERT INTO t VALUES(2)'),
  );
  const [median, longest] = [percentile(after, 0.5), percentile(after, 1)];
  t.diagnostic(`after kill -9, ${CLIENTS} at a time: median ${median}, longest ${longest} ms`);
  t.diagnostic(
    `all databases accepted a write within ${Math.round(performance.now() - killedAt)} ms`,
  );
});
