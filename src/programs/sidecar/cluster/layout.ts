// The tables of a shard: see docs/internals/formats.md. They do not depend on the application's
// schema.

import type { Value } from '../../../base/pure/value.ts';
import { malformedRow, type Row } from '../rows/row.ts';

/** The table that holds the newest version of every application row in a shard. */
export const ROWS = 'sidecar_rows';

/** The table that holds the schema revisions. It is empty in every shard except the first. */
export const SCHEMA = 'sidecar_schema';

/**
 * A table with a single row. A sidecar writes its sender id there at the start of each transaction,
 * so that it can later recognize its own transactions in the shard's change stream.
 */
export const SENDER = 'sidecar_sender';

/**
 * A table with a single row. With several shards, each transaction writes its node and seal there.
 */
export const ORDER = 'sidecar_order';

/** The table that holds the cluster's settings. It is empty in every shard except the first. */
export const SETTINGS = 'sidecar_settings';

/** The table that holds the last tenure of each node. Only the first shard uses it. */
export const TENURES = 'sidecar_tenures';

/** The table that holds the AUTOINCREMENT counters of tenures. Only the first shard uses it. */
export const COUNTERS = 'sidecar_counters';

/** Idempotent statements that create the tables of a shard. */
export const CREATE_TABLES: readonly string[] = [
  `CREATE TABLE IF NOT EXISTS ${ROWS} (object INTEGER, key, time INTEGER, hash INTEGER,
     revision INTEGER, data BLOB, PRIMARY KEY (object, key)) WITHOUT ROWID`,
  `CREATE TABLE IF NOT EXISTS ${SCHEMA} (number INTEGER PRIMARY KEY, revision TEXT)`,
  `CREATE TABLE IF NOT EXISTS ${SENDER} (id INTEGER PRIMARY KEY, sender INTEGER, count INTEGER)`,
  `CREATE TABLE IF NOT EXISTS ${ORDER} (id INTEGER PRIMARY KEY, node TEXT, seal TEXT,
    count INTEGER)`,
  `CREATE TABLE IF NOT EXISTS ${SETTINGS} (name TEXT PRIMARY KEY, value TEXT) WITHOUT ROWID`,
  `CREATE TABLE IF NOT EXISTS ${TENURES} (node TEXT PRIMARY KEY, term INTEGER, position INTEGER,
    sent_at INTEGER, clock INTEGER, is_whole INTEGER) WITHOUT ROWID`,
  `CREATE TABLE IF NOT EXISTS ${COUNTERS} (object INTEGER PRIMARY KEY, counter INTEGER)`,
];

/** The number of columns of `ROWS`. */
export const ROW_WIDTH = 6;

/** Decodes a row of the table `ROWS`. @throws {QuorliteError} `corrupt` */
export function storedRow([object, key, time, hash, revision, data]: readonly Value[]): Row {
  if (data !== null && !(data instanceof Uint8Array)) throw malformedRow();
  return {
    object: Number(object),
    revision: Number(revision),
    key: key instanceof Uint8Array ? key : integerOf(key),
    time: integerOf(time),
    hash: Number(hash),
    data,
  };
}

function integerOf(value: Value | undefined): bigint {
  if (typeof value === 'bigint') return value;
  if (typeof value === 'number' && Number.isInteger(value)) return BigInt(value);
  throw malformedRow();
}
