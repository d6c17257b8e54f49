import type { Command } from 'commander';

import { addGoCommand } from '../command.ts';

/** Adds `rqlited`, whose flags are Go's. */
export function addRqlitedCommand(program: Command, onExit: (code: number) => void): void {
  addGoCommand(
    program,
    {
      name: 'rqlited',
      summary: 'Run one node by the command line of rqlited.',
      usage: '[flags] <data directory>',
      about: 'flags such as -http-addr localhost:4001, then the directory',
      notes:
        'Flags that mean nothing here change nothing; those for which there is something else\n' +
        'are refused, and the error says what. Options of quorlite serve are variables, such as\n' +
        'QUORLITE_CLUSTER_SECRET. See docs/rqlite.md.\n',
      run: async (all) => (await import('./rqlited.ts')).rqlited(all),
    },
    onExit,
  );
}
