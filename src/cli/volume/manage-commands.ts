/** The commands that make, list, change and drop volumes. */

import type { Command } from 'commander';

import { SETTING_ROWS } from '../../sqlite/request/volume-settings.ts';
import { VOLUME_NAME_RULE } from '../../volume/core/volume-name.ts';
import { addCommand, type CommandSpec } from '../command.ts';
import { atOption } from '../database/history-commands.ts';
import { jsonOption } from '../options.ts';
import { accessOptions } from '../options/access.ts';
import { option, optional } from '../options/table.ts';
import { count, filePath, flag, oneOf, text } from '../options/value.ts';
import { storedSettingOptions } from '../options/volume-settings.ts';
import { NAME } from './name-argument.ts';
import type {
  VolumeAcceptOptions,
  VolumeCreateOptions,
  VolumeDropOptions,
  VolumeEraseOptions,
  VolumeForkOptions,
  VolumeListOptions,
  VolumeSetOptions,
  VolumeUndropOptions,
} from './options.ts';

const NEEDS_ALL = 'It needs the permission "all".\n';

const STORED = { ...storedSettingOptions, ...accessOptions };

const DROP_ID = { ...count({ min: 1, max: Number.MAX_SAFE_INTEGER }), limit: '' };

const AT_ONCE = SETTING_ROWS.flatMap(({ flag, applies, atOnce }) => {
  if (applies === 'at once') return [`--${flag}`];
  return atOnce === undefined ? [] : [`--${flag} ${atOnce}`];
});

const CREATE: CommandSpec<VolumeCreateOptions> = {
  name: 'create',
  summary: 'Create a volume that any node can mount.',
  examples: ['volume create shop --from /srv/shop/data --cache cache --max-size 10GiB'],
  notes: `Stop the programs that use the folder first. The folder stays as it is.\n${NEEDS_ALL}`,
  argument: { ...NAME, about: VOLUME_NAME_RULE },
  options: {
    from: optional(filePath('directory'), { about: 'copy this folder of this machine into it' }),
    ...STORED,
  },
  envPrefix: 'QUORLITE_VOLUME_CREATE_',
  run: async (options, name) => (await import('./manage.ts')).runCreate(options, String(name)),
};

const LIST: CommandSpec<VolumeListOptions> = {
  name: 'list',
  summary: 'List the volumes, with their holders, sizes and settings.',
  notes: 'It needs the permission "status".\n',
  argument: null,
  options: {
    dropped: option(flag(), { about: 'list those that undrop can bring back', default: 'false' }),
    json: jsonOption,
    ...accessOptions,
  },
  envPrefix: 'QUORLITE_VOLUME_LIST_',
  run: async (options) => (await import('./list.ts')).showVolumeList(options),
};

const SET: CommandSpec<VolumeSetOptions> = {
  name: 'set',
  summary: 'Change the settings or the mode of a volume.',
  notes:
    `These apply at once: ${AT_ONCE.join(', ')}.\n` +
    `The other settings apply from the next mount. ${NEEDS_ALL}`,
  argument: NAME,
  options: {
    mode: optional(oneOf(['attach', 'run']), {
      about: 'whether nodes mount it on request, or for "quorlite run"',
    }),
    forgetClaim: option(flag(), {
      about: 'remove its claim, after Kubernetes is gone',
      default: 'false',
    }),
    ...STORED,
  },
  envPrefix: 'QUORLITE_VOLUME_SET_',
  run: async (options, name) => (await import('./manage.ts')).runSet(options, String(name)),
};

const FORK: CommandSpec<VolumeForkOptions> = {
  name: 'fork',
  summary: 'Copy one moment of a volume to a new volume.',
  examples: ['volume fork shop shop-test --at "10m ago"'],
  notes: `The original can stay in use. By default, the copy has its settings.\n${NEEDS_ALL}`,
  argument: NAME,
  second: { name: '<copy>', about: 'the name of the new volume' },
  options: {
    at: { ...atOption('copy the volume as it was then'), placeholder: 'time' },
    ...STORED,
  },
  envPrefix: 'QUORLITE_VOLUME_FORK_',
  run: async (options, name, copy) =>
    (await import('./manage.ts')).runFork(options, { volume: String(name), copy: String(copy) }),
};

const DROP: CommandSpec<VolumeDropOptions> = {
  name: 'drop',
  summary: 'Delete a volume that no node holds. It prints the command that undoes that.',
  notes: `With --keep-free, or as a claim, an unchanged recent fork keeps no undo.\n${NEEDS_ALL}`,
  argument: NAME,
  options: {
    force: option(flag(), { about: 'even if the node has no room for the undo', default: 'false' }),
    ...accessOptions,
  },
  envPrefix: 'QUORLITE_VOLUME_DROP_',
  run: async (options, name) => (await import('./manage.ts')).runDrop(options, String(name)),
};

const UNDROP: CommandSpec<VolumeUndropOptions> = {
  name: 'undrop',
  summary: 'Bring back a dropped volume.',
  notes: `That works by default for 24 hours, unless the disks run short of space.\n${NEEDS_ALL}`,
  argument: NAME,
  options: {
    id: optional(DROP_ID, { about: 'which one, if several had the name (default: the last)' }),
    as: optional(text('name'), { about: 'copy it to a volume with this name instead' }),
    ...accessOptions,
  },
  envPrefix: 'QUORLITE_VOLUME_UNDROP_',
  run: async (options, name) => (await import('./manage.ts')).runUndrop(options, String(name)),
};

const ERASE: CommandSpec<VolumeEraseOptions> = {
  name: 'erase',
  summary: 'Delete a dropped volume from all nodes, for good.',
  notes: `An archive keeps its copy until --archive-retention has passed.\n${NEEDS_ALL}`,
  argument: NAME,
  options: {
    id: optional(DROP_ID, { about: 'which one, if several had the name (default: all)' }),
    yes: option(flag(), { about: 'do not ask for confirmation', default: 'false' }),
    ...accessOptions,
  },
  envPrefix: 'QUORLITE_VOLUME_ERASE_',
  run: async (options, name) => (await import('./manage.ts')).runErase(options, String(name)),
};

const ACCEPT: CommandSpec<VolumeAcceptOptions> = {
  name: 'accept',
  summary: 'Use the files of a volume that a recovery has left out, as they are.',
  notes:
    'Files may be missing, or of different times. Other volumes and the archive keep all that\n' +
    `they have. ${NEEDS_ALL}`,
  argument: NAME,
  options: {
    yes: option(flag(), { about: 'do not ask for confirmation', default: 'false' }),
    ...accessOptions,
  },
  envPrefix: 'QUORLITE_VOLUME_ACCEPT_',
  run: async (options, name) => (await import('./manage.ts')).runAccept(options, String(name)),
};

/** Adds them to the command `volume`. */
export function addManageCommands(group: Command, onExit: (code: number) => void): void {
  addCommand(group, CREATE, onExit);
  addCommand(group, LIST, onExit);
  addCommand(group, SET, onExit);
  addCommand(group, FORK, onExit);
  addCommand(group, DROP, onExit);
  addCommand(group, UNDROP, onExit);
  addCommand(group, ERASE, onExit);
  addCommand(group, ACCEPT, onExit);
}
