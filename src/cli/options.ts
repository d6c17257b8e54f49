/** The options of the commands: flags, variables, keys of the file and the help come from here. */
import { BACKUP_FORMATS, type BackupFormat } from '../api/backup.ts';
import type { Protocol } from '../base/chain-policy.ts';
import { READ_LEVELS, type ReadLevel } from '../base/read-level.ts';
import { type ProtocolOptions, protocolOptions } from './database/protocol-options.ts';
import { accessOptions, type AccessOptions } from './options/access.ts';
import { option, optional, type OptionTable } from './options/table.ts';
import { count, duration, filePath, flag, oneOf, size, text, textList } from './options/value.ts';

/** A cluster of more voters than this only gets slower. */
export const NODES_MAX = 9;
/** To choose from. */
export const LOG_LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error', 'off'];
/** To choose from. */
export const LOG_FORMATS: readonly LogFormat[] = ['auto', 'pretty', 'json'];

/** Which lines are written. */
export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'off';

/** How lines are written; `auto` is `pretty` on a terminal and `json` otherwise. */
export type LogFormat = 'auto' | 'pretty' | 'json';

/** How the shell prints rows. */
export type RowMode = (typeof ROW_MODES)[number];

/** What the shell takes for a mode. */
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

/** `quorlite dev`. */
export interface DevOptions {
  readonly nodes: number;
  readonly data: string;
  readonly protocol: Protocol | null;
  readonly httpBase: number;
  readonly logLevel: LogLevel;
}

/** `quorlite shell`. */
export interface ShellOptions extends AccessOptions {
  readonly db: string;
  readonly command: string | null;
  readonly file: string | null;
  readonly level: ReadLevel;
  readonly mode: RowMode;
  /** Milliseconds. */
  readonly timeout: number;
}

/** `quorlite verify`; milliseconds. */
export interface VerifyOptions extends AccessOptions {
  readonly db: string;
  readonly full: boolean;
  readonly timeout: number;
}

/** `quorlite backup`. */
export interface BackupOptions extends AccessOptions {
  readonly url: string | null;
  readonly db: string;
  readonly format: BackupFormat;
  readonly vacuum: boolean;
  readonly compress: boolean;
  readonly tables: readonly string[];
}

/** `quorlite tail`. */
export interface TailOptions extends AccessOptions {
  readonly db: string;
  readonly since: string | null;
  readonly tables: readonly string[];
}

/** `quorlite load`. */
export interface LoadOptions extends AccessOptions {
  readonly url: string | null;
  readonly db: string;
  readonly create: boolean;
}

/** `quorlite database`. */
export interface ClusterOptions extends AccessOptions {
  readonly url: string | null;
}

/** `quorlite database set`; what is not given stays as it is. */
export interface SetOptions extends ClusterOptions, ProtocolOptions {
  readonly maxSize: number | null;
  readonly statementTimeout: number | null;
  readonly optimize: number | null;
  readonly vacuum: number | null;
  readonly changes: 'on' | 'off' | null;
  readonly changesSize: number | null;
  readonly changesAge: number | null;
}

/** `quorlite database drop`. */
export interface DropOptions extends ClusterOptions {
  readonly yes: boolean;
}

/** `quorlite recover`; the path is absolute. */
export interface RecoverOptions {
  readonly data: string;
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly json: boolean;
}

/** `quorlite demo`. */
export interface DemoOptions {
  readonly protocol: Protocol;
  readonly seconds: number;
  readonly nodes: number;
  readonly data: string | null;
  readonly seed: number | null;
}

/** The table of `dev`. */
export const devOptions: OptionTable<DevOptions> = {
  nodes: option(count({ min: 1, max: NODES_MAX }), { about: 'how many nodes', default: '3' }),
  data: option(filePath('directory'), {
    about: 'where their data stays from one run to the next',
    default: './quorlite-dev',
  }),
  protocol: optional(oneOf(['raft', 'chain']), {
    about: 'how the database main is replicated; without it as in the last run, at first raft',
  }),
  httpBase: option(count({ min: 1, max: 65_000 }), {
    about: 'port of the first node; every node takes two',
    default: '4001',
  }),
  logLevel: option(oneOf(LOG_LEVELS), { about: 'lines of the nodes to show', default: 'warn' }),
};

const url = optional(text('url'), {
  about: 'a node, or several with commas between them; without it http://127.0.0.1:4001',
});
const db = option(text('name'), { about: 'the database', default: 'main' });

/** The table of `shell`. */
export const shellOptions: OptionTable<ShellOptions> = {
  db,
  command: optional(text('sql'), { about: 'run this and leave' }),
  file: optional(filePath('file'), { about: 'run the statements of a file and leave' }),
  level: option(oneOf(READ_LEVELS), { about: 'how fresh reads are', default: 'weak' }),
  mode: option(
    { ...oneOf(ROW_MODES), placeholder: 'mode' },
    { about: `how rows are printed: ${ROW_MODES.join(', ')}`, default: 'table' },
  ),
  timeout: option(duration({ min: '100ms', max: '1h' }), {
    about: 'how long a request may take',
    default: '30s',
  }),
  ...accessOptions,
};

/** The table of `verify`. */
export const verifyOptions: OptionTable<VerifyOptions> = {
  db,
  full: option(flag(), {
    about: 'every node reads its whole database from the disk',
    default: 'false',
  }),
  timeout: option(duration({ min: '100ms', max: '1h' }), {
    about: 'how long the nodes may take',
    default: '30s',
  }),
  ...accessOptions,
};

/** The table of `backup`. */
export const backupOptions: OptionTable<BackupOptions> = {
  url,
  db,
  format: option(oneOf(BACKUP_FORMATS), {
    about: 'a SQLite file, in WAL mode or (delete) not, or the SQL that makes the database',
    default: 'binary',
  }),
  vacuum: option(flag(), { about: 'leave unused space out of the file', default: 'false' }),
  compress: option(flag(), { about: 'compress it with gzip', default: 'false' }),
  tables: option(textList('table'), {
    about: 'with --format sql: only these, with their indexes and triggers',
    default: '',
  }),
  ...accessOptions,
};

/** The table of `load`. */
export const loadOptions: OptionTable<LoadOptions> = {
  url,
  db,
  create: option(flag(), { about: 'make the database if there is none', default: 'false' }),
  ...accessOptions,
};

/** The table of most commands of `database`. */
export const clusterOptions: OptionTable<ClusterOptions> = { url, ...accessOptions };

/** The table of `tail`. */
export const tailOptions: OptionTable<TailOptions> = {
  db,
  since: optional(text('id'), {
    about: 'begin after this transaction, of which "id" was printed; none: with the next one',
  }),
  tables: option(textList('table'), { about: 'only changes of these', default: '' }),
  ...accessOptions,
};

/** The table of `database set`. */
export const setOptions: OptionTable<SetOptions> = {
  url,
  maxSize: optional(size({ min: '0', max: '64TiB' }), {
    about: 'it does not grow beyond this; 0: no limit',
  }),
  statementTimeout: optional(duration({ min: '0', max: '24h' }), {
    about: 'limit of one statement; 0: that of each node',
  }),
  optimize: optional(duration({ min: '0', max: '24000h' }), {
    about: 'how often the statistics for queries are renewed, while nobody writes; 0: never',
  }),
  vacuum: optional(duration({ min: '0', max: '24000h' }), {
    about: 'how often unused space is removed, while nobody writes; 0: never',
  }),
  changes: optional(oneOf(['on', 'off']), {
    about: 'keep which rows are changed, for quorlite tail and others who follow the database',
  }),
  changesSize: optional(size({ min: '64KiB', max: '64TiB' }), {
    about: 'how much of that is kept, about',
  }),
  changesAge: optional(duration({ min: '1s', max: '24000h' }), { about: 'and for how long' }),
  ...protocolOptions,
  ...accessOptions,
};

/** The table of `database drop`. */
export const dropOptions: OptionTable<DropOptions> = {
  url,
  yes: option(flag(), { about: 'do not ask', default: 'false' }),
  ...accessOptions,
};

/** The table of `recover`. */
export const recoverOptions: OptionTable<RecoverOptions> = {
  data: option(filePath('directory'), {
    about: 'data directory of the node',
    default: './quorlite-data',
  }),
  dryRun: option(flag(), { about: 'only show what the node has', default: 'false' }),
  yes: option(flag(), { about: 'make the new cluster without a question', default: 'false' }),
  json: option(flag(), { about: 'print JSON, and ask nothing', default: 'false' }),
};

/** The table of `demo`. */
export const demoOptions: OptionTable<DemoOptions> = {
  protocol: option(oneOf(['raft', 'chain']), {
    about: 'how the database is replicated',
    default: 'raft',
  }),
  seconds: option(count({ min: 1, max: 86_400 }), {
    about: 'how long nodes are killed',
    default: '30',
  }),
  nodes: option(count({ min: 3, max: NODES_MAX }), { about: 'how many nodes', default: '3' }),
  data: optional(filePath('directory'), {
    about: 'where the nodes live; without it a temporary folder, removed at the end',
  }),
  seed: optional(count({ min: 0, max: 2 ** 32 - 1 }), {
    about: 'repeats the choice of victims and pauses',
  }),
};
