// Tier: service

/** kubelet evicts pods below 15 % of free space. History and undos must be deleted before that. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { ensureDriver, quorlite } from './harness/driver.ts';
import { eventually, Kubernetes, MACHINES, WAIT_SECONDS } from './harness/kubernetes.ts';
import { claimOf, deploymentOf, volumesOf } from './harness/objects.ts';

const CLONES = 50;
const FREE_PERCENT = 18;
const EVICTION_PERCENT = 15;

/** The claim that is backed up has 60 MB. */
const SHOP = `head -c 60000000 /dev/urandom > big; md5sum big > sum; sync big sum; sleep 9999`;

/** Adds about 2 MiB to the history each second, while its files keep their size. */
const BUSY = `while dd if=/dev/urandom of=file bs=1M count=2 conv=notrunc,fsync; do
  echo >> rounds; sleep 1; done`;

test('with 18 % free, fifty backup clones and a busy volume evict no pod', async (t) => {
  await using kube = await Kubernetes.openWithDisks('8G');
  await ensureDriver(kube);
  const plain = { containers: [{ name: 'idle', image: 'busybox:local' }] };
  await kube.apply([
    claimOf('shop'),
    deploymentOf('shop', podOf('shop', SHOP)),
    claimOf('busy'),
    deploymentOf('busy', podOf('busy', BUSY)),
    deploymentOf('plain', plain),
  ]);
  for (const name of ['shop', 'busy', 'plain']) await kube.rolledOut(`deployment/${name}`);
  await eventually('the data', () => inPod(kube, 'shop', 'grep big sum').catch(() => null));
  const before = await containersOf(kube);
  for (const machine of MACHINES) await fillAndWatch(kube, machine);

  for (let round = 0; round < CLONES; round++) await backUp(kube, `backup-${round}`);

  const least = MACHINES.map((machine) => leastFreePercent(kube, machine));
  t.diagnostic(`least free: ${least.map((one) => `${one.toFixed(1)} %`).join(', ')}`);
  t.diagnostic(`the busy volume wrote 2 MiB ${await inPod(kube, 'busy', 'wc -l < rounds')} times`);
  const reasons = await kube.kubectl('get', 'events', '-A', '-o', 'jsonpath={.items[*].reason}');
  assert.deepEqual(reasons.match(/Evict\w*|NodeHasDiskPressure/g), null);
  assert.deepEqual(await containersOf(kube), before);
  assert.ok(Math.min(...least) > EVICTION_PERCENT);
  assert.match(await quorlite(kube, 'status'), /history/i);
});

/** Does what a backup job does: clones the claim, reads the clone, and deletes it. */
async function backUp(kube: Kubernetes, name: string): Promise<void> {
  const dataSource = { kind: 'PersistentVolumeClaim', name: 'shop' };
  const claim = claimOf(name) as { spec: object };
  const spec = { ...podOf(name, 'md5sum -c sum'), restartPolicy: 'Never' };
  await kube.apply([
    { ...claim, spec: { ...claim.spec, dataSource } },
    { apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec },
  ]);
  const timeout = `--timeout=${WAIT_SECONDS}s`;
  await kube.kubectl('wait', '--for=jsonpath={.status.phase}=Succeeded', timeout, `pod/${name}`);
  await kube.kubectl('delete', timeout, `pod/${name}`, `pvc/${name}`);
}

/** Fills a machine's disk as another program would, and logs its free blocks twice a second. */
async function fillAndWatch(kube: Kubernetes, machine: string): Promise<void> {
  await kube.on(
    machine,
    `surplus=$(stat -f -c '(%a - %b * ${FREE_PERCENT} / 100) * %S' /var/lib)
    fallocate -l $((surplus)) /var/lib/filler
    watch="while stat -f -c '%a %b' /var/lib; do sleep 0.5; done"
    setsid --fork sh -c "$watch" &>/var/log/free.log`,
  );
}

function leastFreePercent(kube: Kubernetes, machine: string): number {
  const log = fs.readFileSync(join(kube.folder, 'logs', machine, 'free.log'), 'utf8');
  const samples = log.matchAll(/(\d+) (\d+)\n/g);
  const percents = samples.map(([, free, all]) => (100 * Number(free)) / Number(all)).toArray();
  assert.ok(percents.length > CLONES, log);
  return Math.min(...percents);
}

/** An eviction or a restart of any pod, also of quorlite's, changes these ids. */
async function containersOf(kube: Kubernetes): Promise<unknown[]> {
  const pods = await kube.pods('--all-namespaces');
  return pods.map(({ status }) => status.containerStatuses?.[0].containerID);
}

function podOf(claim: string, script: string): object {
  const container = {
    name: 'app',
    image: 'busybox:local',
    workingDir: '/data',
    command: ['sh', '-ec', script],
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  return { containers: [container], volumes: volumesOf(claim) };
}

function inPod(kube: Kubernetes, name: string, script: string): Promise<string> {
  return kube.kubectl('exec', `deployment/${name}`, '--', 'sh', '-ec', script);
}
