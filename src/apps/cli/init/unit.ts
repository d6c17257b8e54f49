import { CONFIG_DIRECTORY } from '../machine/installed.ts';
import type { MachineLayout } from './layout.ts';

const CONFIG = `--config=${CONFIG_DIRECTORY}/quorlite.toml`;

const SERVE = `ExecStart=/usr/bin/env quorlite serve ${CONFIG}
Restart=on-failure
TimeoutStopSec=30
PrivateDevices=yes
ProtectHome=yes
# Add ReadWritePaths= for a backup or archive directory.
ProtectSystem=strict`;

/** Returns the systemd unit of a node. */
export function unitOf({ user, application }: MachineLayout): string {
  const needs = `network-online.target${application === null ? '' : ' modprobe@fuse.service'}`;
  return `[Unit]
Description=quorlite node
Wants=${needs}
After=${needs}

[Service]
Type=exec
User=${user}
${application === null ? SERVE : runLines(application)}
# Variables for the node and its application, such as AWS_ACCESS_KEY_ID.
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
CapabilityBoundingSet=
NoNewPrivileges=yes
PrivateTmp=yes
ProtectKernelTunables=yes

[Install]
WantedBy=multi-user.target
`;
}

function runLines({ command, workdir }: NonNullable<MachineLayout['application']>): string {
  return `ExecStart=/usr/bin/env quorlite run ${CONFIG} -- ${command.map(quoted).join(' ')}
WorkingDirectory=${workdir.replaceAll('%', '%%')}
# Only the node gets SIGTERM. It stops the application, which can write until it has ended.
KillMode=mixed
TimeoutStopSec=90
SuccessExitStatus=143
# The node also ends if the application exits with 0, and the cluster needs its vote.
Restart=always
# The node mounts the volume in a user namespace. PrivateDevices would hide /dev/fuse.
DevicePolicy=closed
DeviceAllow=/dev/fuse rw
RestrictNamespaces=user mnt uts
ProtectControlGroups=yes
ProtectKernelModules=yes
ProtectSystem=full`;
}

/** Quotes a word so that systemd expands nothing in it. It reads all of JSON's escapes. */
function quoted(word: string): string {
  return /^[\w/.:=,@+-]+$/.test(word) ? word : JSON.stringify(word).replaceAll(/[%$]/g, '$&$&');
}
