/** The steps that the scripts `install` are made of. Each can be repeated. */

import { shellWord } from '../../base/pure/shell-word.ts';
import { VERSION } from '../../base/pure/version.ts';
import { CONFIG_DIRECTORY, SERVICE, STATE_DIRECTORY } from '../machine/installed.ts';
import { COMMON_MARKS } from './configuration.ts';
import type { ClusterRecord } from './folder.ts';
import { APP_HOME, type AppUser, nodeUserOf, type PlannedMachine } from './layout.ts';
import { archiveDirectoryOf } from './unit.ts';

/** The file of an update that has the options of `--options`. */
export const OPTIONS_FILE = 'options.toml';

/** Makes a new `quorlite.toml`, and keeps the operator's edits. TOML allows each key only once. */
export const MERGE_OPTIONS: string = `begin='^${COMMON_MARKS.begin}$'
end='^${COMMON_MARKS.end}$'
[ "$(grep -c -e "$begin" -e "$end" "$etc/quorlite.toml")" != 1 ] ||
  fail "$etc/quorlite.toml has only one of the two comments of ${OPTIONS_FILE}. Put the other back"
kept=$(sed "/$begin/,/$end/d" "$etc/quorlite.toml")
printf '%s\\n\\n' "$kept" > quorlite.toml
for key in $(sed -n 's/ = .*//p' ${OPTIONS_FILE}); do
  ! grep -qE "^[[:space:]\\"']*$key[[:space:]\\"']*=" quorlite.toml ||
    fail "$etc/quorlite.toml sets $key already. Delete that line, and repeat this"
done
cat ${OPTIONS_FILE} >> quorlite.toml
put quorlite.toml`;

/** Replaces the variables that `node.env` has, and keeps the others. */
export const MERGE_VARIABLES: string = `defaults=/etc/default/${SERVICE}
names=$(sed 's/^/^/; s/=.*/=/' node.env)
{ grep -asv "$names" "$defaults" || true; cat node.env; } | place /dev/stdin "$defaults" root 600`;

/** A new executable gets the place of the .deb's, so that it cannot hide a later package. */
export const PUT_EXECUTABLE = `sha256sum --status -c SHA256SUMS ||
  fail 'the executable is damaged. Copy this folder again'
program=/usr/bin/quorlite
[ -w /usr/bin ] && [ ! -e /usr/local/bin/quorlite ] || program=/usr/local/bin/quorlite
install -m 755 quorlite "$program.new"
if ! "$program.new" --version > /dev/null; then
  rm "$program.new"
  fail "the executable does not run. It needs $(uname -m), glibc, libstdc++ and libatomic"
fi
commit "$program"`;

/** An earlier release never tells systemd that it has started. */
export const RELEASE: string = VERSION.split('.').slice(0, 2).join('.');

/** Returns the variables and functions that all steps use. */
export function scriptHead({ name, layout }: ClusterRecord, { id, host }: PlannedMachine): string {
  return `#!/bin/sh
# Run this as root on ${host}.
set -eu
umask 077
cd "$(dirname "$0")"
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:$PATH
machine='${id} of ${name}'
user=${nodeUserOf(layout)}
etc=${CONFIG_DIRECTORY}
unit=/etc/systemd/system/${SERVICE}.service

fail() { printf '%s\\n' "Cannot install ${id} (${host}): $*" >&2; exit 1; }
is_this_machine() { grep -qsFx "$machine" "$etc/machine"; }
# Nobody ever sees half of a file.
commit() { sync "$1.new"; mv -f "$1.new" "$1"; sync "$(dirname "$1")"; }
place() { install -D -o "$3" -m "$4" "$1" "$2.new"; commit "$2"; }
put() { place "$1" "$etc/$1" "$user" 400; }
folder() { [ -e "$1" ] || install -d -o "$2" -g "$(id -g "$2")" -m "\${3:-700}" "$1"; }

[ "$(id -u)" = 0 ] || fail 'run this as root'
`;
}

/** Creates the application's user. A volume stores owners as numbers, which must agree. */
export function appUserStep({ name, uid, gid }: AppUser): string {
  return `if ! id ${name} > /dev/null 2>&1; then
  { [ "$(getent group ${name} | cut -d : -f 3)" = ${gid} ] ||
    groupadd --gid ${gid} ${name}; } &&
    useradd --system --uid ${uid} --gid ${gid} \\
      --home-dir ${APP_HOME} --shell /usr/sbin/nologin ${name} ||
    fail 'cannot create ${name} as ${uid}:${gid}. Do it, or run init anew with other --app-ids'
fi
ids=$(id -u ${name}):$(id -g ${name})
[ "$ids" = ${uid}:${gid} ] ||
  fail "${name} needs the ids ${uid}:${gid} on all machines." \\
    "Change them, or run init anew with --app-ids $ids"
folder ${APP_HOME} ${name}`;
}

/** Installs the unit's drop-in. It never creates the archive beneath a missing mount. */
export function archiveStep(record: ClusterRecord): string {
  const dropIn = 'place archive.conf "$unit.d/archive.conf" root 644';
  const directory = archiveDirectoryOf(record);
  if (directory === null) return dropIn;
  return `${dropIn}
archive=${shellWord(directory)}
case $(findmnt -nfo TARGET -T "$(dirname "$archive")" || true) in
  '' | / | "$(findmnt -nfo TARGET -T ${STATE_DIRECTORY})") ;;
  *) folder "$archive" "$user" || true ;;
esac
[ -d "$archive" ] ||
  printf 'Warning: the archive %s is missing. Mount its disk, and create it.\\n' "$archive" >&2`;
}

/** Adds a host or an address to a list in `quorlite.toml`, and keeps the operator's edits. */
export function extendListStep(key: string, item: string): string {
  const has = `grep '^${key} *=' "$etc/quorlite.toml" | grep -qF '"${item}"'`;
  return `if ! ${has}; then
  { grep -q '^[^#]*\\b${key}\\W*=' "$etc/quorlite.toml" || echo '${key} = [ ]'
    cat "$etc/quorlite.toml"; } |
    sed 's/^${key} *= *\\[/& "${item}",/' > quorlite.toml
  put quorlite.toml
  ${has} || fail "add ${item} to the list ${key} in $etc/quorlite.toml, and repeat this"
fi`;
}
