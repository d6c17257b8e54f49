import { foldName } from '../../base/text.ts';
import type { AppFile } from '../file/app-file.ts';
import { LOG, OBJECTS, VERSIONS, WAITING } from '../file/layout.ts';
import { type Column, keyColumns } from './columns.ts';
import type { SchemaObject } from './objects.ts';

/** A column of a table in this file. */
export interface TrackedColumn extends Column {
  /** The column's id in the cluster; 0 if it has none yet. */
  readonly id: number;
  /** The column's name in the definition last proposed to the cluster; null if it was not in it. */
  readonly proposedAs: string | null;
}

/** The sidecar's stored state for one schema object in this file. */
export interface Tracked {
  /** The object's id in this file. Other files may use a different slot for the same object. */
  readonly slot: number;
  /** The object's definition when the file's schema was last read. */
  object: SchemaObject;
  /** The columns, in change log order. They are kept when the table is dropped. */
  columns: readonly TrackedColumn[];
  /** A digest of the capture triggers and of the schema for which they were made. */
  capture: string;
  /** The number of the last revision on which the file and the cluster agreed, or 0 if none. */
  revision: number;
  /**
   * The definition last proposed to the cluster, or null if there is none. `after` is the number of
   * revisions that the cluster had then. The application may have changed the object again since.
   */
  proposed: { readonly sql: string | null; readonly after: number } | null;
  /**
   * A scan ignores changes in rows that were last written before this schema revision. Such changes
   * come from a migration, and the node that first ran the migration sends them.
   */
  scanFrom: number;
  /** Whether the table has rows that predate its capture triggers and are not scanned yet. */
  hasOwnRows: boolean;
  /** Whether the next scan must send every row, because the set of shards has changed. */
  needsResend: boolean;
  /**
   * Whether rows have disappeared without a logged DELETE. Other nodes delete them only after the
   * operator confirms it.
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
