import type { Command } from 'commander';

import { addGoCommand } from '../../command.ts';

/** Adds `rqlited`, which takes Go-style flags. */
export function addRqlitedCommand(program: Command, onExit: (code: number) => void): void {
  addGoCommand(
    program,
    {
      name: 'rqlited',
      summary: "Run one node with rqlite's server flags.",
      usage: '[flags] <data directory>',
      about: 'flags such as -http-addr localhost:4001, then the directory',
      notes:
        'Some rqlited flags are unnecessary in quorlite: they are accepted but have no effect.\n' +
        'A flag for a feature that quorlite lacks causes an error that suggests an\n' +
        'alternative. To use an option of "quorlite serve", set its environment\n' +
        'variable, for example QUORLITE_CLUSTER_SECRET. See quorlite help rqlite.md.\n',
      run: async (all) => (await import('./rqlited.ts')).rqlited(all),
    },
    onExit,
  );
}
