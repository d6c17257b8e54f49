/** The files with which a kubelet runs the driver and the writers without an API server. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';

import { loadService } from '../../../src/base/net/proto.ts';
import { daemonSetOf } from '../../../src/cli/init/kubernetes/daemon-set.ts';
import { WATCHDOG_CGROUP } from '../../../src/process/cgroup-moves.ts';
import { CSI_PROTO } from '../../../src/volume/kubernetes/csi/requests.ts';
import { DRIVER } from '../../../src/volume/kubernetes/names.ts';
import { FOLDER } from '../../volume/kubelet.ts';
import { HEAD, OPERATOR_SERVICE } from '../virtual-machine.ts';

/** The image of each pod's first process. */
export const PAUSE_IMAGE = 'localhost/pause:test';

const KUBELET_DIR = '/var/lib/kubelet';
const VOLUME = 'uploads';
const TARGET = `${KUBELET_DIR}/pods/writers/volumes/kubernetes.io~csi/${VOLUME}/mount`;

const VARIABLES = `VOLUME=${VOLUME}
TARGET=${TARGET}
CSI_SOCKET=${KUBELET_DIR}/plugins/${DRIVER}/csi.sock
WATCHDOGS=/sys/fs/cgroup/${WATCHDOG_CGROUP}`;

const CONTAINERD = `version = 2

[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${PAUSE_IMAGE}"

[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = { SystemdCgroup = true }`;

/** All settings of cgroups but the driver are kubelet's defaults. */
const KUBELET = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: systemd
staticPodPath: /etc/kubernetes/manifests
enableServer: false
authentication: { webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
makeIPTablesUtilChains: false
resolvConf: ''`;

/** The node is alone, and needs no certificate. */
const COMMAND = `command: [quorlite, serve, --csi, --data, /var/lib/quorlite/data, --memory, 1GiB]`;

/** Returns the guest's files by their paths. Each round has a pod of writers. */
export function guestFiles(
  image: string,
  rounds: readonly string[],
): Record<string, string | Uint8Array> {
  const source = (name: string): string => fs.readFileSync(join(import.meta.dirname, name), 'utf8');
  return {
    ...OPERATOR_SERVICE,
    operator: [HEAD, VARIABLES, source('rounds.sh')].join('\n'),
    'etc/hostname': 'guest',
    'etc/hosts': '127.0.0.1 localhost guest',
    'etc/resolv.conf': '',
    'etc/containerd/config.toml': CONTAINERD,
    'etc/systemd/system/kubelet.service': '[Service]\nExecStart=kubelet --config /etc/kubelet.yaml',
    'etc/kubelet.yaml': KUBELET,
    'etc/kubernetes/manifests/quorlite.yaml': driverPod(image),
    'test/writers.pl': source('writers.pl'),
    'test/NodePublishVolume': requestOf('NodePublishVolume'),
    'test/NodeUnpublishVolume': requestOf('NodeUnpublishVolume'),
    ...Object.fromEntries(rounds.map((round) => [`test/${round}.yaml`, writersPod(image, round)])),
  };
}

/** Returns the pod of the shipped DaemonSet, without what needs an API server. */
function driverPod(image: string): string {
  const daemonSet = daemonSetOf({
    instance: 'test',
    image,
    kubeletDir: KUBELET_DIR,
    httpPort: 4001,
    memoryBytes: 2 ** 30,
    archiveParents: [],
    variablesSecret: null,
    settingsHash: '',
    isRestored: false,
  });
  const replacements = {
    serviceAccountName: '',
    command: COMMAND,
    env: '',
    startupProbe: '',
    projected: 'emptyDir: {}',
  };
  let spec = daemonSet.slice(daemonSet.indexOf('\n    spec:')).replaceAll('\n    ', '\n');
  for (const [key, text] of Object.entries(replacements)) {
    const entry = new RegExp(String.raw`^( +)${key}:.*(?:\n\1 .*)*`, 'm');
    assert.match(spec, entry);
    spec = spec.replace(entry, `$1${text}`);
  }
  return `apiVersion: v1\nkind: Pod\nmetadata: { name: quorlite }${spec}`;
}

/** The pod has no privileges. It takes the machine's network, because the guest has no other. */
function writersPod(image: string, round: string): string {
  return `apiVersion: v1
kind: Pod
metadata: { name: ${round} }
spec:
  hostNetwork: true
  restartPolicy: Never
  containers:
    - name: writers
      image: ${image}
      imagePullPolicy: Never
      command: [perl, /test/writers.pl, ${round}]
      volumeMounts:
        - { name: data, mountPath: /data }
        - { name: round, mountPath: /round }
        - { name: test, mountPath: /test }
  volumes:
    - { name: data, hostPath: { path: ${TARGET} } }
    - { name: round, hostPath: { path: /var/tmp/${round}, type: DirectoryOrCreate } }
    - { name: test, hostPath: { path: /test } }`;
}

/** Returns the body of a gRPC call about the target. */
function requestOf(method: string): Uint8Array {
  const service = loadService({ file: CSI_PROTO, name: 'csi.v1.Node' });
  const fields = { volume_id: VOLUME, target_path: TARGET, volume_capability: FOLDER };
  const message = service[method].requestSerialize(fields);
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}
