// Tier: service

import assert from 'node:assert/strict';
import { after, afterEach, test } from 'node:test';

import type {
  KubeEvent,
  PersistentVolume,
  PersistentVolumeClaim,
} from '../../../src/volume/kubernetes/api/objects.ts';
import type { VolumeEntry } from '../../../src/volume/service/manage/listing.ts';
import { DAEMON_SET, ensureDriver, quorlite } from './harness/driver.ts';
import { eventually, Kubernetes, WAIT_SECONDS } from './harness/kubernetes.ts';

const kube = await Kubernetes.open();
const { namespace } = kube;
after(() => kube[Symbol.asyncDispose]());
afterEach(() => kube.kubectl('delete', 'statefulset,pod,pvc', '--all'));
await ensureDriver(kube);

test('a claim has its size and settings, grows, and is cloned as it is and as it was', async () => {
  const cache = { 'csi.quorlite/cache': 'tmp' };
  await kube.apply([claim('data', sized('2Mi'), cache), pod('data')]);
  const fill = 'dd if=/dev/urandom of=big bs=1M count=4';
  await assert.rejects(inPod('data', fill), /No space left/);
  await kube.apply([claim('data', {}, cache)]);
  await waitFor('jsonpath={.status.capacity.storage}=16Mi', 'pvc/data');
  await inPod('data', `${fill}; echo early > note; sync note`);
  const at = { 'csi.quorlite/clone-at': new Date().toISOString() };
  assert.deepEqual((await volumesOf('data'))[0].cache, ['tmp']);
  await inPod('data', 'echo late > note; sync note');
  const clone = { dataSource: { kind: 'PersistentVolumeClaim', name: 'data' } };
  await kube.apply([
    claim('now', clone),
    claim('then', clone, at),
    claim('small', { ...clone, ...sized('2Mi') }),
    claim('vague', clone, { 'csi.quorlite/clone-at': 'yesterday' }),
    claim('ancient', clone, { 'csi.quorlite/clone-at': '2020-01-01T00:00:00Z' }),
    pod('now'),
    pod('then'),
  ]);
  assert.equal(await inPod('now', 'cat note'), 'late');
  assert.equal(await inPod('then', 'cat note'), 'early');
  await untilWarning('small', /at least 16Mi/);
  await untilWarning('vague', /give a time with its zone/);
  await untilWarning('ancient', /2020-01-01/);
});

test('a claim that cannot be served gets an event with a remedy', async () => {
  const snapshot = { apiGroup: 'snapshot.storage.k8s.io', kind: 'VolumeSnapshot', name: 'old' };
  await using _class = await withClass({ parameters: { copies: '2' }, mountOptions: ['sync'] });
  await kube.apply([
    claim('many', { accessModes: ['ReadWriteMany'] }),
    claim('block', { volumeMode: 'Block' }),
    claim('snapshot', { dataSource: snapshot }),
    claim('selector', { selector: { matchLabels: { disk: 'fast' } } }),
    claim('typo', {}, { 'csi.quorlite/cash': 'tmp' }),
    claim('class', { storageClassName: namespace }),
  ]);
  await untilWarning('many', /with ReadWriteOnce/);
  await untilWarning('block', /Filesystem/);
  await untilWarning('snapshot', /clone-at/);
  await untilWarning('selector', /without the selector/);
  await untilWarning('typo', /csi.quorlite\/cache/);
  await untilWarning('class', /"copies" is unknown.*Correct the StorageClass/);
  await untilWarning('class', /without mountOptions/);
  await kube.apply([claim('typo')]);
  await waitFor('jsonpath={.status.phase}=Bound', 'pvc/typo');
});

test('an ephemeral volume of a class that waits begins and ends with its pod', async () => {
  await using _class = await withClass({ volumeBindingMode: 'WaitForFirstConsumer' });
  const idle = claim('idle', { storageClassName: namespace });
  await kube.apply([idle, pod('job', { ephemeral: { volumeClaimTemplate: { spec: idle.spec } } })]);
  await inPod('job', 'touch note');
  assert.equal((await volumesOf('job-data'))[0].claim?.isEphemeral, true);
  assert.deepEqual(await volumesOf('idle'), []);
  await kube.kubectl('delete', 'pod/job', 'pvc/idle');
  await untilAllDropped();
});

test('a static PersistentVolume gives a folder to a claim, and Retain keeps it', async () => {
  const create = `cd $(mktemp -d); echo moved > note; quorlite volume create ${namespace} --from .`;
  await kube.kubectl('exec', ...DAEMON_SET, '--', 'sh', '-ec', create);
  const spec = {
    accessModes: ['ReadWriteOnce'],
    capacity: { storage: '16Mi' },
    storageClassName: 'quorlite',
    claimRef: { namespace, name: 'static' },
    csi: { driver: 'csi.quorlite', volumeHandle: namespace },
  };
  const metadata = { name: namespace };
  await kube.apply([
    { apiVersion: 'v1', kind: 'PersistentVolume', metadata, spec },
    claim('static', { volumeName: namespace }),
    pod('static'),
  ]);
  assert.equal(await inPod('static', 'cat note'), 'moved');
  await waitFor('jsonpath={.metadata.annotations.csi\\.quorlite/volume-id}', `pv/${namespace}`);
  assert.equal((await volumesOf('static')).length, 1);
  await kube.kubectl('delete', 'pod/static', 'pvc/static', `pv/${namespace}`);
  assert.equal(await quorlite(kube, 'volume', 'cat', namespace, 'note'), 'moved');
  await quorlite(kube, 'volume', 'drop', namespace);
});

test('the deletion of a namespace is undone, although a StatefulSet has a new claim', async () => {
  const labels = { app: 'web' };
  const spec = {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { ...pod('web').spec, volumes: [] } },
    volumeClaimTemplates: [claim('data')],
  };
  const set = { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'web' }, spec };
  await kube.apply([set]);
  await inPod('web-0', 'echo precious > note; sync note');
  await kube.kubectl('delete', 'namespace', namespace);
  await untilAllDropped();
  await kube.kubectl('create', 'namespace', namespace);
  await kube.apply([set]);
  assert.equal(await inPod('web-0', 'ls'), '');
  await untilWarning('data-web-0', /kept until .* run: quorlite volume undrop /);
  await quorlite(kube, 'volume', 'undrop', `${namespace}/data-web-0`);
  await untilWarning('data-web-0', /delete this claim and its pods/);
  await kube.kubectl('delete', 'pvc/data-web-0', 'pod/web-0');
  assert.equal(await inPod('web-0', 'cat note'), 'precious');
});

test('a claim whose PersistentVolume was removed by force gets it back', async () => {
  await kube.apply([claim('lost')]);
  await waitFor('jsonpath={.status.phase}=Bound', 'pvc/lost');
  const { spec } = await kube.get<PersistentVolumeClaim>('pvc/lost');
  const persistent = `pv/${spec.volumeName}`;
  await kube.kubectl('delete', persistent, '--wait=false');
  await kube.kubectl('patch', persistent, '-p', '{"metadata":{"finalizers":null}}');
  await waitFor('create', persistent);
  await waitFor('jsonpath={.status.phase}=Bound', persistent, 'pvc/lost');
  await kube.kubectl('delete', 'pvc/lost');
  await untilAllDropped();
});

test('50 claims at once get a volume each, and leave none behind', async (t) => {
  const startedMs = Date.now();
  await kube.apply(Array.from({ length: 50 }, (_, index) => claim(`bulk-${index}`)));
  await eventually('the claims', async () => {
    const { items } = await kube.get<{ items: PersistentVolumeClaim[] }>('pvc');
    return items.every(({ status }) => status?.phase === 'Bound');
  });
  t.diagnostic(`bound after ${Date.now() - startedMs} ms`);
  assert.equal((await volumesOf('bulk-')).length, 50);
  const deletedMs = Date.now();
  await kube.kubectl('delete', 'pvc', '--all', '--wait=false');
  await untilAllDropped();
  t.diagnostic(`dropped after ${Date.now() - deletedMs} ms`);
});

function claim(name: string, fields: object = {}, annotations: object = {}) {
  const spec = {
    accessModes: ['ReadWriteOnce'],
    storageClassName: 'quorlite',
    ...sized('16Mi'),
    ...fields,
  };
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name, annotations }, spec };
}

function sized(storage: string): object {
  return { resources: { requests: { storage } } };
}

function pod(name: string, source: object = { persistentVolumeClaim: { claimName: name } }) {
  const volumeMounts = [{ name: 'data', mountPath: '/data' }];
  const spec = {
    terminationGracePeriodSeconds: 1,
    containers: [{ name, image: 'busybox:local', command: ['sleep', '3600'], volumeMounts }],
    volumes: [{ name: 'data', ...source }],
  };
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec };
}

/** Makes a StorageClass with the name of the namespace. */
async function withClass(fields: object): Promise<AsyncDisposable> {
  const head = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass' };
  await kube.apply([
    { ...head, metadata: { name: namespace }, provisioner: 'csi.quorlite', ...fields },
  ]);
  return {
    [Symbol.asyncDispose]: async () => void (await kube.kubectl('delete', 'sc', namespace)),
  };
}

async function inPod(name: string, script: string): Promise<string> {
  await waitFor('create', `pod/${name}`);
  await waitFor('condition=Ready', `pod/${name}`);
  return await kube.kubectl('exec', name, '--', 'sh', '-ec', `cd /data; ${script}`);
}

function waitFor(condition: string, ...objects: string[]): Promise<string> {
  return kube.kubectl('wait', `--for=${condition}`, `--timeout=${WAIT_SECONDS}s`, ...objects);
}

/** Returns the volumes of the claims whose names have this prefix. */
async function volumesOf(prefix: string): Promise<VolumeEntry[]> {
  const text = await quorlite(kube, 'volume', 'list', '--json');
  const { volumes } = JSON.parse(text) as { volumes: VolumeEntry[] };
  return volumes.filter(
    (one) => one.claim?.namespace === namespace && one.claim.name.startsWith(prefix),
  );
}

async function untilWarning(name: string, pattern: RegExp): Promise<void> {
  const selector = `--field-selector=type=Warning,involvedObject.name=${name}`;
  await eventually(`a warning for ${name}`, async () => {
    const { items } = await kube.get<{ items: KubeEvent[] }>('events', selector);
    return items.some(({ message }) => pattern.test(message));
  });
}

async function untilAllDropped(): Promise<void> {
  await eventually('the end of the PersistentVolumes', async () => {
    const { items } = await kube.get<{ items: PersistentVolume[] }>('pv');
    return items.every(({ spec }) => spec.claimRef?.namespace !== namespace);
  });
  await eventually('the end of the volumes', async () => (await volumesOf('')).length === 0);
}
