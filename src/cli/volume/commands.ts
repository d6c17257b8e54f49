import type { Command } from 'commander';

import { archiveKey } from '../archive/commands.ts';
import { addCommand, addGroup, type CommandSpec } from '../command.ts';
import { atOption } from '../database/history-commands.ts';
import { jsonOption } from '../options.ts';
import { accessOptions } from '../options/access.ts';
import { option, optional, shared } from '../options/table.ts';
import { flag, text } from '../options/value.ts';
import { addBrowseCommands } from './browse-commands.ts';
import { addManageCommands } from './manage-commands.ts';
import { MOUNT, UNMOUNT } from './mount/commands.ts';
import { optionalName, optionalNames, volumeOption, volumesOption } from './name-argument.ts';
import type {
  ExportOptions,
  VolumeCompactOptions,
  VolumeRestoreOptions,
  VolumeStatusOptions,
} from './options.ts';

const NOTES =
  "\nA volume's name is the first argument. For the containers of Docker or Podman,\n" +
  'see: quorlite help containers.md\n' +
  'In Kubernetes, NAMESPACE/CLAIM names a volume too.';

const TIME_NOTES = 'A time is like 2026-01-31T23:59:59Z, or an age such as "10m ago".\n';

const STATUS: CommandSpec<VolumeStatusOptions> = {
  name: 'status',
  argument: optionalNames('all'),
  summary: 'Show how full each volume is, how far back it goes, and where calls wait.',
  notes: 'It needs the permission "status", and "all" to show paths.\n',
  options: {
    volume: volumesOption,
    json: jsonOption,
    ...accessOptions,
  },
  envPrefix: 'QUORLITE_VOLUME_STATUS_',
  run: async (options) => (await import('./status.ts')).showVolumes(options),
};

const COMPACT: CommandSpec<VolumeCompactOptions> = {
  name: 'compact',
  argument: optionalNames('all'),
  summary: 'Give back the disk space of small deleted files, and of files from release 0.5.',
  notes:
    'The application can keep running. The history may get shorter.\n' +
    'It needs the permission "all".\n',
  options: {
    volume: volumesOption,
    ...accessOptions,
  },
  envPrefix: 'QUORLITE_VOLUME_COMPACT_',
  run: async (options) => (await import('./compact.ts')).compactVolumes(options),
};

/** Adds `volume` with its subcommands. */
export function addVolumeCommands(program: Command, onExit: (code: number) => void): void {
  const group = addGroup(
    program,
    'volume',
    'Create, mount and restore volumes, for programs and containers.',
  );
  group.addHelpText('after', NOTES);
  // Only a command's own usage says which of its arguments can be left out.
  group.configureHelp({
    ...group.configureHelp(),
    subcommandTerm: (command) => `${command.name()} ${command.usage()}`,
  });
  addManageCommands(group, onExit);
  addCommand(group, STATUS, onExit);
  addCommand(group, MOUNT, onExit);
  addCommand(group, UNMOUNT, onExit);
  addCommand(group, COMPACT, onExit);
  addBrowseCommands(group, onExit);
  addCommand<ExportOptions>(
    group,
    {
      name: 'export',
      summary: 'Write a volume to a plain folder, as it is or was at one moment.',
      notes: `${TIME_NOTES}The application can keep running. It needs the permission "all".\n`,
      examples: ['volume export shop /backups/monday'],
      argument: optionalName('the only one'),
      second: { name: '<directory>', about: 'a new or empty folder' },
      options: {
        volume: volumeOption,
        at: { ...atOption('export the volume as it was then'), placeholder: 'time' },
        path: optional(text('path'), { about: 'only this file or directory of the volume' }),
        from: optional(text('url'), { about: 'read this archive, and no cluster' }),
        allowEarlier: option(flag(), {
          about: 'take an earlier moment if the archive lacks a part of --at',
          default: 'false',
        }),
        archiveKey: shared(archiveKey),
        ...accessOptions,
      },
      envPrefix: 'QUORLITE_EXPORT_',
      run: async (options, _name, directory) =>
        (await import('./export.ts')).exportVolume(options, directory ?? ''),
    },
    onExit,
  );
  addCommand<VolumeRestoreOptions>(
    group,
    {
      name: 'restore',
      argument: optionalNames('those of "quorlite run"'),
      examples: [
        "volume restore shop --at '10m ago'",
        'volume restore shop --undo',
        "volume restore db files --at '10m ago'",
      ],
      summary: "Take all of the application's files and databases back to one moment.",
      notes: `${TIME_NOTES}The application is restarted. It needs the permission "all".\n`,
      options: {
        at: { ...atOption('the moment to go back to'), placeholder: 'time' },
        undo: option(flag(), { about: 'undo the last restore', default: 'false' }),
        volume: volumesOption,
        force: option(flag(), { about: 'even if no node has room for the undo', default: 'false' }),
        ...accessOptions,
      },
      envPrefix: 'QUORLITE_VOLUME_RESTORE_',
      run: async (options) => (await import('./restore.ts')).restoreVolumes(options),
    },
    onExit,
  );
}
