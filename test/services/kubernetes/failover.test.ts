// Tier: service

/** Which pods move, and how often. trial.test.ts checks the data of applications under load. */

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { FAILOVER_ANNOTATION } from '../../../src/volume/kubernetes/names.ts';
import { DAEMON_SET, driverReady, ensureDriver, quorlite } from './harness/driver.ts';
import { eventually, Kubernetes, MACHINES, type TestPod } from './harness/kubernetes.ts';
import {
  addLocalVolume,
  claimOf,
  deploymentOf,
  statefulSetOf,
  volumesOf,
} from './harness/objects.ts';

const SCRIPT =
  'trap "echo stop >> /data/log; exit" TERM; ' +
  'echo start >> /data/log; touch /started; sleep 9999 & wait';

test('a rollout restarts only one application twice, and stops all cleanly', async () => {
  await using kube = await Kubernetes.open();
  await ensureDriver(kube);
  const logs = () => Promise.all(MACHINES.map((app) => logOf(kube, app)));
  await kube.apply(MACHINES.map((machine) => statefulSetOf(machine, podOn(machine))));
  assert.deepEqual(await logs(), ['start', 'start', 'start']);

  await kube.kubectl('rollout', 'restart', ...DAEMON_SET);
  await driverReady(kube);
  const once = 'start stop start';
  assert.deepEqual((await logs()).sort(), [once, once, `${once} stop start`]);
});

test('a restore replaces the pod of its volume', async () => {
  await using kube = await Kubernetes.open();
  await ensureDriver(kube);
  await kube.apply([statefulSetOf('shop', podOn('m1'))]);
  await logOf(kube, 'shop');
  const former = await running(kube, 'shop');
  const at = new Date().toISOString();
  await kube.kubectl('exec', 'shop-0', '--', 'sh', '-c', 'echo mistake >> /data/log');
  const name = await kube.kubectl('get', 'pvc/data-shop-0', '-o', 'jsonpath={.spec.volumeName}');
  const volume = await kube.kubectl('get', 'pv', name, '-o', 'jsonpath={.spec.csi.volumeHandle}');

  await quorlite(kube, 'volume', 'restore', '--volume', volume, '--at', at);
  await running(kube, 'shop', former);
  assert.equal(await logOf(kube, 'shop'), 'start start');
});

for (const [fault, repair] of [
  ['crash', 'boot'],
  ['cut', 'heal'],
])
  test(`after a ${fault}, a pod moves unless it has opted out`, async (t) => {
    await using kube = await Kubernetes.open();
    await ensureDriver(kube);
    const staying = { ...podOn('m2'), volumes: volumesOf('stays') };
    await kube.apply([
      statefulSetOf('moves', podOn('m2')),
      claimOf('stays'),
      deploymentOf('stays', staying, { [FAILOVER_ANNOTATION]: 'false' }),
    ]);
    await logOf(kube, 'moves');
    const moves = await running(kube, 'moves');
    const stays = await running(kube, 'stays');
    assert.deepEqual([moves.spec.nodeName, stays.spec.nodeName], ['m2', 'm2']);

    await kube.control(fault, 'm2');
    const sinceMs = Date.now();
    try {
      assert.notEqual((await running(kube, 'moves', moves)).spec.nodeName, 'm2');
      t.diagnostic(`The replacement ran after ${Date.now() - sinceMs} ms`);
      assert.equal(await logOf(kube, 'moves'), 'start start');
      const selector = `reason=NoFailover,involvedObject.uid=${stays.metadata.uid}`;
      const events = () => kube.kubectl('get', 'events', '--field-selector', selector);
      assert.match(await eventually('the warning', events), /on m2 is down.*has the annotation/);
      const pods = await kube.pods('-l', 'app=stays');
      assert.deepEqual(
        pods.map(({ metadata }) => metadata.uid),
        [stays.metadata.uid],
      );
    } finally {
      await kube.control(repair, 'm2');
      await driverReady(kube);
    }
  });

test('beside another volume, a pod moves by force only if that is safe', async () => {
  await using kube = await Kubernetes.open();
  await ensureDriver(kube);
  const local = { persistentVolumeClaim: { claimName: 'local' } };
  const beside = (name: string, more: object) => [
    claimOf(name),
    deploymentOf(name, { ...podOn('m2', true), volumes: [...volumesOf(name), more] }),
  ];
  await addLocalVolume(kube, { claim: 'local', machine: 'm2' });
  await kube.apply([
    claimOf('local', ''),
    ...beside('writes', { name: 'more', ...local }),
    ...beside('reads', {
      name: 'more',
      persistentVolumeClaim: { claimName: 'local', readOnly: true },
    }),
  ]);
  const writes = await running(kube, 'writes');
  const reads = await running(kube, 'reads');
  const find = async ({ metadata }: TestPod) =>
    (await kube.pods()).find((pod) => pod.metadata.uid === metadata.uid);

  await kube.control('crash', 'm2');
  try {
    await eventually('the deletion by force', async () => (await find(reads)) === undefined);
    const warning = await eventually('the warning', () => eventsOf(kube, 'FailoverWithoutForce'));
    assert.match(warning, /its volume more belongs to another driver/);
    assert.ok((await find(writes))?.metadata.deletionTimestamp);
  } finally {
    await kube.control('boot', 'm2');
    await driverReady(kube);
  }
});

function eventsOf(kube: Kubernetes, reason: string): Promise<string> {
  return kube.kubectl('get', 'events', '--field-selector', `reason=${reason}`);
}

/** A pod that prefers a machine, and notes its starts and its clean stops in its volume. */
function podOn(machine: string, hasSecondVolume = false): object {
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [machine] }];
  const preferred = [{ weight: 100, preference: { matchExpressions } }];
  const volumeMounts = [{ name: 'data', mountPath: '/data' }];
  if (hasSecondVolume) volumeMounts.push({ name: 'more', mountPath: '/more' });
  return {
    affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: preferred } },
    containers: [
      { name: 'app', image: 'busybox:local', command: ['sh', '-c', SCRIPT], volumeMounts },
    ],
  };
}

function running(kube: Kubernetes, app: string, former?: TestPod): Promise<TestPod> {
  const isWanted = ({ metadata, status }: TestPod): boolean =>
    metadata.uid !== former?.metadata.uid && status.containerStatuses?.[0].ready === true;
  return eventually(app, async () => (await kube.pods('-l', `app=${app}`)).find(isWanted));
}

/** Waits until the script has noted its start, and returns all notes. */
async function logOf(kube: Kubernetes, app: string): Promise<string> {
  const { metadata } = await running(kube, app);
  const script = 'until test -e /started; do usleep 100000; done; xargs < /data/log';
  return await kube.kubectl('exec', metadata.name, '--', 'sh', '-c', script);
}
