/** The script `install` in a machine's folder. It can be repeated. */

import { CONFIG_DIRECTORY, STATE_DIRECTORY } from '../machine/installed.ts';
import { COMMON_MARKS } from './configuration.ts';
import type { ClusterRecord } from './folder.ts';
import { folderOf, type PlannedMachine } from './layout.ts';

/** The file of an update that has the options of `--options`. */
export const OPTIONS_FILE = 'options.toml';

/** Makes a new `quorlite.toml`, and keeps the operator's edits. TOML allows each key only once. */
const MERGE_OPTIONS = `begin='^${COMMON_MARKS.begin}$'
end='^${COMMON_MARKS.end}$'
[ "$(grep -c -e "$begin" -e "$end" "$etc/quorlite.toml")" != 1 ] ||
  fail "$etc/quorlite.toml has only one of the two comments of ${OPTIONS_FILE}. Put the other back"
umask 077
kept=$(sed "/$begin/,/$end/d" "$etc/quorlite.toml")
printf '%s\\n\\n' "$kept" > quorlite.toml
for key in $(sed -n 's/ = .*//p' ${OPTIONS_FILE}); do
  ! grep -qE "^[[:space:]\\"']*$key[[:space:]\\"']*=" quorlite.toml ||
    fail "$etc/quorlite.toml sets $key already. Delete that line, and repeat this"
done
cat ${OPTIONS_FILE} >> quorlite.toml
put quorlite.toml`;

/** Returns the script that sets a machine up. It keeps each file that exists. */
export function setUpScript(record: ClusterRecord, machine: PlannedMachine): string {
  const { application } = record.layout;
  const volumes = (application?.volume ?? []).map((one) => `volume ${shellWord(folderOf(one))}\n`);
  return `${headOf(record, machine)}
as_user() { setpriv --reuid "$user" --regid "$(id -g "$user")" --init-groups --reset-env "$@"; }
folder() { [ -e "$1" ] || install -d -o "$user" -g "$(id -g "$user")" -m 700 "$1"; }
volume() {
  folder "$(dirname "$1")"
  folder "$1"
  as_user test -w "$1" || fail "$user cannot write $1. Change its owner, and repeat this"
}

unit=/etc/systemd/system/quorlite.service
if ! is_this_machine; then
  for file in "$etc"/* "$unit" ${STATE_DIRECTORY}/data; do
    [ ! -e "$file" ] || fail "$file belongs to another node. If that is retired, move it away"
  done
fi
id "$user" >/dev/null 2>&1 ||
  useradd --system --user-group --home-dir ${STATE_DIRECTORY} --shell /usr/sbin/nologin "$user"
as_user quorlite --version >/dev/null || fail 'install Node.js and quorlite for all users first'
install -d -m 755 "$etc"
echo "$machine" > "$etc/machine"
for file in quorlite.toml users.json cluster-secret ca.crt node.pem; do
  [ -e "$etc/$file" ] || put "$file"
done
[ -e "$unit" ] || install -m 644 quorlite.service "$unit"
folder ${STATE_DIRECTORY}
${volumes.join('')}cd ${shellWord(application?.workdir ?? STATE_DIRECTORY)}
systemctl is-active --quiet quorlite ||
  as_user quorlite doctor node --config "$etc/quorlite.toml" ||
  fail "correct the errors above, and repeat this. The files are in $etc"
systemctl daemon-reload
systemctl enable --now quorlite
echo 'Started ${machine.id}. Delete this folder from the machine.'
echo 'For the log, run: journalctl -u quorlite'
`;
}

/** Returns the script that replaces `files` under a running node. */
export function updateScript(
  record: ClusterRecord,
  machine: PlannedMachine,
  files: readonly string[],
): string {
  const restart = files.includes(OPTIONS_FILE)
    ? 'when all nodes are up, run `systemctl restart quorlite`'
    : 'it needs no restart';
  return `${headOf(record, machine)}
is_this_machine || fail 'this folder is for another machine or cluster'
[ ! -e cluster-secret ] || grep -qFxf cluster-secret "$etc/cluster-secret" ||
  fail 'this machine has none of these secrets. Install the updates in their order'
${files.map((file) => (file === OPTIONS_FILE ? MERGE_OPTIONS : `put ${file}`)).join('\n')}
echo 'Updated ${machine.id}; ${restart}. Delete this folder from the machine.'
`;
}

/** Quotes a word for a POSIX shell. */
export function shellWord(word: string): string {
  return /^[\w/.:,@+-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
}

function headOf({ name, layout }: ClusterRecord, { id, host }: PlannedMachine): string {
  return `#!/bin/sh
# Run this as root on ${host}.
set -eu
cd "$(dirname "$0")"
machine='${id} of ${name}'
user=${layout.user}
etc=${CONFIG_DIRECTORY}

fail() { echo "Cannot install ${id} (${host}): $1" >&2; exit 1; }
is_this_machine() { grep -qsFx "$machine" "$etc/machine"; }
# Only the node's user can read a file, and it never sees half of one.
put() {
  install -o "$user" -m 400 "$1" "$etc/$1.new"
  sync "$etc/$1.new"
  mv -f "$etc/$1.new" "$etc/$1"
  sync "$etc"
}

[ "$(id -u)" = 0 ] || fail 'run this as root'
`;
}
