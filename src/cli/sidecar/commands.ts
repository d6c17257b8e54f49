import type { Command } from 'commander';

import { addCommand, addGoCommand } from '../command.ts';
import { resumeOptions, sidecarOptions } from './options.ts';

/** Adds `sidecar`, `sidecar-resume` and `marmot`. */
export function addSidecarCommands(program: Command, onExit: (code: number) => void): void {
  addCommand(
    program,
    {
      name: 'sidecar',
      summary: 'Replicate the SQLite file of an unmodified application.',
      notes:
        'Run a sidecar beside the application on each machine. It takes the options of serve.\n' +
        'Every machine may write, and the last write of a row wins. See docs/sidecar.md.\n',
      argument: null,
      options: sidecarOptions,
      envPrefix: 'QUORLITE_',
      run: async (options) => (await import('./sidecar.ts')).sidecar(options),
    },
    onExit,
  );
  addCommand(
    program,
    {
      name: 'sidecar-resume',
      summary: 'Resume a table that a sidecar has stopped replicating.',
      notes:
        "--keep cluster saves a copy of the local table, and takes the cluster's definition and\n" +
        'rows. --keep local gives all nodes the local definition; if the table was dropped\n' +
        'here, they drop it too.\n',
      argument: { name: '<name>', about: 'the table, index, view or trigger to resume' },
      options: resumeOptions,
      envPrefix: 'QUORLITE_',
      run: async (options, name) => (await import('./sidecar.ts')).resumeTable(options, name ?? ''),
    },
    onExit,
  );
  addGoCommand(
    program,
    {
      name: 'marmot',
      summary: 'Run a sidecar with the flags of Marmot.',
      usage: '[flags]',
      about:
        '-db-path -node-id -bind -bootstrap -raft-path -shards ' +
        '-bind-pane -replicate -verbose -cleanup',
      notes:
        'Admin API requests (-bind-pane) must send $AUTH_KEY as their Authorization header.\n' +
        'Set options of quorlite sidecar in the environment, such as QUORLITE_CLUSTER_SECRET.\n' +
        'See docs/sidecar.md.\n',
      run: async (all) => (await import('../marmot/marmot.ts')).marmot(all),
    },
    onExit,
  );
}
