/**
 * Which database each path of an application has. A path keeps its database's name, also after the
 * file is deleted, so that no other path inherits its history, its grants or its connections.
 *
 * Each change is copied to a field of the database's stored settings, which the archive keeps. The
 * table `application_files` has the records of release 0.4, and gets no new rows.
 */

import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import type { Change } from '../../cluster/catalog/ask.ts';
import { MAIN } from '../../cluster/catalog/names.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import type { CatalogTable } from '../../cluster/catalog/table.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';

/** A path and its database. */
export interface FileRecord {
  /** Relative to the application's directory, if the file is in that. */
  readonly path: string;
  readonly database: string;
  /** The cluster that its placeholder names. It outlasts a recovery. Null in a record of 0.4. */
  readonly cluster: ClusterId | null;
  /** The SHA-256 of the file that was loaded last, or null if none was. */
  readonly hash: string | null;
  /** A path is `claimed` until its database has been created or loaded. */
  readonly state: 'claimed' | 'ready' | 'deleted';
  /** The group that had the content of a deleted file, or null. */
  readonly deletedGroup: GroupId | null;
}

/** The names of this many deleted files stay reserved. */
const DELETED_MAX = 10_000;

const TABLES: readonly Change[] = [
  [
    `CREATE TABLE IF NOT EXISTS application_paths (
      path TEXT PRIMARY KEY, database TEXT NOT NULL, cluster TEXT, hash TEXT,
      state TEXT NOT NULL, deletedGroup INTEGER
    ) STRICT`,
  ],
  ['CREATE INDEX IF NOT EXISTS application_paths_by_database ON application_paths (database)'],
  [
    `CREATE TABLE IF NOT EXISTS application_files (
      database TEXT, node TEXT, path TEXT NOT NULL, stamp TEXT, hash TEXT,
      PRIMARY KEY (database, node)
    ) STRICT`,
  ],
];

/** A load replaces the first group of `main`. If that is still there, the load was interrupted. */
const OF_OLD_RELEASE = `SELECT path, database, NULL AS cluster, NULL AS deletedGroup,
    (SELECT max(hash) FROM application_files WHERE database = f.database) AS hash,
    iif(hash NOTNULL AND database = '${MAIN}' AND 1 IN (SELECT id FROM databases),
      'claimed', 'ready') AS state
  FROM application_files AS f ORDER BY rowid`;

/** A fork or a renamed database has the field too, but under another name. */
const OF_ARCHIVE = `SELECT value ->> 'path' AS path, name AS database, 'ready' AS state,
    value ->> 'cluster' AS cluster, value ->> 'hash' AS hash, NULL AS deletedGroup
  FROM databases, json_each(settings, '$.files') WHERE value ->> 'database' = name`;

const COPY_TO_SETTINGS = `UPDATE databases SET settings = json_set(settings, '$.files', json((
    SELECT json_group_array(
      json_object('path', path, 'database', database, 'cluster', cluster, 'hash', hash))
    FROM application_paths WHERE database = ?1 AND state = 'ready')))
  WHERE name = ?1`;

/** What the catalog says about the application's files. Reads use this node's copy. */
export class FileRecords {
  readonly #table: CatalogTable;

  constructor(table: CatalogTable) {
    this.#table = table;
  }

  /** Returns one record for each path, including those that `inherited` returns. */
  async all(): Promise<readonly FileRecord[]> {
    const own = await this.#select('SELECT * FROM application_paths ORDER BY rowid');
    return [...own, ...(await this.inherited())];
  }

  /** Returns the records that only release 0.4 or the archive has left. Other reads lack them. */
  async inherited(): Promise<readonly FileRecord[]> {
    const own = await this.#table.readPairs('SELECT path, database FROM application_paths');
    const found = [...(await this.#select(OF_OLD_RELEASE)), ...(await this.#select(OF_ARCHIVE))];
    const newest = new Map(found.map((record) => [record.path, record]));
    return [...newest.values()].filter(({ path }) => !own.has(path));
  }

  async get(path: string): Promise<FileRecord | null> {
    const [record] = await this.#select('SELECT * FROM application_paths WHERE path = ?', path);
    return record ?? null;
  }

  of(database: string): Promise<readonly FileRecord[]> {
    return this.#select('SELECT * FROM application_paths WHERE database = ?', database);
  }

  /** Whether the application has never had a database. */
  async isEmpty(): Promise<boolean> {
    const sql = "SELECT * FROM application_paths WHERE state <> 'claimed' LIMIT 1";
    return (await this.#select(sql)).length === 0;
  }

  /** Adds records whose paths have none. */
  async inherit(records: readonly FileRecord[]): Promise<void> {
    const sql = 'INSERT OR IGNORE INTO application_paths VALUES (?, ?, ?, ?, ?, ?)';
    await this.#change(
      records.flatMap((one) => [insert(sql, one), [COPY_TO_SETTINGS, one.database]]),
    );
  }

  /** Adds a record, unless its path or its database has one. */
  async claim(record: FileRecord): Promise<void> {
    const sql = `INSERT OR IGNORE INTO application_paths SELECT ?1, ?2, ?3, ?4, ?5, ?6
      WHERE NOT EXISTS (SELECT 1 FROM application_paths WHERE database = ?2)`;
    await this.#change([insert(sql, record)]);
  }

  /** Gives a path the database that the user has chosen, in place of the database `former`. */
  async assign(record: FileRecord, former: string | null): Promise<void> {
    const { path, database } = record;
    await this.#change([
      ['DELETE FROM application_paths WHERE path = ? AND database <> ?', path, database],
      insert('INSERT OR IGNORE INTO application_paths VALUES (?, ?, ?, ?, ?, ?)', record),
      [COPY_TO_SETTINGS, former],
    ]);
  }

  /** Notes which file is loaded into a database. */
  async saveHash(database: string, hash: string): Promise<void> {
    await this.#change([
      ['UPDATE application_paths SET hash = ? WHERE database = ?', hash, database],
    ]);
  }

  /** Notes that the database of a path has its content. */
  async markReady({ path, database }: FileRecord): Promise<void> {
    await this.#change([
      ["UPDATE application_paths SET state = 'ready', deletedGroup = NULL WHERE path = ?", path],
      [COPY_TO_SETTINGS, database],
    ]);
  }

  /** Notes that the application has deleted a file, whose content `group` has. */
  async markDeleted(record: FileRecord, group: GroupId | null): Promise<void> {
    const deleted = { ...record, state: 'deleted', deletedGroup: group } as const;
    const prune = `DELETE FROM application_paths WHERE rowid IN (
      SELECT rowid FROM application_paths WHERE state = 'deleted'
      AND NOT EXISTS (SELECT 1 FROM databases WHERE name = database)
      ORDER BY rowid DESC LIMIT -1 OFFSET ${DELETED_MAX})`;
    await this.#change([
      insert('REPLACE INTO application_paths VALUES (?, ?, ?, ?, ?, ?)', deleted),
      ['DELETE FROM application_files WHERE path = ?', record.path],
      [prune],
    ]);
  }

  async #change(changes: readonly Change[]): Promise<void> {
    await this.#table.change([...TABLES, ...changes], STEP_MS);
    await this.#table.caughtUp(STEP_MS);
  }

  async #select(...query: Change): Promise<readonly FileRecord[]> {
    return (await this.#table.select(...query)) as unknown as readonly FileRecord[];
  }
}

/** Whether the settings of a database, and so its archive, have a copy of `record`. */
export function isInSettings(record: FileRecord, { stored }: DatabaseRecord): boolean {
  const { files = [] } = JSON.parse(stored) as { files?: readonly FileRecord[] };
  return files.some(({ path, database }) => path === record.path && database === record.database);
}

function insert(sql: string, record: FileRecord): Change {
  const { path, database, cluster, hash, state, deletedGroup } = record;
  return [sql, path, database, cluster, hash, state, deletedGroup];
}
