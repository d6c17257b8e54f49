// Defines the tables that the sidecar adds to the application's SQLite file. See
// docs/internals/formats.md.

/** The name prefix of the sidecar's tables, views and triggers. Marmot uses the same prefix. */
export const PREFIX = '__marmot__';

/** The format version of the sidecar's tables. A file with a higher version is rejected. */
export const FILE_VERSION = 2;

/**
 * The change log table, in which triggers record the application's writes. Row values go in the
 * columns `val_1`, `val_2`, and so on. There are enough of these for the widest replicated table.
 */
export const LOG = '__marmot___change_log_global';

/** A key-value table. `FileState` lists the keys. */
export const STATE = '__marmot__state';

/**
 * The table with one row for each table, index, view or trigger of the application. The `slot`
 * column is the object's local id, which is valid only in this file.
 */
export const OBJECTS = '__marmot__objects';

/** The table that stores the version of every replicated row, including deleted rows. */
export const VERSIONS = '__marmot__versions';

/** The table that holds batches of outgoing rows until the cluster acknowledges them. */
export const OUTBOX = '__marmot__outbox';

/** The table of received rows that violated a constraint and will be retried later. */
export const WAITING = '__marmot__waiting';

/** The table of rows that lost a conflict or could not be replicated, kept for manual review. */
export const CONFLICTS = '__marmot__conflicts';

/** The tables that each file has. */
export const TABLES: readonly string[] = [
  LOG,
  STATE,
  OBJECTS,
  VERSIONS,
  OUTBOX,
  WAITING,
  CONFLICTS,
];

/**
 * SQL that creates the sidecar's tables in version 1. It avoids AUTOINCREMENT, which would add the
 * table sqlite_sequence to the file permanently.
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
  INSERT INTO ${STATE} VALUES ('version', 1)`;

/** SQL that creates the index of version 2, unless it is there. */
export const CREATE_INDEX: string = `CREATE UNIQUE INDEX IF NOT EXISTS ${CONFLICTS}_by_mark
  ON ${CONFLICTS} (mark)`;

/** SQL that converts the sidecar's tables from version 1 to version 2. */
export const UPGRADE_TABLES: string = `
  ALTER TABLE ${VERSIONS} ADD lineage BLOB;
  ALTER TABLE ${VERSIONS} ADD digests BLOB;
  ALTER TABLE ${CONFLICTS} ADD columns TEXT;
  ALTER TABLE ${CONFLICTS} ADD saved_in TEXT;
  ALTER TABLE ${CONFLICTS} ADD mark TEXT;
  ${CREATE_INDEX};
  INSERT INTO ${CONFLICTS} (created_at, table_name, reason, row, saved_in)
    SELECT unixepoch() * 1000, substr(name, ${PREFIX.length + 1},
    length(rtrim(name, '0123456789')) - ${PREFIX.length + '_saved_'.length}),
      'replaced: the table was resumed with --keep cluster', '{}', name
    FROM sqlite_schema WHERE type = 'table' AND name GLOB '${PREFIX}*_saved_[0-9]*'
      AND name NOT GLOB '*_change_log_replaced';
  INSERT INTO ${STATE} VALUES ('lacksLineages', 'true');
  UPDATE ${STATE} SET value = 2 WHERE key = 'version'`;

/**
 * Which definition of a table to keep, this file's or the cluster's, when an operator resumes the
 * table's replication after a schema conflict.
 */
export type Keep = 'local' | 'cluster';

/** The keys of the table `STATE`; values are JSON. */
export interface FileState {
  readonly version: number;
  /** The hybrid logical clock, in decimal digits. */
  readonly clock: string;
  /** The ids of the shards (cluster databases) to which this file's rows were last replicated. */
  readonly shards: readonly string[];
  /**
   * For each shard, the index of the last log entry that was applied to this file. It is 0 or
   * missing if the shard has not been read yet.
   */
  readonly applied: readonly number[];
  /** The cluster-wide ids of the tables whose rows must still be copied from the cluster. */
  readonly incomplete: readonly number[];
  /**
   * Pending requests from `quorlite sidecar-resume` to restart the replication of a table. Each key
   * is the id that the table has in this file.
   */
  readonly resume: Readonly<Record<number, Keep>>;
  /** The lane of keys that a node has, or null. A copy of the file on another node ignores it. */
  readonly keys: { readonly node: string; readonly lane: number } | null;
  /** The time in milliseconds up to which this file has the deletions of all nodes. */
  readonly seen: number;
  /** When rows of other nodes were last applied, in milliseconds since 1970. */
  readonly received: number;
  /** Whether all rows must be copied again, because version 1 did not store their lineages. */
  readonly lacksLineages: boolean;
  /** The id of the last batch that was added to the outbox. */
  readonly position: number;
  /** The tenure that this file has written, until it has withdrawn its unsent changes. */
  readonly tenure: { readonly node: string; readonly term: number } | null;
}

/** The values of keys that were never set. */
export const INITIAL_STATE: FileState = {
  version: 0,
  clock: '0',
  shards: [],
  applied: [],
  incomplete: [],
  resume: {},
  keys: null,
  seen: 0,
  received: 0,
  lacksLineages: false,
  position: 0,
  tenure: null,
};

/**
 * Returns the name of a table's change log in Marmot, the replication tool that the sidecar
 * imitates. The sidecar has one log for all tables, and creates a view with this name for
 * compatibility.
 */
export function logNameOf(table: string): string {
  return `${PREFIX}${table}_change_log`;
}
