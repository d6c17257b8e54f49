/** The user and the variables that `--run-as` and `--app-env` give an application and its jobs. */

import { QuorliteError } from '../../../base/pure/errors.ts';
import { becoming, findAccount, type UnixAccount } from '../../../process/account.ts';
import { failureOf } from '../../../volume/mount/mounts.ts';
import { readVariables } from './variables-file.ts';

/** As whom a command runs. Without a profile, it has the user and variables of its parent. */
export interface Profile {
  /** Null keeps the node's user. */
  readonly account: UnixAccount | null;
  readonly variables: NodeJS.ProcessEnv;
}

/** The node's variables that an application with a profile keeps. */
const OF_MACHINE = /^(?:PATH|LANG|LANGUAGE|LC_[A-Z]+|TZ|TERM|COLORTERM)$/;

/** It keeps these too if it has the node's user. */
const OF_USER = /^(?:HOME|USER|LOGNAME|SHELL|TMPDIR|XDG_RUNTIME_DIR)$/;

/**
 * Returns the user of `--run-as`, after a trial of becoming it.
 *
 * @throws {QuorliteError} `configuration`
 */
export async function accountToRunAs(user: string | null): Promise<UnixAccount | null> {
  if (user === null) return null;
  const refusal = (reason: string): QuorliteError =>
    new QuorliteError('configuration', `Cannot use --run-as ${user}: ${reason}`);
  if (process.platform !== 'linux' || process.geteuid?.() !== 0)
    throw refusal('the node must run as root, on Linux');
  const account = await findAccount(user);
  const failure = await failureOf([...becoming(account), 'true']);
  if (failure === null) return account;
  throw refusal(
    `${failure}. It needs setpriv of util-linux 2.37, and the capabilities SETUID and SETGID`,
  );
}

/**
 * Returns the profile with the variables that `file` has now, or null without a user and a file.
 *
 * @throws {QuorliteError} `configuration`
 */
export async function readProfile(
  account: UnixAccount | null,
  file: string | null,
): Promise<Profile | null> {
  if (account === null && file === null) return null;
  const ofUser = account === null ? ownVariables(OF_USER) : loginVariablesOf(account);
  const ofFile = file === null ? {} : await readVariables(file);
  return { account, variables: { ...ownVariables(OF_MACHINE), ...ofUser, ...ofFile } };
}

/** Returns those variables of this process whose names match. */
export function ownVariables(names: RegExp): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => names.test(name)));
}

/** Returns the variables that a login gives that user. */
export function loginVariablesOf({ login }: UnixAccount): NodeJS.ProcessEnv {
  if (login === null) return { HOME: '/' };
  return { HOME: login.home, USER: login.name, LOGNAME: login.name, SHELL: login.shell };
}
