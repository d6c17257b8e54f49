import type { Protocol } from '../base/pure/chain-policy.ts';
import { READ_LEVELS, type ReadLevel } from '../base/pure/read-level.ts';
/** Option definitions, from which flags, environment variables, TOML keys and help are derived. */
import { BACKUP_FORMATS, type BackupFormat } from '../sdk/api/backup.ts';
import { type ProtocolOptions, protocolOptions } from './database/protocol-options.ts';
import { accessOptions, type AccessOptions } from './options/access.ts';
import { option, optional, type OptionSpec, type OptionTable } from './options/table.ts';
import { count, duration, filePath, flag, oneOf, size, text, textList } from './options/value.ts';

/** Maximum number of initial nodes. More voters would only slow the cluster down. */
export const NODES_MAX = 9;
/** Valid values of `--log-level`. */
export const LOG_LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error', 'off'];
/** Valid values of `--log-format`. */
export const LOG_FORMATS: readonly LogFormat[] = ['auto', 'pretty', 'json'];

/** The minimum severity of messages to log. */
export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'off';

/** The log format; `auto` is `pretty` on a terminal and `json` otherwise. */
export type LogFormat = 'auto' | 'pretty' | 'json';

/** How the shell prints rows. */
export type RowMode = (typeof ROW_MODES)[number];

/** Valid output modes of the shell. */
export const ROW_MODES = [
  'table',
  'box',
  'column',
  'markdown',
  'csv',
  'json',
  'line',
  'list',
  'tabs',
  'quote',
  'insert',
] as const;

/** What the shell's CSV does with text that a spreadsheet would run as a formula. */
export type Formulas = (typeof FORMULAS)[number];

/** Valid values of `--formulas`. */
export const FORMULAS = ['warn', 'inert', 'keep'] as const;

/** Options of `quorlite shell`. */
export interface ShellOptions extends AccessOptions {
  readonly db: string;
  readonly command: string | null;
  readonly file: string | null;
  readonly level: ReadLevel;
  readonly mode: RowMode;
  readonly formulas: Formulas;
  /** Request timeout in milliseconds. */
  readonly timeout: number;
}

/** Options of `quorlite verify`. The timeout is in milliseconds. */
export interface VerifyOptions extends AccessOptions {
  readonly db: string;
  readonly full: boolean;
  readonly timeout: number;
}

/** Options of `quorlite backup`. */
export interface BackupOptions extends AccessOptions {
  readonly db: string;
  readonly format: BackupFormat;
  readonly vacuum: boolean;
  readonly compress: boolean;
  readonly tables: readonly string[];
}

/** Options of `quorlite tail`. */
export interface TailOptions extends AccessOptions {
  readonly db: string;
  readonly since: string | null;
  readonly tables: readonly string[];
}

/** Options of `quorlite load`. */
export interface LoadOptions extends AccessOptions {
  readonly db: string;
  readonly create: boolean;
  readonly convertFts: boolean;
}

/** Options of `quorlite database set`. Null leaves a setting unchanged. */
export interface SetOptions extends AccessOptions, ProtocolOptions {
  readonly maxSize: number | null;
  readonly statementTimeout: number | null;
  readonly optimize: number | null;
  readonly vacuum: number | null;
  readonly changes: 'on' | 'off' | null;
  readonly foreignKeys: 'on' | 'off' | null;
  readonly doubleQuotedStrings: 'on' | 'off' | null;
  readonly localUsers: 'on' | 'off' | null;
  readonly signedTokens: 'on' | 'off' | null;
  readonly changesSize: number | null;
  readonly changesAge: number | null;
  readonly history: number | null;
}

/** Options of `quorlite database list`. */
export interface ListOptions extends AccessOptions {
  readonly json: boolean;
  readonly dropped: boolean;
  readonly match: string | null;
  readonly after: string | null;
  readonly limit: number | null;
}

/** Options of `quorlite database drop`. */
export interface DropOptions extends AccessOptions {
  readonly yes: boolean;
  readonly force: boolean;
}

/** Options of `quorlite demo`. */
export interface DemoOptions {
  readonly protocol: Protocol;
  readonly seconds: number;
  readonly nodes: number;
  readonly data: string | null;
  readonly seed: number | null;
  readonly electionTimeout: number | null;
}

/** The option `--json` of a command that prints a list. */
export const jsonOption: OptionSpec<boolean> = option(flag(), {
  about: 'print JSON',
  default: 'false',
});

/** The option `--election-timeout` of a command that starts a local cluster. */
export const localElectionTimeout: OptionSpec<number | null> = optional(
  duration({ min: '200ms', max: '10m' }),
  { about: 'election timeout of the nodes; raise it on a slow machine (default: 1s)' },
);

const db = option(text('name'), { about: 'database name', default: 'main' });

/** Option definitions for `shell`. */
export const shellOptions: OptionTable<ShellOptions> = {
  db,
  command: optional(text('sql'), { about: 'run this SQL and exit' }),
  file: optional(filePath('file'), { about: 'run the statements in this file and exit' }),
  level: option(oneOf(READ_LEVELS), { about: 'read consistency level', default: 'weak' }),
  mode: option(
    { ...oneOf(ROW_MODES), placeholder: 'mode' },
    { about: `output format: ${ROW_MODES.join(', ')}`, default: 'table' },
  ),
  formulas: option(oneOf(FORMULAS), {
    about: 'how CSV output treats text that a spreadsheet would run as a formula',
    default: 'warn',
  }),
  timeout: option(duration({ min: '100ms', max: '1h' }), {
    about: 'request timeout',
    default: '30s',
  }),
  ...accessOptions,
};

/** Option definitions for `verify`. */
export const verifyOptions: OptionTable<VerifyOptions> = {
  db,
  full: option(flag(), {
    about: 'make every node read and hash its whole database on disk',
    default: 'false',
  }),
  timeout: option(duration({ min: '100ms', max: '1h' }), {
    about: 'how long to wait for the nodes to report a hash of their data',
    default: '30s',
  }),
  ...accessOptions,
};

/** Option definitions for `backup`. */
export const backupOptions: OptionTable<BackupOptions> = {
  db,
  format: option(oneOf(BACKUP_FORMATS), {
    about: 'binary: SQLite file in WAL mode; delete: SQLite file in DELETE mode; sql: SQL dump',
    default: 'binary',
  }),
  vacuum: option(flag(), { about: 'leave unused space out of the file', default: 'false' }),
  compress: option(flag(), { about: 'compress the backup with gzip', default: 'false' }),
  tables: option(textList('table'), {
    about: 'with --format sql: dump only these tables, with their indexes and triggers',
    default: '',
  }),
  ...accessOptions,
};

/** Option definitions for `load`. */
export const loadOptions: OptionTable<LoadOptions> = {
  db,
  create: option(flag(), { about: 'create the database if it does not exist', default: 'false' }),
  convertFts: option(flag(), { about: 'turn FTS3 and FTS4 tables into FTS5', default: 'false' }),
  ...accessOptions,
};

/** Option definitions for `tail`. */
export const tailOptions: OptionTable<TailOptions> = {
  db,
  since: optional(text('id'), {
    about: 'print the changes after the transaction with this id (default: only new changes)',
  }),
  tables: option(textList('table'), { about: 'print only changes to these tables', default: '' }),
  ...accessOptions,
};

/** Option definitions for `database set`. */
export const setOptions: OptionTable<SetOptions> = {
  maxSize: optional(size({ min: '0', max: '64TiB' }), {
    about: 'maximum database size; 0 means 64GiB',
  }),
  statementTimeout: optional(duration({ min: '0', max: '24h' }), {
    about: "time limit per statement; 0 uses each node's own limit",
  }),
  optimize: optional(duration({ min: '0', max: '24000h' }), {
    about: 'interval between updates of query planner statistics, run when idle; 0 disables',
  }),
  vacuum: optional(duration({ min: '0', max: '24000h' }), {
    about: 'interval between automatic VACUUMs, run when idle; 0 disables',
  }),
  changes: optional(oneOf(['on', 'off']), {
    about: 'record row changes, so that clients such as `quorlite tail` can read them',
  }),
  foreignKeys: optional(oneOf(['on', 'off']), {
    about: 'store PRAGMA foreign_keys as the default of all clients',
  }),
  doubleQuotedStrings: optional(oneOf(['on', 'off']), {
    about: 'take "text" for a string if no column has that name',
  }),
  signedTokens: optional(oneOf(['on', 'off']), { about: 'let signed tokens open the database' }),
  localUsers: optional(oneOf(['on', 'off']), {
    about: 'for quorlite-volume-NAME: let all users of a machine reach the volume without a login',
  }),
  changesSize: optional(size({ min: '64KiB', max: '64TiB' }), {
    about: 'approximate size limit of the recorded changes',
  }),
  changesAge: optional(duration({ min: '1s', max: '24000h' }), {
    about: 'how long recorded changes are kept',
  }),
  history: optional(duration({ min: '0', max: '24000h' }), {
    about: 'how far back the database can be restored; 0 deletes its history',
  }),
  ...protocolOptions,
  ...accessOptions,
};

/** Option definitions for `database drop`. */
export const dropOptions: OptionTable<DropOptions> = {
  force: option(flag(), { about: 'drop it even if its nodes are lost', default: 'false' }),
  yes: option(flag(), { about: 'do not ask for confirmation', default: 'false' }),
  ...accessOptions,
};

/** Option definitions for `demo`. */
export const demoOptions: OptionTable<DemoOptions> = {
  protocol: option(oneOf(['raft', 'chain']), {
    about: 'replication protocol',
    default: 'raft',
  }),
  seconds: option(count({ min: 1, max: 86_400 }), {
    about: 'how long to keep killing nodes',
    default: '30',
  }),
  nodes: option(count({ min: 3, max: NODES_MAX }), { about: 'number of nodes', default: '3' }),
  data: optional(filePath('directory'), {
    about: 'data directory (default: a temporary directory, removed on exit)',
  }),
  seed: optional(count({ min: 0, max: 2 ** 32 - 1 }), {
    about: 'random seed that determines which nodes are killed, and when',
  }),
  electionTimeout: localElectionTimeout,
};
