/**
 * Starts a command under its profile. Several programs run as root before the command, and a
 * variable such as LD_PRELOAD must not act on them. Every user can read a command line. So the
 * variables travel under other names, and the last shell, which runs as the user, renames them.
 */

import { SYSTEM_ENVIRONMENT } from '../../../base/system/system-programs.ts';
import { becoming, type UnixAccount } from '../../../process/account.ts';
import type { CommandLine } from '../../../process/command.ts';
import { shell } from '../../../process/entrance.ts';
import type { Profile } from './profile.ts';

/** A shell cannot assign these. They keep their names, which mean nothing to root's programs. */
const UNASSIGNABLE = /[.-]|^(?:E?UID|PPID|GROUPS)$/;

/** Gives the folder $1 to the owner $0 if it is root's and empty, as a new volume is. */
const ADOPT = '[ ! -O "$1" ] || [ -n "$(ls -A "$1")" ] || chown "$0" "$1"; shift; exec "$@"';

const WARN_UNLESS_WRITABLE = `[ -w "$1" ] || printf >&2 '%s\\n' "quorlite: The user $0 cannot \
write $1. Check its parent folders, or run as root: \
quorlite app stop; chown -R $0 $1; quorlite app start"
shift; exec "$@"`;

/** What a command gets besides its profile. */
export interface ProfileExtras {
  /** The variables of the drivers. Their NODE_OPTIONS come before the application's own. */
  readonly variables?: NodeJS.ProcessEnv;
  /** The folders of the mounted volumes, which the user must be able to write. */
  readonly folders?: readonly string[];
}

/** Returns what to spawn. Only root may pass a profile with an account. */
export function profiledLine(
  profile: Profile | null,
  words: readonly string[],
  { variables = {}, folders = [] }: ProfileExtras,
): Pick<CommandLine, 'words' | 'environment'> {
  if (profile === null) return { words, environment: merged(process.env, variables) };
  const environment = { ...SYSTEM_ENVIRONMENT };
  const steps: string[] = [];
  for (const [name, value] of Object.entries(merged(profile.variables, variables))) {
    if (UNASSIGNABLE.test(name)) {
      environment[name] = value;
      continue;
    }
    const carrier = `QUORLITE_CARRIED_${steps.length}`;
    environment[carrier] = `${name}=${value}`;
    steps.push(`export "$${carrier}"; unset ${carrier}`);
  }
  const script = [...steps, 'exec "$@"'].join('; ');
  const before = profile.account === null ? [] : becomingOwner(profile.account, folders);
  return { words: [...before, ...shell(), '-c', script, 'quorlite', ...words], environment };
}

function merged(own: NodeJS.ProcessEnv, added: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const options = [added['NODE_OPTIONS'], own['NODE_OPTIONS']].join(' ').trim();
  return { ...own, ...added, ...('NODE_OPTIONS' in added && { NODE_OPTIONS: options }) };
}

/** The node must not touch its own mounts, so these steps belong to the instance. */
function becomingOwner(account: UnixAccount, folders: readonly string[]): string[] {
  const owner = `${account.uid}:${account.gid}`;
  const forEach = (script: string): string[] =>
    folders.flatMap((folder) => [...shell(), '-c', script, owner, folder]);
  return [...forEach(ADOPT), ...becoming(account), ...forEach(WARN_UNLESS_WRITABLE)];
}
