import type { Command } from 'commander';

import { addCommand, addGroup } from '../command.ts';
import { type AccessOptions, accessOptions } from '../options/access.ts';
import { optional } from '../options/table.ts';
import { text } from '../options/value.ts';

/** Options of `quorlite volume export`. */
export interface ExportOptions extends AccessOptions {
  readonly volume: string | null;
}

/** Adds `volume` with its subcommands. */
export function addVolumeCommands(program: Command, onExit: (code: number) => void): void {
  addCommand<ExportOptions>(
    addGroup(program, 'volume', "Work with an application's volumes."),
    {
      name: 'export',
      summary: 'Write a volume to a plain folder, as it is at one moment.',
      notes: 'The application can keep running. It needs the permission "all".\n',
      argument: { name: '<directory>', about: 'a new or empty folder' },
      options: {
        volume: optional(text('name'), { about: 'the volume, if the cluster has several' }),
        ...accessOptions,
      },
      envPrefix: 'QUORLITE_EXPORT_',
      run: async (options, directory) =>
        (await import('./export.ts')).exportVolume(options, directory ?? ''),
    },
    onExit,
  );
}
