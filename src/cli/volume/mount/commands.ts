import type { CommandSpec } from '../../command.ts';
import { nodeDataOption } from '../../machine/installed.ts';
import { option, shared } from '../../options/table.ts';
import { flag, textList } from '../../options/value.ts';
import { lifecycleOptions } from '../../run-command/lifecycle-options.ts';
import { supervisionOptions } from '../../run-command/options.ts';
import { proxyOptions } from '../../run-command/proxy-options.ts';
import type { MountOptions, UnmountOptions } from './options.ts';

const { gate: _gate, ...ungatedOptions } = proxyOptions;

/** `quorlite volume mount` */
export const MOUNT: CommandSpec<MountOptions> = {
  name: 'mount',
  summary: 'Mount an attached volume on this machine, and run a command on it.',
  usage: '[options] [name directory] [-- command...]',
  examples: [
    'volume mount shop /srv/shop --wait -- ./server  # on each machine; one of them runs it',
    'volume mount shop /mnt/shop                     # until quorlite volume unmount',
    'volume mount --volume /db --volume /files --wait --proxy 80=127.0.0.1:3000 -- ./server',
  ],
  common: ['volume', 'wait', 'force', 'proxy', 'health', 'data'],
  notes:
    "It works on a node's machine, for root and for the node's user. The exit status is the\n" +
    "command's, or 75 after a lost volume, a failed health check or a stop of the node.\n",
  argument: { name: '[name]', about: 'the volume, unless --volume gives all' },
  second: { name: '[directory]', about: 'a new or empty folder' },
  rest: { name: '[command...]', about: 'after --, the program for which the mount lasts' },
  options: {
    data: shared(nodeDataOption),
    volume: option(textList('dir[=name]'), {
      about: 'mount this volume too; all volumes of a command move together',
      default: '',
    }),
    wait: option(flag(), {
      about: 'wait for the node, and until no other machine has the volume',
      default: 'false',
    }),
    force: option(flag(), {
      about: 'take the volume from another machine, and end its users there',
      default: 'false',
    }),
    ...lifecycleOptions,
    healthTimeout: {
      ...lifecycleOptions.healthTimeout,
      about: 'stop the command and move its volumes when --health has not answered for this long',
    },
    ...ungatedOptions,
    cutOff: supervisionOptions.cutOff,
    stopSignal: supervisionOptions.stopSignal,
    stopTimeout: supervisionOptions.stopTimeout,
  },
  envPrefix: 'QUORLITE_MOUNT_',
  run: async (options, volume, directory, words) =>
    (await import('./mount.ts')).mountVolume(options, [volume, directory], words),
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
