import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NamespacedMeta, PersistentVolume, Pod, PodVolume } from '../api/objects.ts';
import { DRIVER, FAILOVER_ANNOTATION, GENERATION_LABEL } from '../names.ts';
import { isRelevant, viewOf, type ViewSources } from './facts.ts';

const META = { namespace: 'shop', name: 'web', uid: 'web', resourceVersion: '1' };

const SOURCES: ViewSources = {
  nodes: ['a', 'b', 'c'].map((name) => ({ metadata: { ...META, name } })),
  pods: [],
  volumes: [
    volumeOf('data', DRIVER, 'Bound'),
    volumeOf('web-scratch', DRIVER, 'Bound'),
    volumeOf('moved', DRIVER, 'Released'),
    volumeOf('moved', 'other', 'Bound'),
  ],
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

test('viewOf() takes each volume for foreign that is not known to be local', () => {
  const foreignOf = (volume: PodVolume) => factsOf(podOf([claim('data'), volume]))?.foreignVolume;
  for (const source of ['emptyDir', 'projected', 'secret', 'configMap', 'hostPath'])
    assert.equal(foreignOf({ name: 'more', [source]: {} }), null);
  for (const source of ['csi', 'nfs', 'ephemeral', 'notInventedYet'])
    assert.equal(foreignOf({ name: 'more', [source]: {} }), 'more');
  assert.equal(foreignOf(claim('moved')), 'moved');
});

test('viewOf() reads the annotation, and tells a controller from another owner', () => {
  const optsOut = (value: string) =>
    factsOf(podOf([claim('data')], { annotations: { [FAILOVER_ANNOTATION]: value } }))?.optsOut;
  assert.deepEqual(['true', 'false', 'off'].map(optsOut), [false, true, true]);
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

function factsOf(pod: Pod, targets: ViewSources['targets'] = []) {
  return viewOf({ ...SOURCES, pods: [pod].filter(isRelevant), targets }).pods[0];
}

function podOf(volumes: readonly PodVolume[], metadata: Partial<NamespacedMeta> = {}): Pod {
  return { metadata: { ...META, ...metadata }, spec: { nodeName: 'a', volumes } };
}

function claim(name: string): PodVolume {
  return { name, persistentVolumeClaim: { claimName: name } };
}

function volumeOf(name: string, driver: string, phase: 'Bound' | 'Released'): PersistentVolume {
  const spec = { csi: { driver, volumeHandle: name }, claimRef: { namespace: 'shop', name } };
  return { metadata: META, spec, status: { phase } };
}
