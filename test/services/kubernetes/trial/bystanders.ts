/** Pods that quorlite must never delete, and the API server's record of what it has deleted. */

import fs from 'node:fs';
import { join } from 'node:path';

import { NAMESPACE } from '../../../../src/cli/init/kubernetes/daemon-set.ts';
import { FAILOVER_ANNOTATION } from '../../../../src/volume/kubernetes/names.ts';
import { eventually, type Kubernetes, MACHINES } from '../harness/kubernetes.ts';
import { addLocalVolume, claimOf, deploymentOf, volumesOf } from '../harness/objects.ts';

const KINDS = ['plain', 'bare', 'opted-out', 'local'];
const NAMES = MACHINES.flatMap((machine) => KINDS.map((kind) => `${kind}-${machine}`));
const SELECTOR = `app in (${NAMES.join()})`;

interface AuditEntry {
  readonly verb: string;
  readonly user: { readonly username: string };
  readonly objectRef?: { resource: string; namespace: string; name: string };
}

/** Starts one bystander of each kind on each machine. */
export async function startBystanders(kube: Kubernetes): Promise<void> {
  for (const machine of MACHINES) {
    await addLocalVolume(kube, { claim: `local-${machine}`, machine });
    await kube.apply(bystandersOn(machine));
  }
  await eventually('the bystanders', async () => {
    const pods = await kube.pods('-l', SELECTOR);
    return pods.filter(({ status }) => status.containerStatuses?.[0].ready).length === NAMES.length;
  });
}

/** Returns the name and uid of each bystander that nobody has deleted. */
export async function livingBystanders(kube: Kubernetes): Promise<string[]> {
  const pods = await kube.pods('-l', SELECTOR);
  return pods
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .map(({ metadata }) => `${metadata.name} ${metadata.uid}`);
}

/** Returns the pod of each request by which quorlite tried to change the test's pods or its own. */
export function podsTouchedByDriver(kube: Kubernetes): string[] {
  const lines = fs.readFileSync(join(kube.folder, 'logs/audit.log'), 'utf8').split('\n');
  return lines
    .slice(0, -1)
    .map((line) => JSON.parse(line) as AuditEntry)
    .filter(({ user }) => user.username === `system:serviceaccount:${NAMESPACE}:quorlite`)
    .filter(({ verb }) => !['get', 'list', 'watch'].includes(verb))
    .flatMap(({ objectRef }) => (objectRef?.resource === 'pods' ? objectRef : []))
    .filter(({ namespace }) => namespace === kube.namespace || namespace === NAMESPACE)
    .map(({ name }) => name);
}

function bystandersOn(machine: string): object[] {
  const [plain, bare, optedOut, local] = KINDS.map((kind) => `${kind}-${machine}`);
  const nodeSelector = { 'kubernetes.io/hostname': machine };
  const container = { name: 'idle', image: 'busybox:local' };
  const podWith = (claim: string): object => ({
    nodeSelector,
    containers: [{ ...container, volumeMounts: [{ name: 'data', mountPath: '/data' }] }],
    volumes: volumesOf(claim),
  });
  const metadata = { name: bare, labels: { app: bare } };
  return [
    deploymentOf(plain, { nodeSelector, containers: [container] }),
    claimOf(bare),
    { apiVersion: 'v1', kind: 'Pod', metadata, spec: podWith(bare) },
    claimOf(optedOut),
    deploymentOf(optedOut, podWith(optedOut), { [FAILOVER_ANNOTATION]: 'false' }),
    claimOf(local, ''),
    deploymentOf(local, podWith(local)),
  ];
}
