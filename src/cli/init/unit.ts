import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';

import { CONFIG_DIRECTORY } from '../machine/installed.ts';
import type { ClusterRecord } from './folder.ts';
import { folderOf, type MachineLayout, nodeUserOf } from './layout.ts';

const CONFIG = `--config=${CONFIG_DIRECTORY}/quorlite.toml`;

const SERVE = `ExecStart=/usr/bin/env quorlite serve ${CONFIG}`;

const ONLY_SQL = `Restart=on-failure
TimeoutStopSec=30
PrivateDevices=yes
ProtectHome=yes
# Add ReadWritePaths= for a backup directory.
ProtectSystem=strict`;

const KILL_NODE = `# If the node dies, its helpers must first end the containers that use a volume.
KillMode=process`;

const KILL_MIXED = `\
# Only the node gets SIGTERM. It stops the application, which can write until it has ended.
KillMode=mixed`;

const CONTAINERS = `${KILL_NODE}
TimeoutStopSec=90
Restart=always
OOMPolicy=continue`;

const AS_ROOT = `RuntimeDirectory=quorlite
# Do not add PrivateTmp, ProtectSystem or the like, which hide the volumes from the machine.`;

const WITHOUT_RIGHTS = `CapabilityBoundingSet=
NoNewPrivileges=yes
PrivateTmp=yes
ProtectKernelTunables=yes`;

const IN_USER_NAMESPACE = `# The node mounts the volume in a user namespace.
# PrivateDevices would hide /dev/fuse.
DevicePolicy=closed
DeviceAllow=/dev/fuse rw
RestrictNamespaces=user mnt uts
ProtectControlGroups=yes
ProtectKernelModules=yes
ProtectSystem=full`;

/** Returns the systemd unit of a node. */
export function unitOf(layout: MachineLayout): string {
  return `[Unit]
Description=quorlite node
${orderLines(layout).join('\n')}

[Service]
Type=notify
NotifyAccess=all
${serviceLines(layout).join('\n')}
ExecReload=/bin/sh -c "kill -HUP $MAINPID"
WatchdogSec=120
WatchdogSignal=SIGKILL
# Variables for the node, such as AWS_ACCESS_KEY_ID.
EnvironmentFile=-/etc/default/quorlite
StateDirectory=quorlite
StateDirectoryMode=0700
# The single executable unpacks itself here.
CacheDirectory=quorlite
RestartSec=5
# A node that cannot be a member exits with this code at every start.
RestartPreventExitStatus=78
LimitNOFILE=65536
# Do not add MemoryDenyWriteExecute, under which Node.js cannot run.

[Install]
WantedBy=multi-user.target
`;
}

/** Returns the unit's drop-in for the archive, which a later run may replace. */
export function archiveUnitOf(record: ClusterRecord): string {
  const head = '# quorlite init replaces this file when the options change.\n';
  const directory = archiveDirectoryOf(record);
  if (directory === null) return head;
  // All machines share that disk. If they required it, its failure would stop the cluster.
  const mounts = `${head}[Unit]\nAfter=remote-fs.target\n`;
  if (nodeUserOf(record.layout) === 'root') return mounts;
  return `${mounts}\n[Service]\nReadWritePaths=${pathWord(`-${directory}`)}\n`;
}

/** Returns the archive's directory. Null without an archive, or for a bucket. */
export function archiveDirectoryOf({ options }: ClusterRecord): string | null {
  const url = URL.parse(options['archive'] ?? '');
  if (url?.protocol !== 'file:' || url.host !== '') return null;
  return fileURLToPath(url, { windows: false });
}

function orderLines({ application, hasContainers }: MachineLayout): readonly string[] {
  const mounts = application !== null || hasContainers;
  const needs = `network-online.target${mounts ? ' modprobe@fuse.service' : ''}`;
  // A volume itself must not be named, or systemd would stop the node when it is unmounted.
  const parents = new Set(application?.volume.map((one) => posix.dirname(folderOf(one))));
  return [
    `Wants=${needs}`,
    `After=${needs}`,
    ...(hasContainers ? ['Before=docker.service podman-restart.service'] : []),
    ...parents.values().map((parent) => `RequiresMountsFor=${pathWord(parent)}`),
  ];
}

function serviceLines(layout: MachineLayout): readonly string[] {
  const { application, appUser, hasContainers } = layout;
  const user = `User=${layout.user}`;
  if (application === null && hasContainers) return [SERVE, CONTAINERS, AS_ROOT];
  if (application === null) return [user, SERVE, ONLY_SQL, WITHOUT_RIGHTS];
  const run = runLines(application, hasContainers ? KILL_NODE : KILL_MIXED);
  if (appUser !== null) return [run, AS_ROOT];
  return [user, run, IN_USER_NAMESPACE, WITHOUT_RIGHTS];
}

function runLines(
  { command, workdir }: NonNullable<MachineLayout['application']>,
  killMode: string,
): string {
  return `ExecStart=/usr/bin/env quorlite run ${CONFIG} -- ${command.map(quoted).join(' ')}
WorkingDirectory=${workdir.replaceAll('%', '%%')}
${killMode}
TimeoutStopSec=90
SuccessExitStatus=143
# The node also ends if the application exits with 0, and the cluster needs its vote.
Restart=always
# The node goes on if the kernel kills a process of the application.
OOMPolicy=continue`;
}

/** Quotes a word so that systemd expands nothing in it. It reads all of JSON's escapes. */
function quoted(word: string): string {
  return /^[\w/.:=,@+-]+$/.test(word) ? word : JSON.stringify(word).replaceAll(/[%$]/g, '$&$&');
}

/** Outside a command, `$` has no meaning. */
function pathWord(path: string): string {
  return quoted(path).replaceAll('$$', '$');
}
