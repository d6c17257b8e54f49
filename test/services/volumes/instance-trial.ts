/**
 * Takes an application behind the proxy through faults, and watches its processes and bystanders.
 */

import assert from 'node:assert/strict';
import { readlinkSync, writeFileSync } from 'node:fs';

import { allProcesses } from '../../../src/process/processes.ts';
import { until } from '../../cluster/nodes.ts';
import { run } from '../../fault/isolated.ts';
import { faultsToRun } from '../faults.ts';
import { type Application, installed, WORK } from './application.ts';
import { ApplicationClients, concurrent } from './clients.ts';
import { IMAGE, podmanIn } from './containers.ts';
import type { VolumeHosts } from './hosts.ts';
import { hostsTest } from './trial.ts';

const FAULTS = faultsToRun(['kill', 'kill', 'cut', 'kill', 'outage', 'kill', 'cut', 'kill']);

const BYSTANDER = 'sleep 86399';

const WAIT_MS = 120_000;

/** Declares the test. A run leaves its figures beside the application. */
export function instanceTest(file: string, application: Application): void {
  const { name } = application;
  hostsTest(
    { ...application, proxy: [] },
    {
      file,
      name: `${name} behind the proxy loses no action, and leaves no process`,
      scenario: async (hosts) => {
        try {
          const acknowledged = await runFaults(application, hosts);
          writeFileSync(installed(name, 'instances.json'), JSON.stringify({ acknowledged }));
        } finally {
          for (const pid of bystanders()) process.kill(pid, 'SIGKILL');
        }
      },
    },
  );
}

/** Returns the number of acknowledged actions. */
async function runFaults(application: Application, hosts: VolumeHosts): Promise<number> {
  const clients = new ApplicationClients(concurrent(application.actions));
  hosts.startNew();
  let at = await hosts.active();
  await application.setUp?.(hosts.url(at));
  for (const fault of FAULTS) {
    const from = clients.acknowledged.length;
    const awaitEnd = await watchInstance(application, hosts, at);
    await clients.during(hosts.url(at), async () => {
      if (fault === 'cut') hosts.cutOff(at);
      else await hosts.cluster.kill(...(fault === 'kill' ? [at] : hosts.cluster.others(at)));
      await awaitEnd();
      await hosts.repair();
    });
    at = await hosts.active();
    assert.deepEqual({ fault, lost: await clients.lost(hosts.url(at), from) }, { fault, lost: [] });
  }

  const awaitEnd = await watchInstance(application, hosts, at);
  const time = new Date().toISOString();
  const findMistake = await Object.values(application.actions)[0](hosts.url(at), 'mistake');
  at = await hosts.restore('--at', time);
  await awaitEnd();
  await clients.during(hosts.url(at), async () => {});
  await assert.rejects(findMistake(hosts.url(at)));
  assert.deepEqual(await clients.lost(hosts.url(at), 0), []);
  assert.equal(bystanders().length, 2 * (FAULTS.length + 1));
  assert.deepEqual(
    hosts.cluster.lines.filter(({ text }) => text.includes("the application's port")),
    [],
  );
  return clients.acknowledged.length;
}

/**
 * Starts a shell in the volume, and a container that sees the whole machine. Returns a function
 * that waits for the end of all processes that are in the machine's network now, except the node.
 */
async function watchInstance({ volumes }: Application, hosts: VolumeHosts, at: number) {
  const node = Number(hosts.cluster.node(at).pid);
  const expected = bystanders().length + 2;
  hosts.shell(
    at,
    `${podmanIn(`${WORK}/../monitor`)}
     podman run -d -v /:/host:ro ${IMAGE} sh -ec 'ls /host${WORK}/${volumes[0]}; exec ${BYSTANDER}'
     cd ${volumes[0]}; ${BYSTANDER} >/dev/null 2>&1 &`,
  );
  await until('the bystanders', () => bystanders().length === expected || null);
  const old = living().filter((pid) => pid !== node && networkOf(pid) === networkOf(node));
  assert.ok(old.length > 0);
  return () =>
    until(
      `the end of ${old.join()}`,
      () => !living().some((pid) => old.includes(pid)) || null,
      WAIT_MS,
    );
}

function bystanders(): number[] {
  return run('sh', '-c', `pgrep -fx '${BYSTANDER}' || true`)
    .split('\n')
    .filter(Boolean)
    .map(Number);
}

function living(): number[] {
  return allProcesses().flatMap(({ pid, isZombie }) => (isZombie ? [] : [pid]));
}

function networkOf(pid: number): string | null {
  try {
    return readlinkSync(`/proc/${pid}/ns/net`);
  } catch {
    return null;
  }
}
