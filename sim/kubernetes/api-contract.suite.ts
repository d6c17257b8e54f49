/** What the real API server and the fake must both do. */

import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';

import type { Scope } from '../../src/base/system/scope.ts';
import type { Pod } from '../../src/volume/kubernetes/api/objects.ts';
import type { KubernetesApi } from '../../src/volume/kubernetes/api/port.ts';

/** A client, and an empty namespace. */
export interface ContractSite {
  readonly api: KubernetesApi;
  readonly scope: Scope;
  readonly namespace: string;
}

const CONFLICT = { failure: 'conflict' };
const LABEL = 'csi.quorlite/test';

/** The checks, by what they show. */
export const API_CONTRACT: Readonly<Record<string, (site: ContractSite) => Promise<void>>> = {
  'refuses writes whose preconditions do not hold': async (site) => {
    const { api } = site;
    const { metadata: old } = await createPod(site, 'guarded');
    const { uid, resourceVersion } = old;
    await assert.rejects(createPod(site, 'guarded'), { failure: 'exists' });
    await api.patch('Pod', old, { metadata: { uid, resourceVersion, labels: { [LABEL]: 'a' } } });
    await assert.rejects(api.patch('Pod', old, { metadata: { resourceVersion } }), CONFLICT);
    await assert.rejects(api.patch('Pod', old, { metadata: { uid: 'other' } }), CONFLICT);
    await assert.rejects(api.patchStatus('Pod', old, { metadata: { uid: 'other' } }), CONFLICT);
    await assert.rejects(api.delete('Pod', old, { uid, resourceVersion }), CONFLICT);
    await assert.rejects(api.delete('Pod', old, { uid: 'other' }), CONFLICT);
    await api.delete('Pod', old, { uid, gracePeriodSeconds: 0 });
    await api.delete('Pod', old, { uid });
    await assert.rejects(api.patch('Pod', old, {}), { failure: 'not-found' });
  },

  'keeps a pod for its grace period and its finalizers': async (site) => {
    const { api } = site;
    const { metadata: key } = await createPod(site, 'slow');
    const graceAfter = async (options: object): Promise<number | undefined> => {
      await api.delete('Pod', key, { uid: key.uid, ...options });
      return (await api.get('Pod', key))?.metadata.deletionGracePeriodSeconds;
    };
    await api.patch('Pod', key, { metadata: { finalizers: [LABEL] } });
    assert.equal(await graceAfter({}), 30);
    assert.equal(await graceAfter({ gracePeriodSeconds: 60 }), 30);
    assert.equal(await graceAfter({ gracePeriodSeconds: 0 }), 0);
    await assert.rejects(api.patch('Pod', key, { metadata: { finalizers: [`${LABEL}2`] } }), {
      failure: 'invalid',
    });
    await api.patch('Pod', key, { metadata: { finalizers: null } });
    assert.equal(await api.get('Pod', key), null);
  },

  'changes a status only by its own request, and removes an ended pod at once': async (site) => {
    const { api } = site;
    const { metadata: key } = await createPod(site, 'ended');
    const patch = { status: { phase: 'Failed' } } as const;
    assert.equal((await api.patch('Pod', key, patch)).status?.phase, 'Pending');
    assert.equal((await api.patchStatus('Pod', key, patch)).status?.phase, 'Failed');
    await api.delete('Pod', key, { uid: key.uid });
    assert.equal(await api.get('Pod', key), null);
  },

  'shows a watch the objects that enter and leave its selection': async (site) => {
    const { api, namespace } = site;
    using scope = site.scope.child();
    const changes = new EventEmitter();
    const cache = api.watch('Pod', scope, {
      fields: { 'metadata.namespace': namespace },
      labels: { [LABEL]: 'in' },
      onChange: () => changes.emit('change'),
    });
    const { metadata: key } = await createPod(site, 'watched');
    for (const value of ['in', 'out', 'in']) {
      const pod = await api.patch('Pod', key, { metadata: { labels: { [LABEL]: value } } });
      const expected = value === 'in' ? [pod] : [];
      while (cache.list().length !== expected.length) await once(changes, 'change');
      assert.deepEqual(cache.list(), expected);
    }
    await api.delete('Pod', key, { uid: key.uid, gracePeriodSeconds: 0 });
    while (cache.get(key) !== undefined) await once(changes, 'change');
  },
};

/** No kubelet has this machine, so only the test changes the pod. */
function createPod({ api, namespace }: ContractSite, name: string): Promise<Pod> {
  const spec = { nodeName: namespace, containers: [{ name, image: 'none' }] };
  return api.create('Pod', { metadata: { namespace, name }, spec });
}
