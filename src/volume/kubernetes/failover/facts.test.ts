import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NamespacedMeta, PersistentVolume, Pod, PodVolume } from '../api/objects.ts';
import { slim } from '../api/slim.ts';
import { DRIVER, FAILOVER_ANNOTATION, GENERATION_LABEL } from '../names.ts';
import {
  isRelevant,
  isRelevantVolume,
  podlessVolumesOf,
  viewOf,
  type ViewSources,
} from './facts.ts';

const META = { namespace: 'shop', name: 'web', uid: 'web', resourceVersion: '1' };

const SOURCES: ViewSources = {
  nodes: ['a', 'b', 'c'].map((name) => ({ metadata: { ...META, name } })),
  pods: [],
  volumes: [
    volumeOf('data', DRIVER, 'Bound'),
    volumeOf('web-scratch', DRIVER, 'Bound'),
    volumeOf('moved', DRIVER, 'Released'),
    volumeOf('moved', 'other', 'Bound'),
    otherVolume('disk', { accessModes: ['ReadWriteOnce'] }),
    otherVolume('either', { accessModes: ['ReadOnlyMany', 'ReadWriteOnce'] }),
    otherVolume('films', { accessModes: ['ReadWriteOnce', 'ReadWriteMany'] }),
    otherVolume('library', { accessModes: ['ReadOnlyMany'] }),
    otherVolume('device', { accessModes: ['ReadWriteMany'], volumeMode: 'Block' }),
    otherVolume('sealed', { csi: { driver: 'other', volumeHandle: 'sealed', readOnly: true } }),
    { ...otherVolume('released', { accessModes: ['ReadWriteMany'] }), status: {} },
  ].filter(isRelevantVolume),
  targets: [],
  podUid: null,
};

test('viewOf() has only the pods whose claims are bound to volumes of quorlite', () => {
  assert.ok(factsOf(podOf([claim('data')])));
  assert.ok(factsOf(podOf([{ name: 'scratch', ephemeral: {} }])));
  assert.equal(factsOf(podOf([])), undefined);
  assert.equal(factsOf(podOf([claim('moved')])), undefined);
  assert.equal(factsOf(podOf([claim('data')], { namespace: 'blog' })), undefined);
});

const READS = { volumeMounts: [{ name: 'more', readOnly: true }] };
const WRITES = { volumeMounts: [{ name: 'more' }] };

/** A second volume and the other fields of its pod, by what the pod can do to the volume. */
const SECOND_VOLUMES: Record<string, readonly (readonly [source: object, spec?: object])[]> = {
  harmless: [
    ...['emptyDir', 'projected', 'secret', 'configMap', 'hostPath'].map(sourceOf),
    [claimed('sealed')],
    [claimed('disk', true)],
    [{ iscsi: { lun: 0, readOnly: true } }],
    [{ csi: { driver: 'secrets', readOnly: true } }],
    [claimed('disk'), { containers: [READS, {}], initContainers: [READS] }],
  ],
  shared: [
    ...['nfs', 'cephfs', 'glusterfs', 'azureFile', 'csi', 'ephemeral'].map(sourceOf),
    [claimed('films')],
    [claimed('library')],
  ],
  exclusive: [
    ...['iscsi', 'rbd', 'notInventedYet'].map(sourceOf),
    ...['disk', 'device', 'either', 'moved', 'released', 'unbound'].map(
      (name) => [claimed(name)] as const,
    ),
    [claimed('disk', false)],
    [claimed('disk'), { containers: [READS, WRITES] }],
    [claimed('disk'), { containers: [READS], initContainers: [WRITES] }],
    [claimed('disk'), { containers: [READS], ephemeralContainers: [WRITES] }],
    [claimed('disk'), { containers: [READS, { volumeDevices: [{ name: 'more' }] }] }],
  ],
};

for (const [use, cases] of Object.entries(SECOND_VOLUMES))
  test(`viewOf() knows the volumes of other drivers that are ${use}`, () => {
    for (const [source, spec] of cases) {
      const pod = podOf([claim('data'), { name: 'more', ...source }]);
      const facts = factsOf(slim('Pod', { ...pod, spec: { ...pod.spec, ...spec } }));
      assert.deepEqual(
        [facts?.writesOtherVolume, facts?.exclusiveVolume],
        [use !== 'harmless', use === 'exclusive' ? 'more' : null],
        JSON.stringify([source, spec]),
      );
    }
  });

test('viewOf() finds an exclusive volume behind a shared one, unless the pod allows force', () => {
  const volumes = [claim('data'), claim('films'), claim('disk')];
  assert.equal(factsOf(podOf(volumes))?.exclusiveVolume, 'disk');
  const exclusiveWith = (value: string) =>
    factsOf(podOf(volumes, { annotations: { [FAILOVER_ANNOTATION]: value } }))?.exclusiveVolume;
  assert.deepEqual(['true', 'force'].map(exclusiveWith), ['disk', null]);
});

test('viewOf() reads the annotation, and tells a controller from another owner', () => {
  const optsOut = (value: string) =>
    factsOf(podOf([claim('data')], { annotations: { [FAILOVER_ANNOTATION]: value } }))?.optsOut;
  assert.deepEqual(['true', 'force', 'false', 'off'].map(optsOut), [false, false, true, true]);
  const ownerReferences = [{ kind: 'ConfigMap', name: 'x', uid: 'x' }];
  assert.equal(factsOf(podOf([claim('data')], { ownerReferences }))?.controller, null);
});

test('viewOf() gives a pod the worst state of its own targets', () => {
  const target = { path: '/', volume: 'data', podUid: 'web', state: 'live' } as const;
  const mountWith = (podUid: string) =>
    factsOf(podOf([claim('data')]), [target, { ...target, podUid, state: 'dead' }])?.mount;
  assert.deepEqual(['web', 'predecessor'].map(mountWith), ['dead', 'live']);
});

test("viewOf() takes generations only from quorlite's own DaemonSet", () => {
  const daemon = (nodeName: string, uid: string, generation: string): Pod => ({
    metadata: {
      ...META,
      uid: nodeName,
      labels: { [GENERATION_LABEL]: generation },
      ownerReferences: [{ kind: 'DaemonSet', name: uid, uid, controller: true }],
    },
    spec: { nodeName },
  });
  const pods = [daemon('a', 'own', '9'), daemon('b', 'own', '10'), daemon('c', 'other', '11')];
  const { machines } = viewOf({ ...SOURCES, pods: pods.filter(isRelevant), podUid: 'a' });
  assert.deepEqual(
    machines.map(({ driver }) => driver?.generation),
    [9, 10, undefined],
  );
});

test('podlessVolumesOf() counts a pod that waits or is being deleted, and no finished one', () => {
  const podless = (pod: Pod) => podlessVolumesOf({ ...SOURCES, pods: [pod] });
  const pod = podOf([claim('data'), claim('moved')], { deletionGracePeriodSeconds: 30 });
  assert.deepEqual(podless(pod), ['web-scratch', 'moved']);
  assert.deepEqual(podless({ ...pod, spec: { volumes: [claim('data')] } }), podless(pod));
  assert.ok(podless({ ...pod, status: { phase: 'Failed' } }).includes('data'));
});

function factsOf(pod: Pod, targets: ViewSources['targets'] = []) {
  return viewOf({ ...SOURCES, pods: [pod].filter(isRelevant), targets }).pods[0];
}

function podOf(volumes: readonly PodVolume[], metadata: Partial<NamespacedMeta> = {}): Pod {
  return { metadata: { ...META, ...metadata }, spec: { nodeName: 'a', volumes } };
}

function claim(name: string): PodVolume {
  return { name, persistentVolumeClaim: { claimName: name } };
}

function sourceOf(key: string): readonly [object] {
  return [{ [key]: {} }];
}

function claimed(claimName: string, readOnly?: boolean): object {
  return { persistentVolumeClaim: { claimName, readOnly } };
}

function otherVolume(name: string, spec: PersistentVolume['spec']): PersistentVolume {
  const volume = volumeOf(name, 'other', 'Bound');
  return { ...volume, spec: { ...volume.spec, ...spec } };
}

function volumeOf(name: string, driver: string, phase: 'Bound' | 'Released'): PersistentVolume {
  const spec = { csi: { driver, volumeHandle: name }, claimRef: { namespace: 'shop', name } };
  return { metadata: META, spec, status: { phase } };
}
