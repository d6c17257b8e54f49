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
  about: 'a node, or several with commas between them (default: http://127.0.0.1:4001)',
} as const;

/** Adds every command. What a command needs is imported when it runs, to keep the others light. */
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
        'A new cluster of three: give each node --id, its own addresses, all three peer\n' +
        'addresses as --join, and --bootstrap-expect 3. SIGTERM hands leadership over and\n' +
        'leaves cleanly.\n',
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
      notes: 'Ctrl-C stops all nodes. The data stays; remove the directory to start afresh.\n',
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
      summary: 'Kill nodes of a cluster while clients write, and count what was lost.',
      notes:
        'Starts its own cluster on free ports, ends only what it started, and exits with 1 if\n' +
        'an acknowledged write is missing or doubled, or if the nodes differ at the end.\n',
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
      summary: 'Make a new cluster of one node when a majority is lost for good.',
      notes:
        'For a node that does not run. Shows what it has, and changes nothing before that is\n' +
        'confirmed. Look at each node that is left, and recover only the one with the newest\n' +
        'log; the others join it with empty data directories.\n',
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
      summary: 'Type SQL at a cluster, or run a file of it.',
      notes:
        'Reads stdin when it is not a terminal. Without a terminal the first error ends the run\n' +
        'with exit code 1 and the line it is on. In the shell, .help lists its commands.\n',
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
      summary: 'Save the whole database to a file, as of one moment.',
      notes:
        'The file is there when it is complete, and takes the place of one with that name.\n' +
        'Clients go on meanwhile.\n',
      argument: { name: '[file]', about: 'where to; -, or none in a pipe: standard output' },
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
        'A SQLite file takes the place of the database when all of it is there and checked.\n' +
        'SQL, such as a dump, is one transaction: at the first error nothing has happened.\n',
      argument: { name: '[file]', about: 'what to load; -, or none in a pipe: standard input' },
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
      summary: 'Print the rows that are changed, as they are.',
      notes:
        'Each line is a transaction as JSON. A database has to keep its changes for that:\n' +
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
      summary: 'Compare the state of all nodes at one index of the log.',
      notes:
        'Compares digests of everything the nodes have applied, in milliseconds; --full reads\n' +
        'the databases as well. Exits with 1 when a node differs or cannot answer.\n',
      argument: URL_ARGUMENT,
      options: verifyOptions,
      envPrefix: 'QUORLITE_VERIFY_',
      run: async (options, url) => (await import('./verify/verify.ts')).verify(options, url),
    },
    onExit,
  );
}
