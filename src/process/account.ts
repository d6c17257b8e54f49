/** The Unix user of an application. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import { messageOf, QuorliteError } from '../base/pure/errors.ts';
import { SYSTEM_ENVIRONMENT } from '../base/system/system-programs.ts';

/** A user with its primary group. */
export interface UnixAccount {
  readonly uid: number;
  readonly gid: number;
  /** Null for a number that the machine does not know, as is usual in a container. */
  readonly login: { readonly name: string; readonly home: string; readonly shell: string } | null;
}

/** The kernel takes the next number for "no change". */
const ID_MAX = 2 ** 32 - 2;

/** The exit code of getent(1) for a key that it has not found. */
const NOT_FOUND = 2;

/** A directory service may not answer. */
const LOOKUP_MS = 30_000;

/**
 * Looks up `USER` or `USER:GROUP`, each a name or a number.
 *
 * @throws {QuorliteError} `configuration`
 */
export async function findAccount(text: string): Promise<UnixAccount> {
  try {
    const [, user, group] = /^([^:\s-][^:]*)(?::([^:\s-][^:]*))?$/.exec(text) ?? [];
    if (user === undefined) throw new Error('expected USER or USER:GROUP, as names or numbers');
    const account = await findUser(user);
    return group === undefined ? account : { ...account, gid: await findGroup(group) };
  } catch (cause) {
    throw new QuorliteError('configuration', `Cannot use the user ${text}: ${messageOf(cause)}`);
  }
}

/** Returns the words with which root starts a program as that user. They need the system's PATH. */
export function becoming({ uid, gid, login }: UnixAccount): string[] {
  const groups = login === null ? '--clear-groups' : '--init-groups';
  return ['setpriv', `--reuid=${uid}`, `--regid=${gid}`, groups, '--inh-caps=-all', '--'];
}

async function findUser(user: string): Promise<UnixAccount> {
  const number = idIn(user);
  const entry = await lookUp('passwd', user);
  if (entry !== null) {
    const [name, , uid, gid, , home, shell] = entry;
    const login = { name: String(name), home: home || '/', shell: shell || '/bin/sh' };
    return { uid: Number(uid), gid: Number(gid), login };
  }
  if (number !== null) return { uid: number, gid: number, login: null };
  throw new Error('this machine has no such user. Create it, with the same id on all machines');
}

async function findGroup(group: string): Promise<number> {
  const gid = idIn(group) ?? (await lookUp('group', group))?.[2];
  if (gid === undefined) throw new Error(`this machine has no group ${group}. Create it`);
  return Number(gid);
}

/** getent would take a larger number, or one with a sign, for the id of another user. */
function idIn(text: string): number | null {
  if (!/^\+?\d+$/.test(text)) return null;
  if (Number(text) > ID_MAX) throw new Error(`an id is at most ${ID_MAX}`);
  return Number(text);
}

async function lookUp(table: 'passwd' | 'group', key: string): Promise<string[] | null> {
  try {
    const options = { env: SYSTEM_ENVIRONMENT, cwd: '/', timeout: LOOKUP_MS };
    const { stdout } = await promisify(execFile)('getent', [table, key], options);
    return stdout.trimEnd().split(':');
  } catch (error) {
    const { code } = error as { code?: unknown };
    if (code === NOT_FOUND) return null;
    if (code === 'ENOENT')
      throw new Error('it needs the program getent. Install that', { cause: error });
    throw error;
  }
}
