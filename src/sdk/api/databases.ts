import { isDate } from 'node:util/types';

import type { ChainView } from '../../base/pure/chain-policy.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Commit, DroppedDatabase, HistoryWindow, Restored } from '../../base/pure/history.ts';
import type { PageOptions } from '../../base/pure/name-page.ts';
import type { MoveOptions, PlacementReport } from '../../base/pure/placement.ts';
import { isBytes } from '../../base/pure/realms.ts';
import { emitWarning } from '../../base/system/warning.ts';
import type { TokenOptions } from '../../cluster/users/token-options.ts';
import { readUserFile } from '../../sqlite/load/user-file.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import { typeNameOf } from './rules.ts';

/** A database of the cluster. */
export interface DatabaseInfo {
  readonly name: string;
  /** The id changes when the content of the database is replaced. */
  readonly id: number;
  readonly settings: DatabaseSettings;
  /** The nodes that have a copy. A node of release 0.3 does not send them. */
  readonly nodes?: readonly string[];
  /** While the database moves, the nodes that will have a copy. */
  readonly movingTo?: readonly string[];
  /** The nodes of the chain, if the database uses chain replication. */
  readonly chain?: ChainView;
  /** How far back the database can be restored. Absent if the node has no earlier state of it. */
  readonly history?: HistoryWindow;
}

/** A moment in the past of a database: a time, as a `Date` or in RFC 3339, or a log index. */
export type At = Date | string | number;

/** Options of `Databases.fork` and `Databases.restore`. */
export interface PastOptions {
  /** Uses the state after the last commit up to this moment. */
  readonly at?: At;
}

/** Options of `Databases.restore`. */
export interface RestoreOptions extends PastOptions {
  /** Goes ahead even if no node has room to keep the present content for an undo. */
  readonly force?: boolean;
}

/** Options of `Databases.history`. */
export interface HistoryOptions {
  /** Leaves out the commits after this moment. */
  readonly at?: At;
  /** From 1 to 10,000. Default: 100. */
  readonly limit?: number;
  /** Lists only the commits that change the schema. */
  readonly schema?: boolean;
}

/** Where a SQLite file or an SQL script comes from: its path, or its bytes. */
export type DatabaseSource = string | Uint8Array | AsyncIterable<Uint8Array>;

/**
 * Manages the databases of the cluster. The database `main` always exists. A database name consists
 * of 1 to 64 letters, digits, `_`, `-` or `.`.
 */
export interface Databases {
  /**
   * Returns all databases, or a page of them, sorted by name. A page that is not full is the last.
   *
   * @example
   * const names = (await db.databases.list()).map(({ name }) => name);
   * const page = await db.databases.list({ match: 'tenant-*', after: 'tenant-17', limit: 100 });
   */
  list(options?: PageOptions): Promise<readonly DatabaseInfo[]>;

  /**
   * Creates an empty database.
   *
   * @throws {QuorliteError} `name-taken`, or `invalid-request` when the name cannot be used
   *
   * @example
   * await db.databases.create('library');
   * await db.database('library').execute`CREATE TABLE book (title TEXT)`;
   * await db.databases.create('prices', { protocol: 'chain' });
   */
  create(name: string, settings?: Partial<DatabaseSettings>): Promise<void>;

  /**
   * Changes settings of a database on every node, effective from the next request. A node that
   * does not respond within 5 s gets them later. Changing `protocol` copies the database, as
   * `fork` does.
   *
   * @throws {QuorliteError} `unknown-database`, or `invalid-request` if a setting is invalid
   *
   * @example
   * await db.databases.create('small');
   * await db.databases.configure('small', { maxBytes: 1_000_000 });
   */
  configure(name: string, change: Partial<DatabaseSettings>): Promise<void>;

  /**
   * Renames a database. Later requests that use the old name are rejected. No data is copied.
   *
   * @throws {QuorliteError} `unknown-database`, `name-taken`, and others
   *
   * @example
   * await db.databases.rename('shop', 'shop-2026');
   */
  rename(name: string, to: string): Promise<void>;

  /**
   * Starts moving a database to these nodes. It needs the setting `copies`, and that many nodes.
   * `cluster.placement()` shows the progress.
   *
   * @throws {QuorliteError} `unknown-database`; `invalid-request` if the nodes do not suit
   */
  move(name: string, nodes: readonly string[], options?: MoveOptions): Promise<PlacementReport>;

  /**
   * Creates an independent copy of a database. Later writes to one do not affect the other. With
   * `at`, it copies an earlier state.
   *
   * @throws {QuorliteError} `unknown-database`, `name-taken`, `not-kept`, and others
   *
   * @example
   * await db.databases.fork('main', 'experiment');
   * await db.database('experiment').execute`DELETE FROM city`;
   */
  fork(name: string, to: string, options?: PastOptions): Promise<void>;

  /**
   * Replaces a database with an earlier state, or brings back a dropped one. Only that works
   * without `at`. The result has the log index that undoes the restore.
   *
   * @throws {QuorliteError} `not-kept` if no node has that state; the message says what they have.
   *   `invalid-request` if no node could keep the undo
   *
   * @example
   * await db.databases.create('notes');
   * const { index } = await db.database('notes').execute`CREATE TABLE note (text)`;
   * await db.database('notes').execute`DROP TABLE note`;
   * await db.databases.restore('notes', { at: index });
   */
  restore(name: string, options?: RestoreOptions): Promise<Restored>;

  /**
   * Lists the commits of a database, newest first.
   *
   * @throws {QuorliteError} `unknown-database`; `not-kept` if it keeps no history
   *
   * @example
   * const [lastMigration] = await db.databases.history('main', { schema: true, limit: 1 });
   */
  history(name: string, options?: HistoryOptions): Promise<readonly Commit[]>;

  /**
   * Lists the dropped databases that `restore` can bring back, newest first.
   *
   * @example
   * const names = (await db.databases.dropped()).map(({ name }) => name);
   */
  dropped(): Promise<readonly DroppedDatabase[]>;

  /**
   * Replaces or creates a database from a SQLite file or an SQL dump, which may be compressed.
   * Requests see the old content until the whole file has been received and verified.
   *
   * @throws {QuorliteError} `invalid-request` if the file is corrupt, or a statement fails;
   *   `disk` if it cannot be read
   *
   * @example
   * await db.backup(`${folder}/monday.db`);
   * await db.databases.load('monday', `${folder}/monday.db`);
   */
  load(name: string, source: DatabaseSource, options?: LoadOptions): Promise<void>;

  /**
   * Deletes a database. Its data stays on the nodes until its history has expired.
   *
   * @throws {QuorliteError} `unknown-database`, and others
   *
   * @example
   * await db.databases.drop('shop');
   */
  drop(name: string, options?: DropOptions): Promise<void>;

  /**
   * Deletes the history of all dropped databases with this name from the nodes, for good.
   *
   * @throws {QuorliteError} `unknown-database`; `invalid-request` if it is not dropped
   *
   * @example
   * await db.databases.create('secret');
   * await db.databases.drop('secret');
   * await db.databases.erase('secret');
   */
  erase(name: string): Promise<void>;

  /**
   * Returns a signed token that opens this database, and no later one of its name. The nodes need
   * a private key in `jwtKey`. See docs/reference/security.md.
   *
   * @throws {QuorliteError} `unknown-database`; `invalid-request` if the node has no private key
   *
   * @example
   * const token = await db.databases.token('shop', { readOnly: true, expiresInMs: 3_600_000 });
   */
  token(name: string, options?: TokenOptions): Promise<string>;

  /**
   * Applies the SQL files of `folder` to many databases, as `Quorlite.migrate` does to one. It
   * tries one database first, and then a few at a time. See docs/guide/migrations.md.
   *
   * @throws {QuorliteError} if no database matches, the first one fails, or the cluster is lost.
   *   Other failures are in the result
   *
   * @example
   * const { failed } = await db.databases.migrate(folder, { match: 'shop*' });
   * for (const { name, error } of failed) console.error(name, error.message);
   */
  migrate(folder: string | URL, options: MigrateAllOptions): Promise<MigrationReport>;
}

/** The part of `Databases` that a node does. The rest runs in the client. */
export type NodeOperations = Omit<Databases, 'migrate'>;

/** Enough to share the syncs of the journal, and few enough to leave room for other requests. */
export const CONCURRENCY = 8;
/** The connections that a client has to one node by default. */
export const CONCURRENCY_MAX = 64;

/** Options of `Databases.migrate`. */
export interface MigrateAllOptions {
  /** The databases: a name in which `*` stands for any text, such as `tenant-*`. */
  readonly match: string;
  /** The database to try first, such as the template. Default: the first that matches. */
  readonly first?: string | undefined;
  /** How many databases are migrated at a time, from 1 to 64. Default: 8. */
  readonly concurrency?: number;
  /** Is called after each database. */
  readonly onProgress?: (progress: MigrationProgress) => void;
  /** The time limit for one file in one database. */
  readonly timeoutMs?: number;
  /** Stops the run. A file that was sent may still be applied. */
  readonly signal?: AbortSignal;
}

/** The state of `Databases.migrate` after the database `name`. */
export interface MigrationProgress {
  readonly name: string;
  /** Why this database failed, or null. */
  readonly error: Error | null;
  readonly done: number;
  /** It grows if databases are created during the run. */
  readonly total: number;
}

/** The result of `Databases.migrate`, sorted by name. It omits databases that were dropped. */
export interface MigrationReport {
  /** The databases that lacked a file, and now have all. */
  readonly migrated: readonly string[];
  /** The databases that already had all files. */
  readonly unchanged: readonly string[];
  /** The databases that may still lack a file. */
  readonly failed: readonly { readonly name: string; readonly error: Error }[];
}

/** Options for dropping or replacing a database. */
export interface ForceOptions {
  /**
   * Goes ahead even if the database has no leader. Use it only if its nodes are lost: one that is
   * merely cut off may still acknowledge writes to the old content.
   */
  readonly force?: boolean;
}

/** Options of `Databases.drop`. */
export interface DropOptions extends ForceOptions {
  /** Is told if no node has room to keep the content. Default: a process warning. */
  readonly onWarning?: (message: string) => void;
}

/** Options of `Databases.load`. */
export interface LoadOptions extends ForceOptions {
  /** Turns FTS3 and FTS4 tables, which quorlite cannot use, into FTS5 tables. */
  readonly convertFts?: boolean;
  /**
   * Is told about each part of the file that quorlite cannot use, and if no node has room to keep
   * the earlier content. Default: a process warning.
   */
  readonly onWarning?: (message: string) => void;
}

/** Returns a moment as the nodes take it. They refuse an invalid `Date`. */
export function atText(at: At | undefined): string | null {
  if (at === undefined) return null;
  return isDate(at) && !Number.isNaN(at.getTime()) ? at.toISOString() : String(at);
}

/** Passes the warnings of a load or a drop to its caller. */
export function reportWarnings(options: DropOptions, warnings: readonly string[] = []): void {
  for (const warning of warnings)
    if (options.onWarning === undefined) emitWarning(warning, { type: 'QuorliteWarning' });
    else options.onWarning(warning);
}

/** Reads `source` in chunks. @throws {QuorliteError} `disk` if reading fails */
export async function* piecesOf(source: DatabaseSource): AsyncGenerator<Uint8Array> {
  try {
    if (isBytes(source)) yield source;
    else if (typeof source === 'string') yield* readUserFile(source);
    else for await (const piece of source) yield bytesOf(piece);
  } catch (cause) {
    if (cause instanceof QuorliteError && typeof source === 'string') throw cause;
    const text = `Cannot read the data to load: ${messageOf(cause)}`;
    throw new QuorliteError('disk', text, { cause });
  }
}

/** A stream yields strings if it has an encoding. */
function bytesOf(piece: unknown): Uint8Array {
  if (isBytes(piece)) return piece;
  if (typeof piece === 'string') return Buffer.from(piece);
  throw new TypeError(`the stream must yield bytes, not ${typeNameOf(piece)}`);
}
