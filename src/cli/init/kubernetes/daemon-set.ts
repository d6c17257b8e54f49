import { DRIVER, EXCLUDED_LABEL } from '../../../volume/kubernetes/names.ts';
import { CONFIG_DIRECTORY, STATE_DIRECTORY } from '../../machine/installed.ts';
import type { KubernetesPlan } from '../folder.ts';
import { POD_FILES } from './pod-files.ts';
import { yamlString } from './yaml.ts';

/** The namespace of the pods. Deleting the manifest deletes it, so it is not for applications. */
export const NAMESPACE = 'quorlite-system';

/** This is a variable, because the image of an earlier release refuses an unknown key in a file. */
const RESTORE_REQUIRED = `
            - { name: QUORLITE_RESTORE_REQUIRED, value: "true" }`;

/** What differs between the DaemonSets of clusters. Each change restarts the pods. */
export interface PodSettings extends Pick<KubernetesPlan, 'instance' | 'image' | 'kubeletDir'> {
  readonly httpPort: number;
  readonly memoryBytes: number;
  readonly archiveParents: readonly string[];
  readonly variablesSecret: string | null;
  readonly settingsHash: string;
  readonly isRestored: boolean;
}

/** Returns the DaemonSet in YAML. */
export function daemonSetOf(settings: PodSettings): string {
  const { instance, settingsHash } = settings;
  return `apiVersion: apps/v1
kind: DaemonSet
metadata: { name: quorlite, namespace: ${NAMESPACE} }
spec:
  # A selector cannot change, so Kubernetes refuses the manifest of another quorlite cluster.
  selector:
    matchLabels:
      app.kubernetes.io/name: quorlite
      app.kubernetes.io/instance: ${instance}
  # The default strategy replaces one pod at a time.
  minReadySeconds: 10
  template:
    metadata:
      labels:
        app.kubernetes.io/name: quorlite
        app.kubernetes.io/instance: ${instance}
      # Changed options restart the pods. New certificates, secrets and machines do not.
      annotations: { ${DRIVER}/settings: "${settingsHash}" }
    spec:
      serviceAccountName: quorlite
      priorityClassName: system-node-critical
      # The node must be able to end the processes that use a lost volume.
      hostPID: true
      # Replication needs neither the pods' network nor their DNS.
      hostNetwork: true
      enableServiceLinks: false
      # A stopping node first moves its applications to other machines.
      terminationGracePeriodSeconds: 120
      tolerations: [{ operator: Exists }]
      # On a machine that the ConfigMap lacks, the pod sets this label, which removes the pod.
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - key: ${EXCLUDED_LABEL}
                    operator: NotIn
                    values: [${instance}, "true"]
                  - { key: kubernetes.io/os, operator: In, values: [linux] }
${containerOf(settings)}
${volumesOf(settings)}`;
}

function containerOf({
  image,
  httpPort,
  memoryBytes,
  variablesSecret,
  isRestored,
}: PodSettings): string {
  const variables = `\n          envFrom: [{ secretRef: { name: ${variablesSecret} } }]`;
  const requestMiB = Math.ceil(memoryBytes / 2 / 2 ** 20);
  return `      containers:
        - name: quorlite
          image: ${yamlString(image)}
          imagePullPolicy: IfNotPresent
          command:
            - sh
            - -ec
            - |
              quorlite init-pod "$NODE_NAME" "$NODE_IP"
              # quorlite recover needs a pod without a running node.
              while [ -e ${STATE_DIRECTORY}/paused ]; do
                echo 'The node starts when you delete ${STATE_DIRECTORY}/paused'
                sleep 5
              done
              exec quorlite serve --config ${CONFIG_DIRECTORY}/quorlite.toml
          env:
            - { name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: NODE_IP, valueFrom: { fieldRef: { fieldPath: status.hostIP } } }
            - { name: POD_UID, valueFrom: { fieldRef: { fieldPath: metadata.uid } } }\
${isRestored ? RESTORE_REQUIRED : ''}${variablesSecret === null ? '' : variables}
          ports: [{ name: https, containerPort: ${httpPort} }]
          # Add no readiness probe: a rollout replaces all unready pods at once, as in an election.
          startupProbe:
            httpGet: { scheme: HTTPS, port: https, path: /readyz }
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 1000000
          # Add no limit and no liveness probe: a killed node takes its applications with it.
          resources: { requests: { cpu: 250m, memory: ${requestMiB}Mi } }
          securityContext: { privileged: true, runAsUser: 0 }
          terminationMessagePolicy: FallbackToLogsOnError`;
}

function volumesOf({ instance, kubeletDir, archiveParents }: PodSettings): string {
  const folders = [
    { name: 'data', path: STATE_DIRECTORY, type: 'DirectoryOrCreate', propagation: 'None' },
    { name: 'kubelet', path: kubeletDir, type: 'Directory', propagation: 'Bidirectional' },
    ...archiveParents.map((path, at) => ({
      name: `archive-${at + 1}`,
      path,
      type: 'DirectoryOrCreate',
      propagation: 'HostToContainer',
    })),
  ];
  const mounts = folders.map(
    ({ name, path, propagation }) =>
      `- { name: ${name}, mountPath: ${yamlString(path)}, mountPropagation: ${propagation} }`,
  );
  const volumes = folders.map(
    ({ name, path, type }) =>
      `- { name: ${name}, hostPath: { path: ${yamlString(path)}, type: ${type} } }`,
  );
  return `          volumeMounts:
            ${mounts.join('\n            ')}
            # The node's watchdogs leave the container's cgroup, so that they outlive a killed node.
            - { name: cgroup, mountPath: /host/cgroup }
            - { name: configuration, mountPath: ${CONFIG_DIRECTORY} }
            - { name: manifest, mountPath: ${POD_FILES}, readOnly: true }
      volumes:
        ${volumes.join('\n        ')}
        - { name: cgroup, hostPath: { path: /sys/fs/cgroup, type: Directory } }
        - { name: configuration, emptyDir: { medium: Memory } }
        - name: manifest
          projected:
            # This is 0400: only root can read the files.
            defaultMode: 256
            sources:
              - configMap: { name: ${instance} }
              - secret: { name: ${instance} }`;
}
