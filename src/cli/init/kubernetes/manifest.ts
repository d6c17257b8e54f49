/** The one manifest of a cluster on Kubernetes. Each run of `init` writes all of it. */

import { createHash } from 'node:crypto';

import { stringify } from 'smol-toml';

import { DRIVER, STORAGE_CLASS } from '../../../volume/kubernetes/names.ts';
import { STATE_DIRECTORY } from '../../machine/installed.ts';
import { serveOptions } from '../../serve/options.ts';
import { ownSectionsOf } from '../configuration.ts';
import type { ClusterRecord, FolderFiles, KubernetesPlan } from '../folder.ts';
import { secretFiles, userFiles } from '../machine-files.ts';
import { daemonSetOf, NAMESPACE } from './daemon-set.ts';
import { archiveParentsOf } from './plan.ts';
import { COMMON_FILE, INSTANCE_FILE, machineFileOf } from './pod-files.ts';
import { yamlEntries } from './yaml.ts';

/** The manifest's name in the folder. */
export const MANIFEST = 'quorlite.yaml';

/** Without a budget, a node would count on the memory of the whole machine. */
const MEMORY = '1GiB';

const FIXED_OBJECTS = `# Written by quorlite init. See quorlite help kubernetes.md.
# This file has secrets.
# Deleting these objects stops the volumes, and keeps their data in ${STATE_DIRECTORY}.
apiVersion: v1
kind: Namespace
metadata:
  name: ${NAMESPACE}
  labels:
    pod-security.kubernetes.io/enforce: privileged
    pod-security.kubernetes.io/audit: privileged
    pod-security.kubernetes.io/warn: privileged
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: { name: ${DRIVER} }
spec:
  # quorlite itself lets only one machine write, so no failover waits for a detach.
  attachRequired: false
  fsGroupPolicy: File
  volumeLifecycleModes: [Persistent]
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: ${STORAGE_CLASS} }
provisioner: ${DRIVER}
allowVolumeExpansion: true
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: quorlite, namespace: ${NAMESPACE} }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: ${DRIVER} }
rules:
  # To give each claim a volume.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get, list, watch, create, patch, delete]
  - { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, list, watch] }
  - { apiGroups: [""], resources: [persistentvolumeclaims/status], verbs: [patch] }
  - { apiGroups: [storage.k8s.io], resources: [storageclasses], verbs: [list, watch] }
  # To label the machines that can mount, and to replace pods that have lost their volumes.
  - { apiGroups: [""], resources: [nodes], verbs: [list, watch, patch] }
  - { apiGroups: [""], resources: [pods], verbs: [list, watch, delete] }
  # To explain both in kubectl describe.
  - { apiGroups: [""], resources: [events], verbs: [create, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: ${DRIVER} }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: ${DRIVER} }
subjects: [{ kind: ServiceAccount, name: quorlite, namespace: ${NAMESPACE} }]`;

/** Returns the manifest, or no file for a cluster outside Kubernetes. */
export function manifestFiles(record: ClusterRecord): FolderFiles {
  const plan = record.kubernetes;
  if (plan === undefined) return {};
  const options = podOptionsOf(record, plan);
  const hasVariables = Object.keys(record.variables).length > 0;
  const variablesSecret = `${plan.instance}-variables`;
  const objects = [
    FIXED_OBJECTS,
    configMapOf(record, plan),
    secretOf(plan.instance, {
      [COMMON_FILE]: `${stringify(sorted(options)).trim()}\n`,
      ...secretFiles(record),
      ...userFiles(record),
      ...certificateFilesOf(record, plan),
    }),
    ...(hasVariables ? [secretOf(variablesSecret, record.variables)] : []),
    daemonSetOf({
      ...plan,
      isRestored: plan.start.restoreFrom !== undefined,
      httpPort: record.layout.httpPort,
      memoryBytes: Number(serveOptions.memory.parse(options.memory)),
      archiveParents: archiveParentsOf(record, plan),
      variablesSecret: hasVariables ? variablesSecret : null,
      settingsHash: settingsHashOf(record),
    }),
  ];
  return { [MANIFEST]: `${objects.join('\n---\n')}\n` };
}

function podOptionsOf(
  { options }: ClusterRecord,
  { start }: KubernetesPlan,
): ClusterRecord['options'] & { readonly memory: string } {
  const { restoreFrom } = start;
  return {
    memory: MEMORY,
    ...options,
    ...(restoreFrom !== undefined && { 'restore-from': restoreFrom }),
  };
}

function configMapOf(record: ClusterRecord, { instance, start }: KubernetesPlan): string {
  const files: Record<string, string> = { [INSTANCE_FILE]: instance };
  for (const machine of record.machines.filter(({ isWitness }) => !isWitness)) {
    const sections = ownSectionsOf(record, machine, { isFounder: start.isFounder });
    files[machineFileOf(machine.host, 'toml')] = `${sections}\n`;
  }
  return `# Each pod takes the file with its machine's address, and adds ${COMMON_FILE}.
apiVersion: v1
kind: ConfigMap
metadata: { name: ${instance}, namespace: ${NAMESPACE} }
data:
${yamlEntries(files)}`;
}

function certificateFilesOf({ ca }: ClusterRecord, plan: KubernetesPlan): Record<string, string> {
  const files: Record<string, string> = { 'ca.crt': ca };
  for (const [address, pem] of Object.entries(plan.certificates))
    files[machineFileOf(address, 'pem')] = pem;
  return files;
}

function secretOf(name: string, texts: Readonly<Record<string, string>>): string {
  return `apiVersion: v1
kind: Secret
metadata: { name: ${name}, namespace: ${NAMESPACE} }
stringData:
${yamlEntries(texts)}`;
}

/**
 * Covers what a node reads only at its start, and so not certificates, secrets or further machines.
 * The users' salted passwords keep a reader of the hash from guessing the rest.
 */
function settingsHashOf({ options, variables, layout, users }: ClusterRecord): string {
  const settings = JSON.stringify([sorted(options), sorted(variables), layout.names, users]);
  return createHash('sha256').update(settings).digest('hex').slice(0, 16);
}

/** The order in the record depends on the runs of `init`, and must not restart any pod. */
function sorted(texts: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(texts).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}
