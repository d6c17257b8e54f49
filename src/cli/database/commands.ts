import type { Command } from 'commander';

import { PAGE_MAX } from '../../base/pure/name-page.ts';
import type { NodeOperations } from '../../sdk/api/databases.ts';
import { type MoveCommandOptions, moveNotes, moveOptions } from '../cluster/move-options.ts';
import { addCommand, addGroup, type CommandSpec } from '../command.ts';
import { dropOptions, jsonOption, type ListOptions, setOptions } from '../options.ts';
import { type AccessOptions, accessOptions } from '../options/access.ts';
import { option, optional } from '../options/table.ts';
import { count, flag, text, textList } from '../options/value.ts';
import { addHistoryCommands } from './history-commands.ts';
import { type ProtocolOptions, protocolOptions, protocolSettings } from './protocol-options.ts';
import { addTenantCommands } from './tenant-commands.ts';

const COMMON = {
  notes: 'Every cluster has a database named "main", which cannot be renamed or dropped.\n',
  argument: { name: '<name>', about: 'the database' },
  options: accessOptions,
  envPrefix: 'QUORLITE_DATABASE_',
} as const;

const LIST: CommandSpec<ListOptions> = {
  ...COMMON,
  name: 'list',
  summary: 'Print the names of all databases, or of a page of them.',
  argument: null,
  options: {
    dropped: option(flag(), {
      about: 'list the dropped databases that can be restored',
      default: 'false',
    }),
    match: optional(text('pattern'), { about: "only names that match, such as 'tenant-*'" }),
    after: optional(text('name'), { about: 'only names after this one, the last of a page' }),
    limit: optional(count({ min: 1, max: PAGE_MAX }), { about: 'at most this many names' }),
    json: jsonOption,
    ...accessOptions,
  },
  run: async (options) => (await import('./databases.ts')).list(options),
};

const RENAME: CommandSpec<AccessOptions> = {
  ...COMMON,
  name: 'rename',
  summary: 'Rename a database.',
  second: { name: '<to>', about: 'the new name' },
  run: change((databases, name, to) => databases.rename(name, to)),
};

const MOVE: CommandSpec<MoveCommandOptions & { readonly to: readonly string[] }> = {
  ...COMMON,
  name: 'move',
  summary: 'Move a database with "copies" to other nodes.',
  notes: moveNotes('databases'),
  options: {
    to: option(textList('node'), { about: 'one node for each copy', default: '' }),
    ...moveOptions,
  },
  run: async (options, name) =>
    (await import('../cluster/moves.ts')).moveDatabase(options, name ?? ''),
};

/** Adds `database` and its subcommands. */
export function addDatabaseCommands(program: Command, onExit: (code: number) => void): void {
  const summary = 'List, create, change, restore and drop the databases of a cluster.';
  const database = addGroup(program, 'database', summary);
  addCommand<AccessOptions & ProtocolOptions>(
    database,
    {
      ...COMMON,
      name: 'create',
      summary: 'Create an empty database.',
      options: { ...accessOptions, ...protocolOptions },
      run: (options, ...names) =>
        change((databases, name) => databases.create(name, protocolSettings(options)))(
          options,
          ...names,
        ),
    },
    onExit,
  );
  addCommand(database, LIST, onExit);
  addCommand(database, RENAME, onExit);
  addCommand(database, MOVE, onExit);
  addHistoryCommands(database, onExit);
  addTenantCommands(database, onExit);
  addCommand(
    database,
    {
      ...COMMON,
      name: 'set',
      summary: 'Change settings of a database, or print them.',
      common: ['maxSize', 'history', 'changes', 'foreignKeys', 'statementTimeout', 'copies', 'url'],
      options: setOptions,
      run: async (options, name) => (await import('./databases.ts')).set(options, name ?? ''),
    },
    onExit,
  );
  addCommand(
    database,
    {
      ...COMMON,
      name: 'drop',
      summary: 'Remove a database. It can be restored while its history lasts.',
      options: dropOptions,
      run: async (options, name) => (await import('./databases.ts')).drop(options, name ?? ''),
    },
    onExit,
  );
  addCommand(
    database,
    {
      ...COMMON,
      name: 'erase',
      summary: 'Delete the history of a dropped database from all nodes, for good.',
      options: { yes: dropOptions.yes, ...accessOptions },
      run: async (options, name) => (await import('./databases.ts')).erase(options, name ?? ''),
    },
    onExit,
  );
}

/** Builds the `run` function of a command. Commander has already checked required arguments. */
function change(
  use: (databases: NodeOperations, name: string, to: string) => Promise<void>,
): CommandSpec<AccessOptions>['run'] {
  return async (options, name, to) => {
    const { withDatabases } = await import('./databases.ts');
    return withDatabases(options, (databases) => use(databases, name ?? '', to ?? ''));
  };
}
