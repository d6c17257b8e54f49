import type { Command } from 'commander';

import { loadOptional } from '../../../base/system/package-files.ts';
import { addGoCommand } from '../../command.ts';

const NOTES = `Flags for running a node:
  -nodes=self,peer,…   host:port of this node, then of the others
  -data=DIRECTORY      data directory (default: resqlite-<port>)
  -functions=FILE      a JavaScript module with deterministic SQL functions

Flags for the client, which runs if -nodes is not given:
  -server=host:port    one or more nodes, separated by commas (default: localhost:50051)
  -batch=FILE          execute the file and exit; stop at the first error
  -interactive         show the prompt after -batch

There is no login and no encryption. See quorlite help resqlite.md.
`;

/** Adds the `resqlite` subcommand. Its flags start with a single dash, as in Go programs. */
export function addResqliteCommand(program: Command, onExit: (code: number) => void): void {
  addGoCommand(
    program,
    {
      name: 'resqlite',
      summary: 'Replicate SQL statements, as ReSqlite does.',
      usage: '[flags]',
      about: 'flags for running a node or the SQL client, as listed below',
      notes: NOTES,
      run: async (all) =>
        (await loadOptional('run resqlite', import('./resqlite.ts'))).resqlite(all),
    },
    onExit,
  );
}
