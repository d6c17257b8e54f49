import type { Command } from 'commander';

import type { ApplicationOrder } from '../../base/pure/application-report.ts';
import { addCommand, addGroup, type CommandSpec } from '../command.ts';
import { jsonOption } from '../options.ts';
import { type AccessOptions, accessOptions } from '../options/access.ts';
import { option, type OptionTable } from '../options/table.ts';
import { duration, flag } from '../options/value.ts';
import type { Format } from '../output.ts';
import type { OrderOptions, StartingOptions } from './options.ts';

const envPrefix = 'QUORLITE_APP_';

const notes =
  'The nodes keep running. It waits until that is done, and otherwise exits with status 1.\n' +
  'Needs the permission "all".\n';

const orderOptions: OptionTable<OrderOptions> = {
  wait: option(duration({ min: '1s', max: '1h' }), {
    about: 'how long to wait; the order stays in force after that',
    default: '15m',
  }),
  json: jsonOption,
  ...accessOptions,
};

const STATUS: CommandSpec<AccessOptions & Format> = {
  name: 'status',
  summary: 'Show where it runs, which standbys are ready, and what is protected.',
  notes: 'Exits with status 1 unless the application serves. Needs the permission "status".\n',
  argument: null,
  options: { json: jsonOption, ...accessOptions },
  envPrefix,
  run: async (options) => (await import('./app.ts')).showApplication(options),
};

const STOP: CommandSpec<OrderOptions> = {
  name: 'stop',
  summary: 'Stop it until "app start". Its data stays open on one node.',
  notes,
  argument: null,
  options: orderOptions,
  envPrefix,
  run: async (options) =>
    (await import('./app.ts')).giveOrder(options, { kind: 'stop', node: null, allowsOlder: false }),
};

/** Adds `app` with its subcommands. */
export function addAppCommands(program: Command, onExit: (code: number) => void): void {
  const group = addGroup(program, 'app', 'Show, move, restart, stop and start the application.');
  const argument = {
    name: '[node]',
    about: 'its id (default: a ready one with the newest version)',
  };
  addCommand(group, STATUS, onExit);
  addCommand(
    group,
    { ...starting('move', 'Stop it, and start it on another node.'), argument },
    onExit,
  );
  addCommand(group, starting('restart', 'Stop it, and start it on the same node.'), onExit);
  addCommand(group, STOP, onExit);
  addCommand(group, starting('start', 'Start it after "app stop".'), onExit);
}

function starting(kind: ApplicationOrder, summary: string): CommandSpec<StartingOptions> {
  const allowOlder = option(flag(), {
    about: 'start it even if its version is older than the last that ran',
    default: 'false',
  });
  return {
    name: kind,
    summary,
    notes,
    argument: null,
    options: { allowOlder, ...orderOptions },
    envPrefix,
    run: async (options, node) =>
      (await import('./app.ts')).giveOrder(options, {
        kind,
        node: node ?? null,
        allowsOlder: options.allowOlder,
      }),
  };
}
