import type { Command } from 'commander';

import { addBenchCommand } from './bench/command.ts';
import { addCommand } from './command.ts';
import { addCraqCommands } from './craq/commands.ts';
import { addDatabaseCommands } from './database/commands.ts';
import { addDoctorCommands } from './doctor/commands.ts';
import {
  backupOptions,
  demoOptions,
  devOptions,
  loadOptions,
  recoverOptions,
  shellOptions,
  tailOptions,
  verifyOptions,
} from './options.ts';
import { addResqliteCommand } from './resqlite/command.ts';
import { addRqliteCommand } from './rqlite/command.ts';
import { addRqlitedCommand } from './rqlited/command.ts';
import { serveOptions } from './serve/options.ts';
import { addSidecarCommands } from './sidecar/commands.ts';
import { addUserCommands } from './user/commands.ts';

const URL_ARGUMENT = {
  name: '[url]',
  about: 'comma-separated node URLs (default: http://127.0.0.1:4001)',
} as const;

/** Adds all commands. Each implementation is imported only when it runs, to keep startup fast. */
export function addCommands(program: Command, onExit: (code: number) => void): void {
  addServers(program, onExit);
  addSidecarCommands(program, onExit);
  addClients(program, onExit);
  addObservers(program, onExit);
  addBenchCommand(program, URL_ARGUMENT, onExit);
  addDoctorCommands(program, URL_ARGUMENT, onExit);
  addDatabaseCommands(program, onExit);
  addUserCommands(program, onExit);
}

function addServers(program: Command, onExit: (code: number) => void): void {
  addCommand(
    program,
    {
      name: 'serve',
      summary: 'Run one node.',
      notes:
        'To create a three-node cluster, give each node an --id, its own addresses, all three\n' +
        'peer addresses as --join, and --bootstrap-expect 3. On SIGTERM, the node transfers\n' +
        'leadership and shuts down cleanly.\n',
      argument: null,
      options: serveOptions,
      envPrefix: 'QUORLITE_',
      run: async (options) => (await import('./serve/serve.ts')).serve(options),
    },
    onExit,
  );
  addRqlitedCommand(program, onExit);
  addResqliteCommand(program, onExit);
  addCraqCommands(program, onExit);
  addCommand(
    program,
    {
      name: 'dev',
      summary: 'Run a cluster on this machine, in one terminal.',
      notes: 'Ctrl-C stops all nodes. The data is kept; remove the directory to start afresh.\n',
      argument: null,
      options: devOptions,
      envPrefix: 'QUORLITE_DEV_',
      run: async (options) => (await import('./dev/dev.ts')).dev(options),
    },
    onExit,
  );
  addCommand(
    program,
    {
      name: 'demo',
      summary: 'Kill nodes while clients write, and check that no write is lost.',
      notes:
        'Starts its own cluster on free ports, kills only those nodes, and exits with 1 if\n' +
        'an acknowledged write is missing or duplicated, or if the nodes differ at the end.\n',
      argument: null,
      options: demoOptions,
      envPrefix: 'QUORLITE_DEMO_',
      run: async (options) => (await import('./demo/demo.ts')).demo(options),
    },
    onExit,
  );
  addCommand(
    program,
    {
      name: 'recover',
      summary: 'Rebuild a cluster from one node after most nodes are lost for good.',
      notes:
        'The node must be stopped. Shows the state of its logs, and changes nothing until you\n' +
        'confirm. Check every surviving node, and recover only the one with the newest\n' +
        'log. The other nodes then join it with empty data directories.\n',
      argument: null,
      options: recoverOptions,
      envPrefix: 'QUORLITE_RECOVER_',
      run: async (options) => (await import('./recover/recover.ts')).recover(options),
    },
    onExit,
  );
}

function addClients(program: Command, onExit: (code: number) => void): void {
  addCommand(
    program,
    {
      name: 'shell',
      summary: 'Run SQL interactively or from a file.',
      notes:
        'Also reads scripts from stdin. A script stops at the first error, prints the line\n' +
        'number and exits with 1. In the shell, .help lists the commands.\n',
      argument: URL_ARGUMENT,
      options: shellOptions,
      envPrefix: 'QUORLITE_SHELL_',
      run: async (options, url) => (await import('./shell/shell.ts')).shell(options, url),
    },
    onExit,
  );
  addRqliteCommand(program, onExit);
  addCommand(
    program,
    {
      name: 'backup',
      summary: 'Save a consistent copy of a database to a file.',
      notes:
        'The file appears only when it is complete, and replaces any file of the same name.\n' +
        'Clients can keep using the database during the backup.\n',
      argument: {
        name: '[file]',
        about: 'output file; - for standard output (the default in a pipe)',
      },
      options: backupOptions,
      envPrefix: 'QUORLITE_BACKUP_',
      run: async (options, file) => (await import('./backup/backup.ts')).backup(options, file),
    },
    onExit,
  );
  addCommand(
    program,
    {
      name: 'load',
      summary: 'Load a SQLite file, or a file of SQL, into a database.',
      notes:
        'A SQLite file replaces the database after it has been fully received and checked.\n' +
        'SQL, such as a dump, runs as one transaction: any error rolls all of it back.\n',
      argument: {
        name: '[file]',
        about: 'input file; - for standard input (the default in a pipe)',
      },
      options: loadOptions,
      envPrefix: 'QUORLITE_LOAD_',
      run: async (options, file) => (await import('./load/load.ts')).load(options, file),
    },
    onExit,
  );
}

function addObservers(program: Command, onExit: (code: number) => void): void {
  addCommand(
    program,
    {
      name: 'tail',
      summary: 'Print row changes as they are committed.',
      notes:
        'Prints one line of JSON per transaction. Enable change capture first:\n' +
        'quorlite database set NAME --changes on\n',
      argument: URL_ARGUMENT,
      options: tailOptions,
      envPrefix: 'QUORLITE_TAIL_',
      run: async (options, url) => (await import('./tail/tail.ts')).tail(options, url),
    },
    onExit,
  );
  addCommand(
    program,
    {
      name: 'verify',
      summary: 'Check that all nodes have the same data at the same log index.',
      notes:
        'Compares hashes of the changes that each node has applied, which is fast. --full reads\n' +
        'the databases as well. Exits with 1 when a node differs or cannot answer.\n',
      argument: URL_ARGUMENT,
      options: verifyOptions,
      envPrefix: 'QUORLITE_VERIFY_',
      run: async (options, url) => (await import('./verify/verify.ts')).verify(options, url),
    },
    onExit,
  );
}
