import type { Command } from 'commander';

import { addCommand, addGoCommand } from '../command.ts';
import { COMMON_NODE_OPTIONS } from '../serve/common-options.ts';
import { conflictOptions, resumeOptions, sidecarOptions } from './options.ts';

const SIDECAR_NOTES =
  'Prefer quorlite run --volume, which loses no commit and also protects other files.\n' +
  'Run a sidecar beside the application on each machine. Give it the command of the\n' +
  'application after --. Then one node runs that command, and another starts it if that\n' +
  'node fails. GET /active answers 200 on the node that runs it.\n' +
  'Without a command, every machine may write, and concurrent writes are merged.\n' +
  'This command also accepts all options of `quorlite serve`. See quorlite help sidecar.md.\n';

/** Adds `sidecar`, `sidecar-resume` and `sidecar-conflicts`. */
export function addSidecarCommands(program: Command, onExit: (code: number) => void): void {
  addCommand(
    program,
    {
      name: 'sidecar',
      summary: 'Replicate one SQLite file; a failover can lose the last writes.',
      examples: ['sidecar --db app.db -- ./server'],
      common: ['db', 'include', 'exclude', ...COMMON_NODE_OPTIONS],
      notes: SIDECAR_NOTES,
      argument: null,
      rest: { name: '[command...]', about: 'the application and its arguments' },
      options: sidecarOptions,
      envPrefix: 'QUORLITE_',
      run: async (options, _first, _second, words) =>
        (await import('./sidecar.ts')).sidecar(options, words),
    },
    onExit,
  );
  addCommand(
    program,
    {
      name: 'sidecar-resume',
      summary: 'Resume a table that a sidecar has stopped replicating.',
      notes:
        "--keep cluster backs up the local table, then replaces it with the cluster's table.\n" +
        "--keep local applies the table's local definition to all nodes.\n" +
        'If the table was dropped locally, --keep local drops it on all nodes.\n' +
        'Discarded rows are set aside. See quorlite sidecar-conflicts.\n',
      argument: { name: '<name>', about: 'the table, index, view or trigger to replicate again' },
      options: resumeOptions,
      envPrefix: 'QUORLITE_',
      run: async (options, name) => (await import('./sidecar.ts')).resumeTable(options, name ?? ''),
    },
    onExit,
  );
  addCommand(
    program,
    {
      name: 'sidecar-conflicts',
      summary: 'List, restore or delete the rows that a sidecar has set aside.',
      notes:
        'A sidecar sets aside each row or value that loses against a write of another node.\n' +
        'Each file has a list of its own. The sidecar may keep running.\n' +
        'See quorlite help sidecar-all-write.md.\n',
      argument: null,
      options: conflictOptions,
      envPrefix: 'QUORLITE_',
      run: async (options) => (await import('./conflicts.ts')).conflicts(options),
    },
    onExit,
  );
}

/** Adds `marmot`. */
export function addMarmotCommand(program: Command, onExit: (code: number) => void): void {
  addGoCommand(
    program,
    {
      name: 'marmot',
      summary: 'Run a sidecar using the flags of Marmot, a SQLite replicator.',
      usage: '[flags]',
      about:
        '-db-path -node-id -bind -bootstrap -raft-path -shards ' +
        '-bind-pane -replicate -verbose -cleanup -force',
      notes:
        'Admin API requests (-bind-pane) must send $AUTH_KEY as their Authorization header.\n' +
        'This command also reads the options of `quorlite sidecar` from environment variables.\n' +
        'For example, QUORLITE_CLUSTER_SECRET sets --cluster-secret.\n' +
        'See quorlite help marmot.md.\n',
      run: async (all) => (await import('../compat/marmot/marmot.ts')).marmot(all),
    },
    onExit,
  );
}
