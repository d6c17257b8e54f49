import type { Command } from 'commander';

import { addCommand } from '../command.ts';
import { atOption } from '../database/history-commands.ts';
import { jsonOption } from '../options.ts';
import { accessOptions } from '../options/access.ts';
import type { Format } from '../output.ts';
import { optionalName, volumeOption } from './name-argument.ts';
import type { BrowseOptions } from './options.ts';

const NOTES =
  'A single argument is a path. The top directory of a volume is /.\n' +
  'A time is like 2026-01-31T23:59:59Z, or an age such as "10m ago".\n' +
  'In a path, \\xNN is a byte and \\\\ a backslash. It needs the permission "all".\n';

const argument = optionalName('the only one');
const json = { ...jsonOption, about: 'print a line of JSON for each file' };
const time = (about: string): ReturnType<typeof atOption> => ({
  ...atOption(about),
  placeholder: 'time',
});

/** Adds `ls`, `diff` and `cat` to the command `volume`. */
export function addBrowseCommands(group: Command, onExit: (code: number) => void): void {
  addCommand<BrowseOptions & Format>(
    group,
    {
      name: 'ls',
      summary: 'List the files in a directory of a volume, as they are or were.',
      examples: ['volume ls shop /', "volume ls shop uploads --at '10m ago'"],
      notes: NOTES,
      argument,
      second: { name: '[path]', about: 'a directory or a file within the volume' },
      options: {
        at: time('list the files as they were then'),
        volume: volumeOption,
        json,
        ...accessOptions,
      },
      envPrefix: 'QUORLITE_VOLUME_LS_',
      run: async (options, _name, path) =>
        (await import('./browse.ts')).printFiles(options, path ?? ''),
    },
    onExit,
  );
  addCommand<BrowseOptions & Format>(
    group,
    {
      name: 'diff',
      summary: 'List the files that were added, deleted or modified since a moment.',
      examples: ["volume diff shop / --at '10m ago'"],
      notes: NOTES,
      argument,
      second: { name: '[path]', about: 'only this directory or file' },
      options: {
        at: time('the moment to compare with'),
        volume: volumeOption,
        json,
        ...accessOptions,
      },
      envPrefix: 'QUORLITE_VOLUME_DIFF_',
      run: async (options, _name, path) =>
        (await import('./browse.ts')).printDiff(options, path ?? ''),
    },
    onExit,
  );
  addCommand<BrowseOptions>(
    group,
    {
      name: 'cat',
      summary: 'Write one file of a volume to standard output, as it is or was.',
      examples: ["volume cat shop uploads/logo.png --at '10m ago' > logo.png"],
      notes: NOTES,
      argument,
      second: { name: '<path>', about: 'a file within the volume' },
      options: { at: time('read the file as it was then'), volume: volumeOption, ...accessOptions },
      envPrefix: 'QUORLITE_VOLUME_CAT_',
      run: async (options, _name, path) =>
        (await import('./browse.ts')).printFile(options, path ?? ''),
    },
    onExit,
  );
}
