// Tier: service

// What real pods get from the driver. They have no controller, so failover deletes none of them.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { NAMESPACE } from '../../../src/cli/init/kubernetes/daemon-set.ts';
import { WATCHDOG_CGROUP } from '../../../src/process/cgroup-moves.ts';
import { driverPodOn, driverReady, ensureDriver } from './harness/driver.ts';
import { eventually, Kubernetes, WAIT_SECONDS } from './harness/kubernetes.ts';

const kube = await Kubernetes.open();
after(() => kube[Symbol.asyncDispose]());
await ensureDriver(kube);

/** Ignores the result of `close`, as a shell does, and prints each file that it has stored. */
const CARELESS = `for writer in a b c d; do
  (mkdir /data/$writer; i=0
   while echo $i > /data/$writer/$i; do echo stored $writer/$i; i=$((i + 1)); done) &
done; wait`;

interface PodPlan {
  /** The first is at /data, and the others are in it. `scratch` is an emptyDir instead. */
  readonly claims: readonly string[];
  readonly mount?: object;
  readonly isReadOnly?: boolean;
  readonly script?: string;
  readonly spec?: object;
}

function claimOf(name: string, mode = 'ReadWriteOnce'): object {
  const resources = { requests: { storage: '64Mi' } };
  const spec = { storageClassName: 'quorlite', accessModes: [mode], resources };
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name }, spec };
}

/** The pod runs on m1, unless its `spec` says otherwise. */
function podOf(name: string, plan: PodPlan): object {
  const { claims, isReadOnly: readOnly = false, script = 'exec sleep 3600' } = plan;
  const volumeMounts = claims.map((claim, at) =>
    at === 0
      ? { name: claim, mountPath: '/data', ...plan.mount }
      : { name: claim, mountPath: `/data/${claim}` },
  );
  const spec = {
    nodeSelector: { 'kubernetes.io/hostname': 'm1' },
    terminationGracePeriodSeconds: 1,
    containers: [{ name, image: 'busybox:local', command: ['sh', '-c', script], volumeMounts }],
    volumes: claims.map((claimName) => ({
      name: claimName,
      ...(claimName === 'scratch'
        ? { emptyDir: {} }
        : { persistentVolumeClaim: { claimName, readOnly } }),
    })),
    ...plan.spec,
  };
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec };
}

function ready(...pods: readonly string[]): Promise<string> {
  return kube.kubectl(
    'wait',
    '--for=condition=Ready',
    `--timeout=${WAIT_SECONDS}s`,
    'pod',
    ...pods,
  );
}

function inPod(pod: string, script: string): Promise<string> {
  return kube.kubectl('exec', pod, '--', 'sh', '-ec', script);
}

function eventWith(pattern: RegExp): Promise<boolean> {
  return eventually(String(pattern), async () => pattern.test(await kube.kubectl('get', 'events')));
}

async function driverLog(): Promise<string> {
  const { metadata } = await driverPodOn(kube, 'm1');
  return await kube.kubectl('logs', '-n', NAMESPACE, metadata.name);
}

test('pods share a claim with fsGroup, subPath and readOnly, as kubelet restarts', async () => {
  const claims = ['shared'];
  const securityContext = { runAsUser: 1000, runAsGroup: 1000, fsGroup: 2000 };
  const { length: logStart } = await driverLog();
  await kube.apply([
    claimOf('shared'),
    podOf('user', { claims: ['shared', 'scratch'], spec: { securityContext } }),
    podOf('part', { claims, mount: { subPath: 'a/b' } }),
    podOf('reader', { claims, isReadOnly: true }),
  ]);
  await ready('user', 'part', 'reader');
  assert.equal(
    await inPod('user', 'touch /data/m1.lock; stat -c %u:%g /data/m1.lock'),
    '1000:2000',
  );
  await inPod('part', 'echo kept > /data/file');
  assert.equal(await inPod('reader', 'cat /data/a/b/file'), 'kept');
  await assert.rejects(inPod('reader', 'touch /data/new'), /Read-only file system/);

  await kube.on('m1', 'kill -9 $(pgrep -x kubelet)');
  await kube.apply([podOf('late', { claims })]);
  await ready('late');
  assert.equal(await inPod('part', 'cat /data/file'), 'kept');
  const labels = `{namespace="${kube.namespace}",persistentvolumeclaim="shared"}`;
  await eventually('the usage', async () => {
    const metrics = await kube.kubectl('get', '--raw', '/api/v1/nodes/m1/proxy/metrics');
    const hasInodes = new RegExp(`inodes_used${labels} [1-9]`).test(metrics);
    return hasInodes && metrics.includes(`capacity_bytes${labels} 6.7108864e+07`);
  });
  await kube.kubectl('delete', 'pods', '--all');
  assert.doesNotMatch((await driverLog()).slice(logStart), /not protected|host name|has a problem/);
});

test('two pods on two machines with the same two claims start in turn', async () => {
  await kube.apply([
    claimOf('one'),
    claimOf('two'),
    podOf('left', { claims: ['one', 'two'] }),
    podOf('right', {
      claims: ['two', 'one'],
      spec: { nodeSelector: { 'kubernetes.io/hostname': 'm2' } },
    }),
  ]);
  const first = await eventually('a running pod, or the report of a deadlock', async () => {
    const [running] = await kube.pods('--field-selector', 'status.phase=Running');
    if (running !== undefined) return running.metadata.name;
    return (await kube.kubectl('get', 'events')).includes('delete either') && 'left';
  });
  await kube.kubectl('delete', 'pod', first);
  await ready(first === 'left' ? 'right' : 'left');
  await kube.kubectl('delete', 'pods', '--all');
});

test('a second pod of ReadWriteOncePod and an inline volume get an event', async () => {
  const claims = ['single'];
  await kube.apply([claimOf('single', 'ReadWriteOncePod'), podOf('only', { claims })]);
  await ready('only');
  const volumes = [{ name: 'single', csi: { driver: 'csi.quorlite' } }];
  await kube.apply([podOf('second', { claims }), podOf('inline', { claims, spec: { volumes } })]);
  await eventWith(/pod\/second .*ReadWriteOncePod/);
  await eventWith(/pod\/inline .*"Ephemeral" not supported/);
  await kube.kubectl('delete', 'pods', '--all');
});

test("a kill of the driver's whole cgroup loses nothing, and bares no folder", async (t) => {
  const claims = ['uploads'];
  await kube.apply([
    claimOf('uploads'),
    podOf('careless', {
      claims,
      script: CARELESS,
      mount: { subPath: 'in' },
      spec: { restartPolicy: 'Never' },
    }),
    podOf('restarted', { claims }),
  ]);
  await ready('careless', 'restarted');
  await eventually('some files', async () =>
    (await kube.kubectl('logs', 'careless')).includes('d/9'),
  );
  const findServices = 'pgrep -x kubelet; pgrep -x containerd';
  const services = await kube.on('m1', findServices);
  const { status } = await driverPodOn(kube, 'm1');
  const container = status.containerStatuses?.[0].containerID.replace(/.*\//, '');
  await kube.on(
    'm1',
    `cd /sys/fs/cgroup/pids; grep -q . ${WATCHDOG_CGROUP}/cgroup.procs
     cd "$(find . -name '*${container}*' | grep . || echo missing)"
     kill -9 $(cat cgroup.procs)`,
  );
  await eventWith(/pod\/restarted .*quorlite does not delete it/);
  await driverReady(kube);
  assert.equal(await kube.on('m1', findServices), services);

  const lines = (await kube.kubectl('logs', 'careless')).split('\n');
  assert.deepEqual(
    lines.filter((line) => !line.startsWith('stored ')),
    [],
  );
  const [{ metadata }] = await kube.pods('--field-selector', 'metadata.name=restarted');
  const targets = `/var/lib/kubelet/pods/${metadata.uid}/volumes/kubernetes.io~csi`;
  await assert.rejects(kube.on('m1', `cd ${targets}/*; touch mount/new`), /not connected/);
  await kube.apply([podOf('auditor', { claims })]);
  await ready('auditor');
  const found = await inPod('auditor', "cd /data/in; find * -type f -size +0 | sed 's/^/stored /'");
  assert.deepEqual([...new Set(lines).difference(new Set(found.split('\n')))], []);
  t.diagnostic(`${lines.length} files were acknowledged`);
  await kube.kubectl('delete', 'pods', '--all');
});

test('a pod finds its files after a reboot', async () => {
  const script = 'echo started >> /data/starts; sync /data/starts; exec sleep 3600';
  await kube.apply([claimOf('lasting'), podOf('lasting', { claims: ['lasting'], script })]);
  const hasStarted = (times: string): Promise<boolean> =>
    inPod('lasting', 'sync /data/starts; wc -l < /data/starts').then(
      (count) => count === times,
      () => false,
    );
  await eventually('the first start', () => hasStarted('1'));
  await kube.control('crash', 'm1');
  await kube.control('boot', 'm1');
  await eventually('the second start', () => hasStarted('2'));
  await driverReady(kube);
});
