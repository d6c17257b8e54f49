import { foldName } from '../../base/text.ts';
import type { AppFile } from '../file/app-file.ts';
import { LOG, OBJECTS, VERSIONS, WAITING } from '../file/layout.ts';
import { type Column, keyColumns } from './columns.ts';
import type { SchemaObject } from './objects.ts';

/** A column of a table in this file. */
export interface TrackedColumn extends Column {
  /** The column's id in the cluster; 0 if it has none yet. */
  readonly id: number;
  /** The column's name in `Tracked.proposed`; null if the proposal does not include it. */
  readonly proposedAs: string | null;
}

/** The sidecar's stored state for one schema object in this file. */
export interface Tracked {
  readonly slot: number;
  /** The object as it was last seen. */
  object: SchemaObject;
  /** The columns, in change log order. They are kept when the table is dropped. */
  columns: readonly TrackedColumn[];
  /** A digest of the capture triggers and of the schema for which they were made. */
  capture: string;
  /** The last revision on which the file and the cluster agreed; 0: none. */
  revision: number;
  /** The definition last proposed, on top of revision `after`. It may be out of date. */
  proposed: { readonly sql: string | null; readonly after: number } | null;
  /** A scan skips rows of older revisions: the node that changed the table sends those again. */
  scanFrom: number;
  /** The table had rows before it had triggers, and they have not been scanned yet. */
  hasOwnRows: boolean;
  /** The next scan sends every row, because the cluster is new or has other shards. */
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

/** Forgets the versions of a table's rows. */
export function forgetVersions(file: AppFile, slot: number): void {
  for (const table of [VERSIONS, WAITING]) file.run(`DELETE FROM ${table} WHERE slot = ?`, slot);
}

/** Forgets an object that has no triggers any more. */
export function forget(file: AppFile, { slot }: Tracked): void {
  forgetVersions(file, slot);
  for (const table of [LOG, OBJECTS]) file.run(`DELETE FROM ${table} WHERE slot = ?`, slot);
}

/** Notes that these tables have to be copied from the cluster. */
export function markIncomplete(file: AppFile, objects: Iterable<number>): void {
  file.set('incomplete', [...new Set([...file.get('incomplete'), ...objects])]);
}

/** The tables whose rows are replicated, and all views, which may write to them; in lower case. */
export function sharedNames(file: AppFile): ReadonlySet<string> {
  const views = file.all<[string]>(`SELECT name FROM sqlite_schema WHERE type = 'view'`).flat();
  const keyed = loadTracked(file).filter(({ columns }) => keyColumns(columns).length > 0);
  return new Set([...views, ...keyed.map(({ object }) => object.name)].map(foldName));
}
