import type { CommandSpec } from '../../command.ts';
import { nodeDataOption } from '../../machine/installed.ts';
import { option, shared } from '../../options/table.ts';
import { flag } from '../../options/value.ts';
import { supervisionOptions } from '../../run-command/options.ts';
import { NAME } from '../name-argument.ts';
import type { MountOptions, UnmountOptions } from './options.ts';

/** `quorlite volume mount` */
export const MOUNT: CommandSpec<MountOptions> = {
  name: 'mount',
  summary: 'Mount an attached volume on this machine, and run a command on it.',
  examples: [
    'volume mount shop /srv/shop --wait -- ./server  # on each machine; one of them runs it',
    'volume mount shop /mnt/shop                     # until quorlite volume unmount',
  ],
  notes:
    "It works on a node's machine, for root and for the node's user. The exit status is the\n" +
    "command's, or 75 if the volume was lost or the node has stopped.\n",
  argument: NAME,
  second: { name: '<directory>', about: 'a new or empty folder' },
  rest: { name: '[command...]', about: 'after --, the program for which the mount lasts' },
  options: {
    data: shared(nodeDataOption),
    wait: option(flag(), {
      about: 'wait for the node, and until no other machine has the volume',
      default: 'false',
    }),
    force: option(flag(), {
      about: 'take the volume from another machine, and end its users there',
      default: 'false',
    }),
    cutOff: supervisionOptions.cutOff,
    stopSignal: supervisionOptions.stopSignal,
    stopTimeout: supervisionOptions.stopTimeout,
  },
  envPrefix: 'QUORLITE_MOUNT_',
  run: async (options, volume, directory, words) =>
    (await import('./mount.ts')).mountVolume({
      ...options,
      volume: String(volume),
      directory: String(directory),
      words,
    }),
};

/** `quorlite volume unmount` */
export const UNMOUNT: CommandSpec<UnmountOptions> = {
  name: 'unmount',
  summary: 'End a mount that has no command, and make its folder writable again.',
  notes: '',
  argument: { name: '[name]', about: 'the volume (default: the one that is mounted there)' },
  second: { name: '<directory>', about: 'the folder that was given to volume mount' },
  options: {
    data: shared(nodeDataOption),
    force: option(flag(), { about: 'even if a file is open for writing', default: 'false' }),
  },
  envPrefix: 'QUORLITE_UNMOUNT_',
  run: async (options, volume, directory) =>
    (await import('./unmount.ts')).unmountVolume({ ...options, volume }, String(directory)),
};
