import { dirname } from 'node:path';

import type { NodeId } from '../../base/pure/ids.ts';
import type { Change } from '../catalog/ask.ts';
import { STEP_MS } from '../catalog/parts.ts';
import type { CatalogTable } from '../catalog/table.ts';

/** The path under which the application uses a database on one node. */
export interface FileRecord {
  readonly database: string;
  readonly node: NodeId;
  readonly path: string;
  /** The stamp of the node's own file when it was found to be the loaded one, or null. */
  readonly stamp: string | null;
  /** The SHA-256 of the file that was loaded, or null if none was. */
  readonly hash: string | null;
}

/** What a node has at a path. */
export interface Finding extends Pick<FileRecord, 'node' | 'stamp' | 'hash'> {
  /** The paths of all SQLite files in the same folder, or null if they are too many. */
  readonly neighbors: readonly string[] | null;
}

const FILES = `CREATE TABLE IF NOT EXISTS application_files (
  database TEXT, node TEXT, path TEXT NOT NULL, stamp TEXT, hash TEXT, PRIMARY KEY (database, node)
) STRICT`;

const FOLDERS = `CREATE TABLE IF NOT EXISTS application_folders (
  folder TEXT, node TEXT, files TEXT, PRIMARY KEY (folder, node)
) STRICT`;

/** What the catalog says about the application's files. Reads use this node's copy. */
export class FileRecords {
  readonly #table: CatalogTable;

  constructor(table: CatalogTable) {
    this.#table = table;
  }

  all(): Promise<readonly FileRecord[]> {
    return this.#select('SELECT * FROM application_files ORDER BY rowid');
  }

  of(database: string): Promise<readonly FileRecord[]> {
    const sql = 'SELECT * FROM application_files WHERE database = ? ORDER BY rowid';
    return this.#select(sql, database);
  }

  async isEmpty(): Promise<boolean> {
    return (await this.#select('SELECT * FROM application_files LIMIT 1')).length === 0;
  }

  /** Saves records of one database. Those that name another loaded file are outdated then. */
  async save(records: readonly FileRecord[]): Promise<void> {
    const changes = records.flatMap(({ database, node, path, stamp, hash }): Change[] => [
      ['DELETE FROM application_files WHERE database = ? AND hash <> ?', database, hash],
      ['REPLACE INTO application_files VALUES (?, ?, ?, ?, ?)', database, node, path, stamp, hash],
    ]);
    await this.#table.change([[FILES], ...changes], STEP_MS);
  }

  /** Notes which SQLite files the nodes have in `folder`. */
  async saveFolders(folder: string, findings: readonly Finding[]): Promise<void> {
    const sql = 'REPLACE INTO application_folders VALUES (?, ?, ?)';
    const changes = findings.map(({ node, neighbors }): Change => [
      sql,
      folder,
      node,
      neighbors && JSON.stringify(neighbors),
    ]);
    await this.#table.change([[FOLDERS], ...changes], STEP_MS);
  }

  /** Whether `node` had no SQLite file at `path` when it was last asked about that folder. */
  async lacks(node: NodeId, path: string): Promise<boolean> {
    const sql = `SELECT 1 FROM application_folders WHERE folder = ? AND node = ?
      AND files IS NOT NULL AND ? NOT IN (SELECT value FROM json_each(files))`;
    return (await this.#table.select(sql, dirname(path), node, path)).length > 0;
  }

  async #select(...query: Change): Promise<readonly FileRecord[]> {
    return (await this.#table.select(...query)) as unknown as readonly FileRecord[];
  }
}
