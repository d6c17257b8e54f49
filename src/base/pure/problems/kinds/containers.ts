import type { ProblemDefinition } from '../definition.ts';

const DRIVER = {
  level: 'error',
  check: 'kubernetes',
  page: 'start-the-application.md',
} as const;

type ContainerKind =
  | 'claim-failing'
  | 'claim-warning'
  | 'container-stopped'
  | 'csi-api'
  | 'csi-cgroup'
  | 'csi-setup'
  | 'csi-unfit'
  | 'csi-unregistered'
  | 'run-setup'
  | 'stale-reader'
  | 'watchdog-cgroup';

/** The problems of Kubernetes, container engines and the application's processes. */
export const CONTAINER_PROBLEMS: Readonly<Record<ContainerKind, ProblemDefinition>> = {
  'claim-failing': {
    level: 'warning',
    check: 'kubernetes',
    title: 'Cannot serve a claim',
    remedy: 'Remove the cause. The node keeps trying',
    ends: { by: 'cause', when: 'the step succeeds, or is no longer needed' },
    page: 'kubernetes.md',
  },
  'claim-warning': {
    level: 'warning',
    check: 'kubernetes',
    title: 'A claim or a PersistentVolume needs a correction',
    remedy: 'Correct or delete the object. "kubectl describe" shows the same as an event',
    ends: { by: 'cause', when: 'the object is corrected or deleted' },
    page: 'kubernetes.md',
    patienceMs: 10_000,
  },
  'container-stopped': {
    level: 'warning',
    check: 'application',
    title: 'Cannot restart a container',
    remedy: 'Remove the cause, and run docker start',
    ends: { by: 'cause', when: 'the container runs, or is removed' },
    page: 'containers.md',
    patienceMs: 30_000,
  },
  'csi-api': {
    ...DRIVER,
    title: "The CSI driver cannot use Kubernetes' API",
    remedy:
      "Check Kubernetes' API server. If a right is missing, apply the chart or manifest again",
    ends: { by: 'cause', when: 'its requests succeed' },
  },
  'csi-cgroup': {
    ...DRIVER,
    title: "The CSI driver cannot move watchdogs out of its container's cgroup",
    remedy:
      "Give quorlite's container privileged: true, the machine's cgroup namespace, and " +
      '/sys/fs/cgroup as a writable hostPath',
    ends: { by: 'cause', when: 'the node starts with those rights' },
  },
  'csi-setup': {
    ...DRIVER,
    title: 'The CSI driver lacks a service account, or finds no machine with its id',
    remedy: 'Run the node with the Helm chart, or the manifest of quorlite init --kubernetes',
    ends: { by: 'cause', when: 'the node has both' },
  },
  'csi-unfit': {
    ...DRIVER,
    title: 'The CSI driver cannot hold volumes on this machine',
    remedy: 'If the node is still copying data, wait. Otherwise check its disk and its network',
    ends: { by: 'cause', when: 'the node has a majority, a sound disk and current copies' },
  },
  'csi-unregistered': {
    ...DRIVER,
    title: 'The CSI driver is not registered with kubelet',
    remedy: "Check that kubelet runs, and that --kubelet-dir is kubelet's --root-dir",
    ends: { by: 'cause', when: 'kubelet accepts the driver' },
  },
  'run-setup': {
    level: 'warning',
    check: 'setup',
    title: 'A path or an option of quorlite run is unsafe, or does not work',
    remedy: 'Correct it, and restart the node',
    ends: { by: 'cause', when: 'the node starts without that fault' },
  },
  'stale-reader': {
    level: 'warning',
    check: 'volume',
    title: 'A program keeps files of an ended mount open, and may read old data',
    remedy: 'Restart it',
    ends: { by: 'cause', when: 'its process ends' },
    page: 'processes.md',
    patienceMs: 3000,
  },
  'watchdog-cgroup': {
    level: 'warning',
    check: 'watchdog',
    title: "A volume's watchdog cannot leave the node's cgroup",
    remedy:
      "Make the machine's cgroups writable for the node. In a container, use --privileged " +
      '--cgroupns=host',
    ends: {
      by: 'lapse',
      when: 'the volume is unmounted. The next mount tries again',
      whyNoLoss: 'It concerns a process, and no data',
    },
    page: 'processes.md',
    follows: { here: ['csi-cgroup'] },
  },
};
