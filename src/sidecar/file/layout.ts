// What the sidecar adds to the application's file: see docs/formats.md.

/** Names of all our tables, views and triggers begin with Marmot's prefix. */
export const PREFIX = '__marmot__';

/** The format version of the sidecar's tables. A file with a higher version is rejected. */
export const FILE_VERSION = 1;

/** The change log. Triggers write it; it has as many columns `val_1`, … as the widest table. */
export const LOG = '__marmot___change_log_global';

/** A key-value table. `FileState` lists the keys. */
export const STATE = '__marmot__state';

/** One row for each object of the application's schema. Its `slot` is its number in this file. */
export const OBJECTS = '__marmot__objects';

/** The version of every row, also of deleted ones. */
export const VERSIONS = '__marmot__versions';

/** Rows that the cluster has not acknowledged, in batches. */
export const OUTBOX = '__marmot__outbox';

/** Received rows that violate a constraint for now. */
export const WAITING = '__marmot__waiting';

/** Rows that could not be kept or replicated, saved for manual review. */
export const CONFLICTS = '__marmot__conflicts';

/**
 * SQL that creates the sidecar's tables. It avoids AUTOINCREMENT, which would add the table
 * sqlite_sequence to the file permanently.
 */
export const CREATE_TABLES: string = `
  CREATE TABLE ${LOG} (id INTEGER PRIMARY KEY, slot, type, julian_day);
  CREATE TABLE ${STATE} (key TEXT PRIMARY KEY, value TEXT) WITHOUT ROWID;
  CREATE TABLE ${OBJECTS} (slot INTEGER PRIMARY KEY, state TEXT);
  CREATE TABLE ${VERSIONS} (slot INTEGER, key, time INTEGER, hash INTEGER, revision INTEGER,
    deleted INTEGER, PRIMARY KEY (slot, key)) WITHOUT ROWID;
  CREATE TABLE ${OUTBOX} (id INTEGER PRIMARY KEY, sender INTEGER, created_at INTEGER,
    count INTEGER, size INTEGER, is_end INTEGER, rows BLOB);
  CREATE TABLE ${WAITING} (slot INTEGER, key, is_due INTEGER, row BLOB, PRIMARY KEY (slot, key));
  CREATE TABLE ${CONFLICTS} (id INTEGER PRIMARY KEY, created_at INTEGER, table_name TEXT,
    reason TEXT, row TEXT);
  INSERT INTO ${STATE} VALUES ('version', ${FILE_VERSION})`;

/** Which definition to keep when the replication of a stopped table is resumed. */
export type Keep = 'local' | 'cluster';

/** The keys of the table `STATE`; values are JSON. */
export interface FileState {
  readonly version: number;
  /** The hybrid logical clock, in decimal digits. */
  readonly clock: string;
  /** The ids of the shards with which the file was last used. */
  readonly shards: readonly string[];
  /** The applied index of each shard; 0 or missing if the shard has not been read yet. */
  readonly applied: readonly number[];
  /** The cluster ids of the tables for which this file may have missed rows. */
  readonly incomplete: readonly number[];
  /** Pending requests from `quorlite sidecar-resume`, by slot. */
  readonly resume: Readonly<Record<number, Keep>>;
}

/** The values of keys that were never set. */
export const INITIAL_STATE: FileState = {
  version: 0,
  clock: '0',
  shards: [],
  applied: [],
  incomplete: [],
  resume: {},
};

/** Marmot's name for the change log of one table. Here it is a view of `LOG`. */
export function logNameOf(table: string): string {
  return `${PREFIX}${table}_change_log`;
}
