/**
 * How each PRAGMA is handled. Clients share connections, and quorlite manages storage, so many
 * PRAGMAs have no effect. They still succeed, because applications send them on every connect.
 * Names follow https://www.sqlite.org/pragma.html; docs/reference/sql.md documents each for users.
 */

import { SWITCHES } from '../request/session-state.ts';
import type { IgnoredSafeguard } from './rules.ts';
import type { Settings } from './work.ts';

/** How a PRAGMA is carried out. */
export type PragmaUse =
  /** SQLite executes the PRAGMA as usual. It may read or change the database. */
  | { readonly kind: 'native' }
  /** A maintenance PRAGMA (`optimize`). SQLite executes it, except in read-only requests. */
  | { readonly kind: 'upkeep' }
  /** The PRAGMA is not executed. The client gets the result of the query `sql` instead. */
  | { readonly kind: 'answer'; readonly sql: string; readonly ignores?: IgnoredSafeguard }
  /** The PRAGMA changes a setting of the session, or without one, of the database. */
  | { readonly kind: 'setting'; readonly change: Partial<Settings> }
  /** The PRAGMA changes a setting of the session, or without one, of the request. */
  | { readonly kind: 'request'; readonly name: string; readonly isOn: boolean };

/**
 * PRAGMAs that SQLite executes with the client's argument. For most PRAGMAs not listed here,
 * quorlite ignores the argument.
 */
const NATIVE = new Set([
  'application_id',
  'foreign_key_check',
  'foreign_key_list',
  'incremental_vacuum',
  'index_info',
  'index_list',
  'index_xinfo',
  'integrity_check',
  'quick_check',
  'table_info',
  'table_list',
  'table_xinfo',
  'user_version',
]);

/** PRAGMAs that always return the same result, each with the query that produces it. */
const ANSWERS = new Map([
  ['encoding', "SELECT 'UTF-8' AS encoding"],
  // Report WAL mode, because quorlite behaves like it: readers do not block writers.
  ['journal_mode', "SELECT 'wal' AS journal_mode"],
  ['wal_checkpoint', 'SELECT 0 AS busy, 0 AS log, 0 AS checkpointed'],
]);

/** The scope of what a PRAGMA reveals or changes. */
export type PragmaReach = 'nothing' | 'table' | 'schema' | 'database';

const ABOUT_TABLES = new Set(['foreign_key_list', 'index_list', 'table_info', 'table_xinfo']);

/**
 * PRAGMAs that any client may query, because they describe only the connection. `data_version` must
 * be allowed because FTS5 queries it internally.
 */
const ABOUT_CONNECTIONS = new Set([
  'data_version',
  'busy_timeout',
  'cache_size',
  'foreign_keys',
  'page_size',
  'query_only',
  'recursive_triggers',
  'synchronous',
  'temp_store',
]);

/**
 * PRAGMAs that a client with per-table rights may not set. They change the database, bypass
 * constraints, or change how views, triggers and constraints behave.
 */
const CHANGES = new Set([
  'application_id',
  'case_sensitive_like',
  'ignore_check_constraints',
  'incremental_vacuum',
  'reverse_unordered_selects',
  'user_version',
]);

/**
 * Returns how much of the database a PRAGMA reveals or changes. `value` is the PRAGMA's argument.
 * The result 'table' means that the PRAGMA concerns only the table named in that argument.
 */
export function reachOf(name: string, value: string | null): PragmaReach {
  const folded = name.toLowerCase();
  if (ABOUT_TABLES.has(folded) && value !== null) return 'table';
  if (folded === 'optimize' || (CHANGES.has(folded) && value !== null)) return 'database';
  const use = usePragma(name, value);
  // Turning `defer_foreign_keys` off makes SQLite forget the violations that it has deferred. The
  // transaction could then commit invalid references, so this counts as changing the database.
  if (folded === 'defer_foreign_keys' && use.kind === 'request' && !use.isOn) return 'database';
  if (use.kind !== 'native') return 'nothing';
  return ABOUT_CONNECTIONS.has(folded) ? 'nothing' : 'schema';
}

/** Whether a PRAGMA changes neither the database nor a stored setting. `name` is in lower case. */
export function isReadingPragma(name: string, value: string | null): boolean {
  const { kind } = usePragma(name, value);
  if (kind !== 'native') return kind === 'answer' || kind === 'request';
  return value === null ? name !== 'incremental_vacuum' : !CHANGES.has(name);
}

/** Decides how to handle a PRAGMA. `value` is its argument, or null if it has none. */
export function usePragma(name: string, value: string | null): PragmaUse {
  const folded = name.toLowerCase();
  if (folded === 'optimize') return { kind: 'upkeep' };
  const sql = ANSWERS.get(folded);
  if (sql !== undefined) return { kind: 'answer', sql };
  if (value === null || NATIVE.has(folded)) return { kind: 'native' };
  const isOn = /^(?:(?:on|yes|true)$|0*[1-9]|0x0*[1-9a-f])/i.test(value);
  if (folded === 'foreign_keys') return { kind: 'setting', change: { foreignKeys: isOn } };
  if (folded === 'recursive_triggers')
    return { kind: 'setting', change: { recursiveTriggers: isOn } };
  if (SWITCHES.includes(folded)) return { kind: 'request', name: folded, isOn };
  const isSafeguard =
    (folded === 'max_page_count' && isOn) ||
    (folded === 'secure_delete' && (isOn || value.toLowerCase() === 'fast')) ||
    (folded === 'trusted_schema' && !isOn);
  if (isSafeguard) return { kind: 'answer', sql: `PRAGMA ${folded}`, ignores: folded };
  return { kind: 'answer', sql: `PRAGMA "${folded.replaceAll('"', '""')}"` };
}
