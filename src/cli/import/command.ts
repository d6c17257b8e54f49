import type { Command } from 'commander';

import { addCommand } from '../command.ts';
import { shellOptions } from '../options.ts';
import { type AccessOptions, accessOptions } from '../options/access.ts';
import { option, type OptionTable } from '../options/table.ts';
import { flag } from '../options/value.ts';
import { type FileFlags, fileFlags, importOptionsOf } from './options.ts';

interface Flags extends AccessOptions, FileFlags {
  readonly db: string;
  readonly dryRun: boolean;
}

const options: OptionTable<Flags> = {
  db: shellOptions.db,
  dryRun: option(flag(), { about: 'only check the file, and show its columns', default: 'false' }),
  ...fileFlags,
  ...accessOptions,
};

/** Adds `quorlite import`. */
export function addImportCommand(program: Command, onExit: (code: number) => void): void {
  addCommand(
    program,
    {
      name: 'import',
      summary: 'Import a CSV or JSON Lines file into a table.',
      notes:
        'The whole file is checked before a row is inserted. A missing table is created, with\n' +
        'types inferred from the values. The file may be compressed with gzip or zstd.\n',
      argument: { name: '<file>', about: 'input file, or - for stdin' },
      second: { name: '<table>', about: 'new or existing table' },
      options,
      envPrefix: 'QUORLITE_IMPORT_',
      run: async (flags, file, table) =>
        (await import('./import.ts')).importCommand(flags, {
          file: file ?? '',
          table: table ?? '',
          options: importOptionsOf(flags),
        }),
    },
    onExit,
  );
}
