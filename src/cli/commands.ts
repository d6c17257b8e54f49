import type { Command } from 'commander';

import { addAppCommands } from './app/commands.ts';
import { addArchiveCommands } from './archive/commands.ts';
import { addBenchCommand } from './bench/command.ts';
import { addClusterCommands } from './cluster/commands.ts';
import { addCommand, URL_ARGUMENT } from './command.ts';
import { addCraqCommands } from './compat/craq/commands.ts';
import { addResqliteCommand } from './compat/resqlite/command.ts';
import { addRqliteCommand } from './compat/rqlite/command.ts';
import { addRqlitedCommand } from './compat/rqlited/command.ts';
import { addDatabaseCommands } from './database/commands.ts';
import { devOptions } from './dev/options.ts';
import { addDoctorCommands } from './doctor/commands.ts';
import { addExecCommand } from './exec/command.ts';
import { addHelpCommands } from './help/commands.ts';
import { addImportCommand } from './import/command.ts';
import { addInitCommand, addInitPodCommand } from './init/command.ts';
import {
  backupOptions,
  demoOptions,
  loadOptions,
  shellOptions,
  tailOptions,
  verifyOptions,
} from './options.ts';
import { recoverOptions } from './recover/options.ts';
import { runOptions } from './run-command/options.ts';
import { COMMON_NODE_OPTIONS } from './serve/common-options.ts';
import { serveOptions } from './serve/options.ts';
import { addMarmotCommand, addSidecarCommands } from './sidecar/commands.ts';
import { addUserCommands } from './user/commands.ts';
import { addVolumeCommands } from './volume/commands.ts';

/** The options of the first of three machines. */
const CLUSTER_EXAMPLE =
  '--data /var/lib/quorlite \\\n' +
  '    --peer 10.0.0.1:4002 --join 10.0.0.1:4002,10.0.0.2:4002,10.0.0.3:4002 \\\n' +
  '    --bootstrap-expect 3 --cluster-secret-file /etc/quorlite/cluster-secret';

/**
 * Adds all commands, in the order of `--help`. Each implementation is imported only when it runs,
 * to keep startup fast.
 */
export function addCommands(program: Command, onExit: (code: number) => void): void {
  addNodes(program.commandsGroup('Run a node:'), onExit);
  addTrials(program.commandsGroup('Try it on this machine:'), onExit);
  addVolumeCommands(program.commandsGroup('Volumes and containers:'), onExit);
  addInitPodCommand(program, onExit);
  addData(program.commandsGroup('Work with data:'), onExit);
  addOperations(program.commandsGroup('Operate a cluster:'), onExit);
  addBackups(program.commandsGroup('Back up and restore:'), onExit);
  addSidecarCommands(program.commandsGroup('Where no volume can be mounted:'), onExit);
  addOtherProducts(program.commandsGroup('Command lines of other products:'), onExit);
  addHelpCommands(program.commandsGroup('Help:'), onExit);
}

function addNodes(program: Command, onExit: (code: number) => void): void {
  addCommand(
    program,
    {
      name: 'run',
      summary: 'Protect an unchanged application, in any language.',
      examples: [
        'run --volume data --data /var/lib/quorlite -- ./server  # on one machine',
        `run --volume data --proxy 0.0.0.0:8080=127.0.0.1:3000 ${CLUSTER_EXAMPLE} -- ./server`,
      ],
      common: ['volume', 'proxy', 'health', 'exclude', 'cache', ...COMMON_NODE_OPTIONS],
      notes:
        'One node runs the command, and another starts it on the same files if that node fails.\n' +
        'To try that on one computer, use quorlite dev --volume. For production, quorlite init\n' +
        'writes the configuration. See quorlite help volumes.md.\n' +
        "Without --volume, only the databases of Node's better-sqlite3 and node:sqlite\n" +
        'are replicated. See quorlite help drivers.md.\n',
      argument: null,
      rest: { name: '<command...>', about: 'the program and its arguments' },
      options: runOptions,
      envPrefix: 'QUORLITE_',
      run: async (options, _first, _second, words) =>
        (await import('./run-command/run.ts')).runCommand(options, words),
    },
    onExit,
  );
  addCommand(
    program,
    {
      name: 'serve',
      summary: 'Run one node, as a SQL server.',
      examples: ['serve  # on one machine', `serve ${CLUSTER_EXAMPLE}`],
      common: ['http', 'auth', ...COMMON_NODE_OPTIONS],
      notes:
        'To create a three-node cluster, give each node its own --id and addresses. Start each\n' +
        'with --bootstrap-expect 3, and list the peer addresses of all three in --join.\n' +
        'On SIGTERM, the node transfers leadership and shuts down cleanly.\n',
      argument: null,
      options: serveOptions,
      envPrefix: 'QUORLITE_',
      run: async (options) => (await import('./serve/serve.ts')).serve(options),
    },
    onExit,
  );
  addInitCommand(program, onExit);
}

function addTrials(program: Command, onExit: (code: number) => void): void {
  addCommand(
    program,
    {
      name: 'dev',
      summary: 'Run a cluster in one terminal, with or without your application.',
      examples: [
        'dev --volume data --proxy 127.0.0.1:8080=127.0.0.1:3000 -- ./server',
        'dev  # three SQL servers',
      ],
      notes:
        'With an application, the key k kills the active node, and r restarts killed nodes.\n' +
        'Ctrl-C stops all nodes. See quorlite help try-a-failover.md.\n',
      argument: null,
      rest: { name: '[command...]', about: 'the application and its arguments' },
      options: devOptions,
      envPrefix: 'QUORLITE_DEV_',
      run: async (options, _first, _second, words) =>
        (await import('./dev/dev.ts')).dev(options, words),
    },
    onExit,
  );
  addCommand(
    program,
    {
      name: 'demo',
      summary: 'Kill nodes while clients write, and check that no write is lost.',
      notes:
        'The demo starts its own cluster and kills only nodes of that cluster. It exits with\n' +
        'status 1 if an acknowledged write is missing or duplicated, or if the nodes end up\n' +
        'with different data.\n',
      argument: null,
      options: demoOptions,
      envPrefix: 'QUORLITE_DEMO_',
      run: async (options) => (await import('./demo/demo.ts')).demo(options),
    },
    onExit,
  );
}

function addData(program: Command, onExit: (code: number) => void): void {
  addCommand(
    program,
    {
      name: 'shell',
      summary: 'Run SQL interactively or from a file.',
      examples: ['shell http://10.0.0.1:4001', "shell --db shop --command 'SELECT * FROM item'"],
      notes:
        'The shell also reads scripts from stdin. At the first error in a script, it prints the\n' +
        'line number and exits with status 1. Type .help in the shell to list its commands.\n',
      argument: URL_ARGUMENT,
      options: shellOptions,
      envPrefix: 'QUORLITE_SHELL_',
      run: async (options) => (await import('./shell/shell.ts')).shell(options),
    },
    onExit,
  );
  addDatabaseCommands(program, onExit);
  addImportCommand(program, onExit);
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
      run: async (options) => (await import('./tail/tail.ts')).tail(options),
    },
    onExit,
  );
}

function addOperations(program: Command, onExit: (code: number) => void): void {
  addExecCommand(program, onExit);
  addClusterCommands(program, onExit);
  addAppCommands(program, onExit);
  addUserCommands(program, onExit);
  addDoctorCommands(program, onExit);
  addCommand(
    program,
    {
      name: 'verify',
      summary: 'Check that all nodes have the same data at the same log index.',
      notes:
        'Compares hashes of the changes that each node has applied, which is fast.\n' +
        'With --full, each node also reads and hashes its whole database.\n' +
        'Exits with status 1 if a node has different data or does not answer.\n',
      argument: URL_ARGUMENT,
      options: verifyOptions,
      envPrefix: 'QUORLITE_VERIFY_',
      run: async (options) => (await import('./verify/verify.ts')).verify(options),
    },
    onExit,
  );
  addBenchCommand(program, onExit);
}

function addBackups(program: Command, onExit: (code: number) => void): void {
  addCommand(
    program,
    {
      name: 'backup',
      summary: 'Save a consistent copy of a database to a file.',
      examples: ['backup --db shop shop.db'],
      notes:
        'The file appears only when it is complete, and replaces any file of the same name.\n' +
        'Clients can keep using the database during the backup.\n',
      argument: {
        name: '[file]',
        about: 'output file, or - for stdout (default if stdout is piped)',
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
      examples: ['load --db shop --create shop.db'],
      notes:
        'A SQLite file is first uploaded in full and checked. It then replaces the database.\n' +
        'SQL, such as a dump, runs as one transaction: any error rolls all of it back.\n' +
        'Both can be compressed with gzip or zstd.\n',
      argument: {
        name: '[file]',
        about: 'input file, or - for stdin (default if stdin is piped)',
      },
      options: loadOptions,
      envPrefix: 'QUORLITE_LOAD_',
      run: async (options, file) => (await import('./load/load.ts')).load(options, file),
    },
    onExit,
  );
  addArchiveCommands(program, onExit);
  addCommand(
    program,
    {
      name: 'recover',
      summary: 'Rebuild a cluster from one node after most nodes are lost for good.',
      notes:
        'Run it on a surviving machine. It compares that node with the members that still\n' +
        'answer and with the archive, prints a plan, and changes nothing until you confirm.\n' +
        'On an installed machine, root needs no options, and the command stops and starts\n' +
        'the node. Elsewhere, stop the node first. See: quorlite help recovery.md\n',
      argument: null,
      options: recoverOptions,
      envPrefix: 'QUORLITE_RECOVER_',
      run: async (options) => (await import('./recover/recover.ts')).recover(options),
    },
    onExit,
  );
}

function addOtherProducts(program: Command, onExit: (code: number) => void): void {
  addRqlitedCommand(program, onExit);
  addRqliteCommand(program, onExit);
  addMarmotCommand(program, onExit);
  addResqliteCommand(program, onExit);
  addCraqCommands(program, onExit);
}
