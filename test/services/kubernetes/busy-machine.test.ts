// Tier: service

/** A machine that starts many pods is slow, but must not count as dead. Run nothing beside this. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { repetitions } from '../../soak.ts';
import { ensureDriver } from './harness/driver.ts';
import { eventually, Kubernetes, MACHINES, type TestPod } from './harness/kubernetes.ts';
import { statefulSetOf } from './harness/objects.ts';

const APPS = Array.from({ length: 20 }, (_, index) => `app${index}`);
const ROUNDS = repetitions({ usual: 1, soak: 3 });

/** Like most applications, it computes at its start, and its request competes with quorlite's. */
const POD = {
  containers: [
    {
      name: 'app',
      image: 'busybox:local',
      command: [
        'sh',
        '-c',
        'trap exit TERM; dd if=/dev/zero bs=1M count=300 | md5sum >> /data/log; sleep 9999 & wait',
      ],
      resources: { requests: { cpu: '70m' } },
      volumeMounts: [{ name: 'data', mountPath: '/data' }],
    },
  ],
};

test('twenty pods on one machine stop, start and drain with no false verdict', async (t) => {
  await using kube = await Kubernetes.open();
  await ensureDriver(kube);
  const others = APPS.slice(1).map((app) => `statefulset/${app}`);
  const timed = async (what: string, change: Promise<unknown>, count: number): Promise<void> => {
    const sinceMs = Date.now();
    await change;
    await eventually(`${count} pods`, async () => {
      const pods = await kube.pods();
      return pods.length === count && pods.every(isReady);
    });
    t.diagnostic(`${what}: ${Date.now() - sinceMs} ms, at a load of ${loadavg()[0].toFixed(1)}`);
  };
  await kube.kubectl('cordon', 'm1', 'm3');
  try {
    await timed('first start', kube.apply(APPS.map((app) => statefulSetOf(app, POD))), APPS.length);
    for (let round = 0; round < ROUNDS; round++) {
      await timed('stop', kube.kubectl('scale', '--replicas=0', ...others), 1);
      await timed('start', kube.kubectl('scale', '--replicas=1', ...others), APPS.length);
    }
    await kube.kubectl('uncordon', 'm1', 'm3');
    await timed('drain', kube.kubectl('drain', 'm2', '--pod-selector=app'), APPS.length);
  } finally {
    await kube.kubectl('uncordon', ...MACHINES);
  }
  for (const machine of MACHINES) t.diagnostic(`${machine}: ${await stallsOf(kube, machine)}`);
  assert.equal(await kube.kubectl('get', 'events', '--field-selector', 'reason=Failover'), '');
});

function isReady({ status }: TestPod): boolean {
  return status.containerStatuses?.[0].ready === true;
}

/** Says how often a node's event loop has stood still since the node's start. */
async function stallsOf(kube: Kubernetes, machine: string): Promise<string> {
  const password = fs.readFileSync(join(kube.folder, 'state/quorlite/prometheus-password'), 'utf8');
  const url = `https://${kube.addressOf(machine)}:4001/metrics`;
  const metrics = await kube.control(
    'in',
    'curl',
    '-fk',
    '-u',
    `prometheus:${password.trim()}`,
    url,
  );
  const buckets = metrics.matchAll(/^nodejs_eventloop_delay_seconds_bucket\{le="(.+)"\} (\d+)/gm);
  const counts = new Map(buckets.map(([, limit, count]) => [limit, Number(count)]));
  const above = (limit: string): number => Number(counts.get('+Inf')) - Number(counts.get(limit));
  const texts = ['0.5', '1', '2.5'].map((seconds) => `above ${seconds} s: ${above(seconds)}`);
  return `stalls ${texts.join(', ')}`;
}
