import { foldName } from '../../../base/pure/text.ts';
import type { AppFile } from '../file/app-file.ts';
import { LOG, OBJECTS, VERSIONS, WAITING } from '../file/layout.ts';
import { type Column, keyColumns } from './columns.ts';
import type { SchemaObject } from './objects.ts';

/** A column of a table in the local database. */
export interface TrackedColumn extends Column {
  /** The column's id in the cluster; 0 if it has none yet. */
  readonly id: number;
  /**
   * The column's name in the table definition that this node last proposed to the cluster. Null if
   * that definition did not have this column.
   */
  readonly proposedAs: string | null;
}

/** The sidecar's stored state for a table or other schema object of the local database. */
export interface Tracked {
  /** The object's id in the local database file. Its id on other nodes may differ. */
  readonly slot: number;
  /** The object's definition when the file's schema was last read. */
  object: SchemaObject;
  /**
   * The table's columns, in the order in which their values are logged when a row changes. This
   * list remains after the table is dropped.
   */
  columns: readonly TrackedColumn[];
  /** A hash of the table's schema and of the triggers that record changes to its rows. */
  capture: string;
  /**
   * The cluster numbers all schema changes (revisions). This is the last revision at which the
   * object had the same definition locally and in the cluster, or 0 if there was none.
   */
  revision: number;
  /**
   * The object's definition as this node last proposed it to the cluster, or null if there is no
   * proposal. `after` is the number of the newest schema revision that this node knew at the time.
   */
  proposed: { readonly sql: string | null; readonly after: number } | null;
  /**
   * The revision number of the last schema change that this table received from the cluster, or 0.
   *
   * The sidecar scans the table for changed rows that it has not sent yet. The scan skips a row
   * whose last recorded write came before this schema change. It assumes that the schema change
   * modified the row. The node where the schema change originated sends such rows instead. When
   * they have arrived, this is 0 again.
   */
  scanFrom: number;
  /**
   * Whether the table still has to be scanned for rows that were written before the sidecar began
   * to record writes to the table.
   */
  hasOwnRows: boolean;
  /**
   * Whether the next scan of the table must send even unchanged rows to the cluster. This is set
   * when the cluster's shards have been replaced, because the new shards may lack those rows.
   */
  needsResend: boolean;
  /**
   * Whether rows have disappeared from the local table although no trigger recorded a DELETE. These
   * deletions are replicated only after the operator has confirmed them.
   */
  missingRows: 'none' | 'found' | 'confirmed';
  /**
   * The ids of the table's columns when a copy replaced it that an earlier transaction had begun.
   * The copy may lack writes that were received meanwhile. The end of the scan removes this field.
   */
  copied?: readonly number[];
  /** Why replication of the object is stopped; null if it is not stopped. */
  stopped: string | null;
}

/** Loads the sidecar's stored state for each schema object (table, index and so on). */
export function loadTracked(file: AppFile): Tracked[] {
  const rows = file.all<[string]>(`SELECT state FROM ${OBJECTS}`);
  return rows.map(([state]) => JSON.parse(state) as Tracked);
}

/** Saves the sidecar's state for one schema object. The caller must hold the write lock. */
export function saveTracked(file: AppFile, tracked: Tracked): void {
  const sql = `INSERT INTO ${OBJECTS} VALUES (?, ?)
    ON CONFLICT DO UPDATE SET state = excluded.state WHERE state != excluded.state`;
  file.run(sql, tracked.slot, JSON.stringify(tracked));
}

/**
 * Creates and saves the sidecar's initial state for a schema object. The triggers that record row
 * changes are not created here.
 */
export function track(file: AppFile, object: SchemaObject): Tracked {
  const tracked: Tracked = {
    slot: file.number(`SELECT max(slot) FROM ${OBJECTS}`) + 1,
    object,
    columns: [],
    capture: '',
    revision: 0,
    proposed: null,
    scanFrom: 0,
    hasOwnRows: false,
    needsResend: false,
    missingRows: 'none',
    stopped: null,
  };
  saveTracked(file, tracked);
  return tracked;
}

/**
 * Deletes the sidecar's version record for each row of a table. Also deletes the table's rows that
 * were received from the cluster but could not be applied yet.
 */
export function forgetVersions(file: AppFile, slot: number): void {
  for (const table of [VERSIONS, WAITING]) file.run(`DELETE FROM ${table} WHERE slot = ?`, slot);
}

/**
 * Deletes the sidecar's stored state for a schema object. If the object is a table, the caller must
 * first drop the triggers that record writes to it.
 */
export function forget(file: AppFile, { slot }: Tracked): void {
  forgetVersions(file, slot);
  for (const table of [LOG, OBJECTS]) file.run(`DELETE FROM ${table} WHERE slot = ?`, slot);
}

/** Notes that these tables have to be copied from the cluster. */
export function markIncomplete(file: AppFile, objects: Iterable<number>): void {
  file.set('incomplete', [...new Set([...file.get('incomplete'), ...objects])]);
}

/**
 * Returns the lower-case names of the replicated tables and of all views. Views are included
 * because writing to a view can change a replicated table through a trigger.
 */
export function sharedNames(file: AppFile): ReadonlySet<string> {
  const views = file.all<[string]>(`SELECT name FROM sqlite_schema WHERE type = 'view'`).flat();
  const keyed = loadTracked(file).filter(({ columns }) => keyColumns(columns).length > 0);
  return new Set([...views, ...keyed.map(({ object }) => object.name)].map(foldName));
}
