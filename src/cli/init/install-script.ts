/** The script `install` in a machine's folder. It can be repeated. */

import { posix } from 'node:path';

import { sh } from '../../base/pure/sh.ts';
import { shellWord } from '../../base/pure/shell-word.ts';
import { DATA_DIRECTORY, SERVICE, STATE_DIRECTORY } from '../machine/installed.ts';
import type { ClusterRecord } from './folder.ts';
import { folderOf, type MachineLayout, type PlannedMachine } from './layout.ts';
import {
  appUserStep,
  archiveStep,
  MERGE_VARIABLES,
  PUT_EXECUTABLE,
  RELEASE,
  scriptHead,
} from './script-steps.ts';

/** New directories and the links of `systemctl enable` must be durable before the source goes. */
const SYNC_ALL = `sync -f "$etc" "$(dirname "$unit")" ${posix.dirname(STATE_DIRECTORY)}`;

/** One change of an update. */
export interface UpdateStep {
  /** What it replaces. A machine refuses to replace that with an earlier update's. */
  readonly subject: string;
  readonly script: string;
  readonly needsRestart: boolean;
}

/** Returns the script that sets a machine up from `files`. It keeps each file that exists. */
export function setUpScript(
  record: ClusterRecord,
  machine: PlannedMachine,
  files: readonly string[],
): string {
  const { application, appUser } = record.layout;
  const command = appUser === null || application === null ? [] : ['--', ...application.command];
  const steps = [
    `${scriptHead(record, machine)}
as_user() (
  name=$1
  shift
  umask 022
  exec setpriv --reuid "$name" --regid "$(id -g "$name")" --init-groups --reset-env \\
    env CACHE_DIRECTORY=/var/cache/${SERVICE} QUORLITE_MACHINE="$etc" "$@"
)
is_recent() {
  printf '%s\\n' ${RELEASE} "$(as_user "$user" quorlite --version 2> /dev/null)" | sort -CV
}

if ! is_this_machine; then
  for file in "$etc"/* "$unit" ${DATA_DIRECTORY}; do
    [ ! -e "$file" ] || fail "$file belongs to another node. If that is retired, move it away"
  done
fi
id "$user" > /dev/null 2>&1 ||
  useradd --system --user-group --home-dir ${STATE_DIRECTORY} --shell /usr/sbin/nologin "$user"
folder ${STATE_DIRECTORY} "$user"
folder /var/cache/${SERVICE} "$user" 755`,
    appUser !== null && appUserStep(appUser),
    files.includes('quorlite') &&
      `if ! is_this_machine || ! is_recent; then\n${PUT_EXECUTABLE.replaceAll(/^/gm, '  ')}\nfi`,
    `is_recent ||
  fail 'install the package of quorlite ${RELEASE} or later on this machine, and repeat this'`,
    files.includes('node.env') &&
      `if ! is_this_machine; then\n${MERGE_VARIABLES.replaceAll(/^/gm, '  ')}\nfi`,
    `install -d -m 755 "$etc"
echo "$machine" | place /dev/stdin "$etc/machine" root 644
for file in quorlite.toml users.json cluster-secret ca.crt node.pem app.env; do
  [ -e "$etc/$file" ] || [ ! -e "$file" ] || put "$file"
done`,
    `if [ ! -e "$unit" ]; then`,
    files.includes('archive.conf') && archiveStep(record).replaceAll(/^/gm, '  '),
    `  place quorlite.service "$unit" root 644
fi`,
    ...volumeSteps(record.layout),
    `cd ${shellWord(application?.workdir ?? STATE_DIRECTORY)} ||
  fail 'install the application first'
systemctl is-active --quiet ${SERVICE} ||
  as_user root quorlite doctor node ${command.map(shellWord).join(' ')} ||
  fail "correct the errors above, and repeat this. The files are in $etc"
systemctl daemon-reload
systemctl enable --now ${SERVICE} || fail 'the node has not started. See journalctl -u ${SERVICE}'
${SYNC_ALL}
echo 'Started ${machine.id}. Delete this folder from the machine.'
echo 'To see the cluster, run as root: quorlite status'
`,
  ];
  return steps.filter((step) => step !== false).join('\n');
}

/** Returns the script of the update with that `number`, which works under a running node. */
export function updateScript(
  record: ClusterRecord,
  machine: PlannedMachine,
  { number, steps }: { readonly number: number; readonly steps: readonly UpdateStep[] },
): string {
  const noted = steps.map(({ subject, script }) => `${script}\nnote ${subject}`);
  const restart = steps.some((step) => step.needsRestart)
    ? `when all nodes are up, run \`systemctl restart ${SERVICE}\``
    : 'it needs no restart';
  return `${scriptHead(record, machine)}
is_this_machine ||
  fail 'this folder is for another machine or cluster, or its node is not installed here yet'
for subject in ${steps.map(({ subject }) => subject).join(' ')}; do
  last=$(cat "$etc/updates/$subject" 2> /dev/null || echo 0)
  [ "$last" -le ${number} ] ||
    fail "this is update-${number}, but the machine has its $subject from update-$last"
done
[ ! -e cluster-secret ] || grep -qFxf cluster-secret "$etc/cluster-secret" ||
  fail 'this machine has none of these secrets. Install the updates in their order'
note() { echo ${number} | place /dev/stdin "$etc/updates/$1" root 644; }
${noted.join('\n')}
${SYNC_ALL}
echo 'Updated ${machine.id}; ${restart}. Delete this folder from the machine.'
`;
}

/** The node owns the parent, to set the folder aside. Once it has run, the folder is covered. */
function volumeSteps({ application, appUser, user }: MachineLayout): readonly string[] {
  const owner = appUser?.name ?? user;
  const remedyOf = (folder: string): string =>
    `Repeat this after you run: ${sh`chown -R ${owner}: ${folder}`}`;
  return (application?.volume ?? []).map(folderOf).map(
    (folder) => `volume=${shellWord(folder)}
if [ ! -e ${DATA_DIRECTORY} ]; then
  folder ${shellWord(posix.dirname(folder))} "$user" ${appUser === null ? 700 : 755}
  folder "$volume" ${owner}
  as_user ${owner} test -w "$volume" ||
    fail "${owner} cannot write $volume." ${shellWord(remedyOf(folder))}
fi`,
  );
}
