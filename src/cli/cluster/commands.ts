import type { Command } from 'commander';

import { must } from '../../base/pure/assert.ts';
import { addCommand, addGroup, type CommandSpec, URL_ARGUMENT } from '../command.ts';
import { dropOptions, jsonOption, shellOptions } from '../options.ts';
import { type AccessOptions, accessOptions } from '../options/access.ts';
import { option, type OptionTable } from '../options/table.ts';
import { duration, flag } from '../options/value.ts';
import type { Format } from '../output.ts';
import { type MoveCommandOptions, moveNotes, moveOptions } from './move-options.ts';
import type { RemoveOptions, TransferOptions, ViewOptions } from './options.ts';

const envPrefix = 'QUORLITE_CLUSTER_';

const viewOptions: OptionTable<ViewOptions> = {
  json: jsonOption,
  timeout: option(duration({ min: '100ms', max: '10m' }), {
    about: 'how long to wait for a node',
    default: '3s',
  }),
  ...accessOptions,
};

const STATUS: CommandSpec<ViewOptions> = {
  name: 'status',
  summary: 'Show the members, leaders, lag, disks and archive.',
  notes:
    'LEADS counts the databases in use that a node leads, and LAG the log entries it lacks.\n' +
    'Exits with status 1 if no node answers, or if any data is unavailable, damaged or at risk.\n' +
    'Needs the permission "status".\n',
  argument: URL_ARGUMENT,
  options: viewOptions,
  envPrefix: 'QUORLITE_STATUS_',
  run: async (options) => (await import('./status.ts')).status(options),
};

const DISMISS: CommandSpec<AccessOptions> = {
  name: 'dismiss',
  summary: 'Stop reporting a loss that you have dealt with.',
  examples: ['dismiss 3', 'dismiss recovery-loss'],
  notes:
    'The cluster reports a loss of data until you dismiss it. Other problems end by themselves.\n' +
    'Needs the permissions "status" and "databases".\n',
  argument: { name: '<loss>', about: 'the id that "status" shows, or a kind for all its losses' },
  options: accessOptions,
  envPrefix: 'QUORLITE_DISMISS_',
  run: async (options, loss) =>
    (await import('./dismiss.ts')).dismiss(
      options,
      must(loss, () => 'the loss is required'),
    ),
};

const LIST: CommandSpec<ViewOptions> = {
  name: 'list',
  summary: 'Print the members, as one node sees them.',
  notes: 'The leader is that of the database "main". Needs the permission "status".\n',
  argument: null,
  options: viewOptions,
  envPrefix,
  run: async (options) => (await import('./members.ts')).list(options),
};

const REMOVE: CommandSpec<RemoveOptions> = {
  name: 'remove',
  summary: 'Remove a node from the cluster for good.',
  notes:
    'The node may be running or down, and is drained first. The command returns when no\n' +
    'database needs the node any more, and can be repeated. Needs the permission "remove".\n',
  argument: { name: '<id>', about: 'the node' },
  options: {
    yes: dropOptions.yes,
    acceptLoss: option(flag(), {
      about: 'remove the node even if it may have the only intact copy of some data',
      default: 'false',
    }),
    wait: option(duration({ min: '0', max: '24h' }), {
      about: 'how long to keep waiting for a removal that is not finished',
      default: '30m',
    }),
    ...accessOptions,
  },
  envPrefix,
  run: async (options, id) => (await import('./members.ts')).remove(options, id ?? ''),
};

const TRANSFER: CommandSpec<TransferOptions> = {
  name: 'transfer',
  summary: 'Make another node the leader of a database.',
  notes:
    'Each database has its own leader. To stop a node, no transfer is needed: on SIGTERM, it\n' +
    'hands over all that it leads. Needs the permission "leader-ops".\n',
  argument: { name: '[id]', about: 'the new leader (default: the leader chooses)' },
  options: { db: shellOptions.db, ...accessOptions },
  envPrefix,
  run: async (options, id) => (await import('./transfer.ts')).transfer(options, id),
};

const PLACEMENT: CommandSpec<AccessOptions & Format> = {
  name: 'placement',
  summary: 'Show where the databases with "copies" are.',
  notes: 'PLANNED counts the databases of a node after all moves. Needs the permission "status".\n',
  argument: null,
  options: { json: jsonOption, ...accessOptions },
  envPrefix,
  run: async (options) => (await import('./placement.ts')).placement(options),
};

const DRAIN: CommandSpec<MoveCommandOptions & { readonly undo: boolean }> = {
  name: 'drain',
  summary: 'Move the databases with "copies" off a node.',
  notes: moveNotes('remove'),
  argument: { name: '<id>', about: 'the node' },
  options: {
    undo: option(flag(), { about: 'let the node get databases again', default: 'false' }),
    ...moveOptions,
  },
  envPrefix,
  run: async (options, id) => (await import('./moves.ts')).drainNode(options, id ?? ''),
};

const REBALANCE: CommandSpec<MoveCommandOptions> = {
  name: 'rebalance',
  summary: 'Spread the databases with "copies" evenly.',
  notes: moveNotes('databases'),
  argument: null,
  options: moveOptions,
  envPrefix,
  run: async (options) =>
    (await import('./moves.ts')).runMoves(options, ({ cluster }) => cluster.rebalance(options)),
};

/** Adds `status`, `dismiss`, and `cluster` with its subcommands. */
export function addClusterCommands(program: Command, onExit: (code: number) => void): void {
  addCommand(program, STATUS, onExit);
  addCommand(program, DISMISS, onExit);
  const cluster = addGroup(program, 'cluster', 'Manage nodes, leaders and where databases are.');
  addCommand(cluster, LIST, onExit);
  addCommand(cluster, REMOVE, onExit);
  addCommand(cluster, TRANSFER, onExit);
  addCommand(cluster, PLACEMENT, onExit);
  addCommand(cluster, DRAIN, onExit);
  addCommand(cluster, REBALANCE, onExit);
}
