/** Measures many sleeping databases that each get a read now and then, and so stay awake. */

import { get } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';

import { secondsSince, type TenantCluster } from './tenant-cluster.ts';

/** Each database is read once in this time, which is just too often for it to sleep. */
const ROUND_MS = 8000;
const WARM_UP_MS = 2 * ROUND_MS;
const MEASURE_MS = 3 * ROUND_MS;
/** Without requests, all databases stay awake for this long. */
const IDLE_MS = 2000;
const PROBE_MS = 500;

/** Reads on a fixed schedule, through each node in turn, and without retries. */
export async function readLightly(cluster: TenantCluster, names: readonly string[]): Promise<void> {
  await cluster.asleep();
  const load = { isOn: true, sent: 0, slowestMs: 0 };
  const failures: string[] = [];
  const unanswered = new Set(names);
  const read = async (turn: number): Promise<void> => {
    const name = String(names[turn % names.length]);
    const sentMs = performance.now();
    const body = await ask(`${cluster.urls[turn % 3]}/db/query?db=${name}&q=SELECT+*+FROM+note`);
    if (!body.includes('"columns"')) failures.push(body);
    load.slowestMs = Math.max(load.slowestMs, performance.now() - sentMs);
    unanswered.delete(name);
  };
  const startedMs = performance.now();
  const send = async (): Promise<void> => {
    const reads: Promise<void>[] = [];
    for (; load.isOn; await delay(ROUND_MS / names.length)) {
      const due = ((performance.now() - startedMs) * names.length) / ROUND_MS;
      while (load.sent < due) reads.push(read(load.sent++));
    }
    await Promise.all(reads);
  };
  const sending = send();
  let probeMs = 0;
  for (; unanswered.size > 0; await delay(PROBE_MS)) {
    const sentMs = performance.now();
    await ask(`${cluster.urls[0]}/metrics`);
    probeMs = Math.max(probeMs, performance.now() - sentMs);
  }
  const slowest = `read ${load.slowestMs.toFixed(0)} ms, /metrics ${probeMs.toFixed(0)} ms`;
  console.log(`${names.length} tenants woke in ${secondsSince(startedMs)}; slowest ${slowest}`);
  await delay(WARM_UP_MS);
  console.log(`each read once in 8 s: ${await sharesOf(cluster, MEASURE_MS)} % of a core`);
  load.isOn = false;
  await sending;
  console.log(`awake, without reads: ${await sharesOf(cluster, IDLE_MS)} % of a core`);
  console.log(
    `${failures.length} of ${load.sent} reads failed; ${cluster.memory().join(', ')} MiB`,
  );
  for (const reason of new Set(failures)) console.log(`  ${reason}`);
}

/** Measures the CPU time of each node for a while, and formats it as percentages of a core. */
export async function sharesOf(cluster: TenantCluster, forMs: number): Promise<string> {
  const before = cluster.nodes.map((at) => cluster.cpuMs([at]));
  await delay(forMs);
  const shares = before.map((used, at) => (100 * (cluster.cpuMs([at]) - used)) / forMs);
  return shares.map((share) => share.toFixed(1)).join(', ');
}

/** Returns the body of the response, or the reason why there is none. */
function ask(url: string): Promise<string> {
  return new Promise((resolve) => {
    get(url, (response) => {
      let body = '';
      response.on('data', (chunk) => (body += String(chunk)));
      response.on('close', () => resolve(body));
    }).on('error', ({ message }) => resolve(message));
  });
}
