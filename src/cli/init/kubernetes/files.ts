/** What a run of `init` writes for Kubernetes, and what it tells the user to do with that. */

import { EXCLUDED_LABEL } from '../../../volume/kubernetes/names.ts';
import {
  type ClusterRecord,
  type FolderFiles,
  hasFirstFile,
  readFirstFile,
  readSigner,
  shownPath,
  usesChart,
} from '../folder.ts';
import { chartSecretOf, type FolderSecrets } from './chart.ts';
import { NAMESPACE } from './daemon-set.ts';
import { manifestOf } from './manifest.ts';
import { STORAGE_LABEL } from './pod-files.ts';

/** The file with the chart's values, which only the move of a manifest's cluster writes. */
export const VALUES = 'values.yaml';

const MANIFEST = 'quorlite.yaml';
const SECRET = 'secret.yaml';

const KUBECTL = `kubectl -n ${NAMESPACE}`;
const COPY_CHART = '  quorlite help --copy-to quorlite-doc';
const HELM_INSTALL = `  helm install quorlite quorlite-doc/deploy/helm -n ${NAMESPACE}`;

/** Follows `init --add`. */
export const INCLUDE_MACHINES: string =
  'Then, for each new machine that Kubernetes had before:\n' +
  `  kubectl label node NAME ${EXCLUDED_LABEL}-`;

/** Precedes the manifest of `init --restore`, whose DaemonSet has another selector. */
export const DELETE_OLD_PODS: string =
  'If Kubernetes still has the pods of the lost cluster, first run:\n' +
  `  ${KUBECTL} delete ds quorlite`;

/** Follows a Secret with a change that nodes read only at their start. */
export const RESTART_PODS: string = `  ${KUBECTL} rollout restart ds quorlite`;

/** Returns the manifest or the Secret of a new cluster, or no file outside Kubernetes. */
export function firstKubernetesFiles(record: ClusterRecord, secrets: FolderSecrets): FolderFiles {
  const plan = record.kubernetes;
  if (plan === undefined) return {};
  if (usesChart(record)) return { [SECRET]: chartSecretOf(record, plan, secrets) };
  return { [MANIFEST]: manifestOf(record, plan, secrets.authorityKey) };
}

/** The same for a later run. @throws {QuorliteError} if `first`, the folder, lacks a secret */
export function laterKubernetesFiles(record: ClusterRecord, first: string): FolderFiles {
  const plan = record.kubernetes;
  if (plan === undefined) return {};
  if (usesChart(record))
    return firstKubernetesFiles(record, {
      authorityKey: readSigner(first, record).key,
      prometheusPassword: readFirstFile(first, 'prometheus-password').trim(),
    });
  const authorityKey = hasFirstFile(first, 'ca.key') ? readSigner(first, record).key : null;
  return { [MANIFEST]: manifestOf(record, plan, authorityKey) };
}

/** Says how to apply that file. */
export function applyInstruction(directory: string, record: ClusterRecord): readonly string[] {
  const { kubernetes } = record;
  if (kubernetes === undefined) return [];
  if (usesChart(record)) return ['Run:', `  kubectl apply -f ${shownPath(directory, SECRET)}`];
  return [
    `When the machines can get the image ${kubernetes.image}, run:`,
    `  kubectl apply -f ${shownPath(directory, MANIFEST)}`,
  ];
}

/** Says how to install the chart, after its Secret. */
export function installInstruction(): readonly string[] {
  return [
    `  kubectl label node NAME... ${STORAGE_LABEL}=true`,
    COPY_CHART,
    `${HELM_INSTALL} --set machines=3,archive=URL`,
  ];
}

/** Says how the chart takes over the objects of a manifest, after its Secret. */
export function moveInstruction(directory: string, instance: string): readonly string[] {
  return [
    `  kubectl label node NAME... ${STORAGE_LABEL}=true  # all machines of the manifest`,
    COPY_CHART,
    `${HELM_INSTALL} -f ${shownPath(directory, VALUES)} --take-ownership --force-conflicts`,
    `  ${KUBECTL} rollout status ds/quorlite`,
    `  ${KUBECTL} delete configmap,secret ${instance} ${instance}-variables --ignore-not-found`,
    'With Helm 3, leave out --force-conflicts. Apply or delete no earlier manifest afterwards.',
    `To stay with the manifest, delete ${shownPath(directory)} instead.`,
  ];
}
