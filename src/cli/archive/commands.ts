import type { Command } from 'commander';

import { addCommand, addGroup } from '../command.ts';
import { atOption, MOMENT_NOTES } from '../database/history-commands.ts';
import { jsonOption } from '../options.ts';
import { option, optional, type OptionSpec } from '../options/table.ts';
import { flag, secret, text } from '../options/value.ts';
import type { Format } from '../output.ts';
import type { ArchiveOptions, RestoreOptions } from './options.ts';

/** The option `--archive-key`. */
export const archiveKey: OptionSpec<string | null> = optional(secret('key'), {
  about: 'the key, if the archive is encrypted',
});

const URL_NOTES = 'An archive is file:///DIRECTORY or s3://BUCKET/PREFIX. No cluster is needed.\n';

/** Adds `restore`, and `archive` with its subcommands. */
export function addArchiveCommands(program: Command, onExit: (code: number) => void): void {
  addCommand<RestoreOptions>(
    program,
    {
      name: 'restore',
      summary: 'Write a database from an archive to a SQLite file.',
      notes: `${URL_NOTES}${MOMENT_NOTES}The file appears only when it is complete.\n`,
      argument: { name: '<file>', about: 'the new file' },
      options: {
        from: optional(text('url'), { about: "the archive (default: the installed machine's)" }),
        db: option(text('name'), { about: 'database name', default: 'main' }),
        at: atOption('the moment to restore (default: the last state)'),
        allowEarlier: option(flag(), {
          about: 'take an earlier state if an object is damaged',
          default: 'false',
        }),
        archiveKey,
      },
      envPrefix: 'QUORLITE_',
      run: async (options, file) => (await import('./archive.ts')).restore(options, file ?? ''),
    },
    onExit,
  );
  const archive = addGroup(program, 'archive', 'List and check the content of an archive.');
  const common = {
    argument: { name: '[url]', about: "the archive (default: the installed machine's)" },
    options: { archiveKey },
    envPrefix: 'QUORLITE_',
  };
  addCommand<ArchiveOptions & Format>(
    archive,
    {
      ...common,
      name: 'list',
      options: { json: jsonOption, archiveKey },
      summary: 'Print the databases of an archive, and the periods that it has of each.',
      notes: URL_NOTES,
      run: async (options, url) => (await import('./list.ts')).list(options, url),
    },
    onExit,
  );
  addCommand<ArchiveOptions>(
    archive,
    {
      ...common,
      name: 'verify',
      summary: 'Restore everything in an archive to a temporary file, and check it.',
      notes: `${URL_NOTES}Exits with status 1 if something is missing or damaged.\n`,
      run: async (options, url) => (await import('./archive.ts')).verify(options, url),
    },
    onExit,
  );
}
