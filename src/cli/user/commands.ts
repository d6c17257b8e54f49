import type { Command } from 'commander';

import type { Users } from '../../sdk/api/users.ts';
import { addCommand, addGroup, type CommandSpec } from '../command.ts';
import { jsonOption } from '../options.ts';
import { type AccessOptions, accessOptions } from '../options/access.ts';
import type { Format } from '../output.ts';
import { type UserOptions, userOptions } from './options.ts';

const USER = {
  name: '<name>',
  about: "user name; '*' means all clients, including anonymous ones",
};
const TOKEN = {
  name: '<token-name>',
  about: 'a label for the token, such as the name of a server',
};

const COMMON = { notes: '', argument: USER, envPrefix: 'QUORLITE_USER_' } as const;

const RIGHTS_NOTES =
  '--allow replaces the permissions in one scope: a table, a database, or the cluster. Other\n' +
  'scopes are unchanged. The exception is --allow none: on a database it also clears the\n' +
  'permissions on its tables, and on the cluster it clears all permissions of the user.\n';

const LIST: CommandSpec<AccessOptions & Format> = {
  ...COMMON,
  name: 'list',
  summary: 'Print all users and their permissions.',
  argument: null,
  options: { json: jsonOption, ...accessOptions },
  run: async (options) => (await import('./users.ts')).list(options),
};

const REMOVE: CommandSpec<AccessOptions> = {
  ...COMMON,
  name: 'remove',
  summary: 'Remove a user and revoke their tokens.',
  options: accessOptions,
  run: change((users, name) => users.remove(name)),
};

const RIGHTS_COMMANDS: readonly CommandSpec<UserOptions>[] = [
  {
    ...COMMON,
    name: 'add',
    summary: 'Create a user, prompting for the password.',
    notes:
      'The first user needs --allow all. Once a user exists, clients must log in.\n' + RIGHTS_NOTES,
    options: userOptions,
    run: async (options, name) => (await import('./users.ts')).add(options, name ?? ''),
  },
  {
    ...COMMON,
    name: 'set',
    summary: "Change a user's permissions or password, and print the result.",
    notes: RIGHTS_NOTES,
    options: userOptions,
    run: async (options, name) => (await import('./users.ts')).set(options, name ?? ''),
  },
];

const TOKEN_COMMANDS: readonly CommandSpec<AccessOptions>[] = [
  {
    ...COMMON,
    name: 'add',
    summary: 'Create and print a token. It cannot be shown again.',
    notes: 'Applications send "Authorization: Bearer TOKEN" instead of a name and password.\n',
    second: TOKEN,
    options: accessOptions,
    run: async (options, name, token) =>
      (await import('./users.ts')).addToken(options, name ?? '', token ?? ''),
  },
  {
    ...COMMON,
    name: 'remove',
    summary: 'Revoke a token.',
    second: TOKEN,
    options: accessOptions,
    run: change((users, name, token) => users.removeToken(name, token)),
  },
];

/** Adds `user` and its subcommands. */
export function addUserCommands(program: Command, onExit: (code: number) => void): void {
  const user = addGroup(program, 'user', 'Manage users and their permissions.');
  addCommand(user, LIST, onExit);
  for (const command of RIGHTS_COMMANDS) addCommand(user, command, onExit);
  addCommand(user, REMOVE, onExit);
  const token = addGroup(user, 'token', 'Create and revoke access tokens for applications.');
  for (const command of TOKEN_COMMANDS) addCommand(token, command, onExit);
}

/**
 * Builds the `run` function of a command that changes users or tokens by calling `use`. The
 * command-line parser has already checked that the required arguments are present.
 */
function change(
  use: (users: Users, name: string, token: string) => Promise<void>,
): CommandSpec<AccessOptions>['run'] {
  return async (options, name, token) => {
    const { withUsers } = await import('./users.ts');
    return withUsers(options, (users) => use(users, name ?? '', token ?? ''));
  };
}
