import { foldName } from '../../base/text.ts';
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
   * The cluster numbers the successive definitions of each object. This is the number of the last
   * definition that the local database shared with the cluster, or 0 if there was none.
   */
  revision: number;
  /**
   * The object's definition as this node last proposed it to the cluster, or null if there is no
   * proposal. `after` is how many definitions of the object the cluster had recorded at that time.
   */
  proposed: { readonly sql: string | null; readonly after: number } | null;
  /**
   * A revision number of the table's schema. A scan for unlogged changes does not send a modified
   * row if the row's last recorded write was under an older revision. A schema migration is assumed
   * to have modified that row, and the node that first ran the migration sends it.
   */
  scanFrom: number;
  /**
   * Whether the table still has to be scanned for rows that were written before the sidecar began
   * to record its changes.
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
  /** Why replication of the object is stopped; null if it is not stopped. */
  stopped: string | null;
}

/** All tracked objects. */
export function loadTracked(file: AppFile): Tracked[] {
  const rows = file.all<[string]>(`SELECT state FROM ${OBJECTS}`);
  return rows.map(([state]) => JSON.parse(state) as Tracked);
}

/** Saves a tracked object. Needs the write lock. */
export function saveTracked(file: AppFile, tracked: Tracked): void {
  const sql = `INSERT INTO ${OBJECTS} VALUES (?, ?)
    ON CONFLICT DO UPDATE SET state = excluded.state WHERE state != excluded.state`;
  file.run(sql, tracked.slot, JSON.stringify(tracked));
}

/** Begins to track an object that has no triggers yet. */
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

/** Deletes the stored row versions of a table, and its received rows that await a retry. */
export function forgetVersions(file: AppFile, slot: number): void {
  for (const table of [VERSIONS, WAITING]) file.run(`DELETE FROM ${table} WHERE slot = ?`, slot);
}

/** Deletes all stored state of an object. Its capture triggers must already have been dropped. */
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
