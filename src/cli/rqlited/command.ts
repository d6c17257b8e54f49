import type { Command } from 'commander';

import { addGoCommand } from '../command.ts';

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
        'Flags that quorlite does not need are ignored. Unsupported flags are rejected with a\n' +
        'suggested alternative. To use an option of "quorlite serve", set its environment\n' +
        'variable, for example QUORLITE_CLUSTER_SECRET. See docs/rqlite.md.\n',
      run: async (all) => (await import('./rqlited.ts')).rqlited(all),
    },
    onExit,
  );
}
