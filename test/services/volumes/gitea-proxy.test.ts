// Tier: service

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

import { until } from '../../cluster/nodes.ts';
import { repetitions } from '../../soak.ts';
import { type Check, HttpApi, installed, PORT } from './application.ts';
import { gitea } from './gitea.ts';
import type { VolumeHosts } from './hosts.ts';
import { hostsTest, inspectFiles } from './trial.ts';

/** So many kills, and as many moves. */
const FAILOVERS = repetitions({ usual: 1, soak: 10 });

const WAIT_MS = 300_000;
const PAUSE_MS = 100;

/** An action that was acknowledged, or that failed. */
type Attempt = Check | Error;

const api = new HttpApi();

for (const isGated of [false, true]) {
  const health = `--health=http://127.0.0.1:${PORT}${String(gitea.health)}`;
  const flags = ['--proxy-wait=2m', ...(isGated ? ['--gate', health] : [])];
  const way = isGated ? 'gate' : 'proxy';
  hostsTest(
    { ...gitea, proxy: flags },
    {
      file: import.meta.filename,
      name: `behind the ${way}, Gitea's clients go on through kills and moves`,
      scenario: async (hosts) => {
        const figures = await runFaults(hosts);
        writeFileSync(installed(gitea.name, `${way}.json`), JSON.stringify(figures));
      },
    },
  );
}

async function runFaults(hosts: VolumeHosts): Promise<object> {
  const attempts: Attempt[] = [];
  hosts.startNew();
  await gitea.setUp?.(hosts.url(await hosts.serving()));
  for (let round = 0; round < 2 * FAILOVERS; round++) {
    attempts.push(...(await useDuringFault(hosts, round)));
    await hosts.repair();
    for (const at of hosts.cluster.others()) await hosts.serving(...hosts.cluster.others(at));
  }
  const checks = attempts.filter((one) => typeof one === 'function');
  for (const [at, check] of checks.entries()) await check(hosts.url(at % 3));
  await inspectFiles(gitea, hosts, await activeOf(hosts));
  return { acknowledged: checks.length, failed: attempts.length - checks.length };
}

/** Kills or moves the application right after an answer. All clients go on, and never retry. */
async function useDuringFault(hosts: VolumeHosts, round: number) {
  const active = await activeOf(hosts);
  const isKill = round % 2 === 0;
  const entries = isKill ? hosts.cluster.others(active) : hosts.cluster.others();
  const kinds = Object.keys(gitea.actions);
  const attempts: Attempt[] = [];
  const due = Promise.withResolvers<void>();
  const times = { faultMs: Infinity, goneMs: Infinity };
  const use = async (kind: string, client: number): Promise<void> => {
    for (let count = 0, startedMs = 0; startedMs < times.goneMs; count++) {
      const name = `${kind}-${round}-${count}-end`;
      const url = hosts.url(entries[(client + count) % entries.length]);
      startedMs = performance.now();
      const outcome = await gitea.actions[kind](url, name).catch(
        (error: unknown) => error as Error,
      );
      const wasOpen = performance.now() > times.faultMs && startedMs < times.goneMs;
      if (outcome instanceof Error && !wasOpen) throw outcome;
      attempts.push(outcome);
      if (client === round % kinds.length) due.resolve();
      await delay(PAUSE_MS);
    }
  };
  const fault = async (): Promise<void> => {
    await due.promise;
    times.faultMs = performance.now();
    const isGone = async () => !(await isActive(hosts, active)) || null;
    const gone = isKill ? hosts.cluster.kill(active) : until('the stop', isGone, WAIT_MS);
    const moved = isKill ? null : api.send('POST', `${hosts.cluster.url(active)}/application/move`);
    await Promise.all([gone.then(() => (times.goneMs = performance.now())), moved]);
  };
  try {
    await Promise.all([...kinds.map(use), fault()]);
  } finally {
    times.goneMs = 0;
  }
  assert.notEqual(await activeOf(hosts), active);
  return attempts;
}

function isActive({ cluster }: VolumeHosts, at: number): Promise<boolean> {
  return api.send('GET', `${cluster.url(at)}/active`).then(
    () => true,
    () => false,
  );
}

function activeOf(hosts: VolumeHosts): Promise<number> {
  const find = async (): Promise<number | null> => {
    for (const at of hosts.cluster.others()) if (await isActive(hosts, at)) return at;
    return await delay(PAUSE_MS, null);
  };
  return until('the active node', find, WAIT_MS);
}
