/** The sync clients of Turso and libSQL behind one interface. */

import { importClient } from './clients.ts';

/** A replica in a local file. */
export interface Replica {
  sync(): Promise<unknown>;
  rows(sql: string): Promise<unknown[][]>;
  /** Runs statements, and returns when the cluster has them. */
  write(sql: string): Promise<unknown>;
  close(): unknown;
}

/** Turso's replica can also write without the cluster. */
export interface OfflineReplica extends Replica {
  writeLocally(sql: string): Promise<unknown>;
  push(): Promise<unknown>;
}

/** Opens a replica of each kind in the file `path`. */
export interface SyncClients {
  turso(path: string, url: string, options?: object): Promise<OfflineReplica>;
  libsql(path: string, url: string, options?: object): Promise<Replica>;
}

/** The names of the clients. */
export const KINDS = ['turso', 'libsql'] as const;

/** Loads both packages. */
export function syncClients(): Promise<SyncClients> {
  return importClient('replicas') as Promise<SyncClients>;
}

/** A table of which four rows fill a page, and a query whose result shows any change to it. */
export const TABLE = 'CREATE TABLE t (id INTEGER PRIMARY KEY, v)';
export const SUMMARY = 'SELECT count(*), total(id), total(length(v)), max(v) FROM t';

/** Returns a statement that adds rows to `TABLE`. */
export function fill(rows: number): string {
  return `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
    INSERT INTO t (v) SELECT hex(randomblob(450)) FROM n`;
}
