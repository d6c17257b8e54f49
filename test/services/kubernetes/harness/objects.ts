/** Objects for `Kubernetes.apply`. */

import { STORAGE_CLASS } from '../../../../src/volume/kubernetes/names.ts';
import type { Kubernetes } from './kubernetes.ts';

/** A claim of 2 GiB. */
export function claimOf(name: string, storageClassName: string = STORAGE_CLASS): object {
  const resources = { requests: { storage: '2Gi' } };
  const spec = { storageClassName, accessModes: ['ReadWriteOnce'], resources };
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name }, spec };
}

/** A Deployment of one pod, which has the label `app=NAME`. */
export function deploymentOf(name: string, pod: object, annotations: object = {}): object {
  const labels = { app: name };
  const spec = {
    strategy: { type: 'Recreate' },
    selector: { matchLabels: labels },
    template: { metadata: { labels, annotations }, spec: pod },
  };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name }, spec };
}

/** A StatefulSet of one pod, which has the label `app=NAME` and the volume `data`. */
export function statefulSetOf(name: string, pod: object, storageClassName?: string): object {
  const labels = { app: name };
  const spec = {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: pod },
    volumeClaimTemplates: [claimOf('data', storageClassName)],
  };
  return { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name }, spec };
}

/** A Service for the pods with the label `app=NAME`. */
export function serviceOf(name: string, port: number): object {
  const spec = { selector: { app: name }, ports: [{ port }] };
  return { apiVersion: 'v1', kind: 'Service', metadata: { name }, spec };
}

/** A pod's `volumes`, with a claim as the volume `data`. */
export function volumesOf(claimName: string): object[] {
  return [{ name: 'data', persistentVolumeClaim: { claimName } }];
}

/** Reserves a folder of a machine for a claim without a class. The test's namespace owns it. */
export async function addLocalVolume(
  kube: Kubernetes,
  { claim, machine }: { readonly claim: string; readonly machine: string },
): Promise<void> {
  const { namespace } = kube;
  const name = `${namespace}-${claim}`;
  const path = `/var/lib/local/${name}`;
  const uid = await kube.kubectl('get', 'namespace', namespace, '-o', 'jsonpath={.metadata.uid}');
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Namespace', name: namespace, uid }];
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [machine] }];
  const spec = {
    capacity: { storage: '10Gi' },
    accessModes: ['ReadWriteOnce'],
    claimRef: { namespace, name: claim },
    local: { path },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
  };
  await kube.on(machine, `mkdir -p ${path}`);
  await kube.apply([
    { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name, ownerReferences }, spec },
  ]);
}
