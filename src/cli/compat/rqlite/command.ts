import type { Command } from 'commander';

import { addCommand } from '../../command.ts';
import { rqliteOptions } from './options.ts';

/** Adds `rqlite`, the rqlite-compatible shell. */
export function addRqliteCommand(program: Command, onExit: (code: number) => void): void {
  addCommand(
    program,
    {
      name: 'rqlite',
      summary: 'Run a shell with the flags and output of the rqlite shell.',
      notes:
        'Each line is one statement, with or without a semicolon. SQL errors go to standard\n' +
        'output. If no flag gives the address of the node, it is read from $RQLITE_HOST.\n',
      argument: null,
      options: rqliteOptions,
      envPrefix: 'QUORLITE_RQLITE_',
      run: async (options) => (await import('./rqlite.ts')).rqlite(options),
    },
    onExit,
  );
}
