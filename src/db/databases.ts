import type { ChainView } from '../base/chain-policy.ts';
import type { Reader } from '../base/reader.ts';
import type { DatabaseSettings } from '../command/database-settings.ts';
import type { Database } from './database.ts';
import type { NodeReport } from './report.ts';

/** A database of the cluster, for people. */
export interface DatabaseInfo {
  readonly name: string;
  /** Its group's number; with another name or content it gets another one. */
  readonly id: number;
  readonly settings: DatabaseSettings;
  /** Its nodes, if it is on a chain. */
  readonly chain?: ChainView;
}

/** The databases of a cluster by name, as every node has them. */
export interface Databases {
  /** The one that requests without a name are for. */
  readonly main: Database;
  /**
   * The database of a name.
   *
   * @throws {QuorliteError} `unknown-database`, with the names that there are
   */
  find(name: string): Promise<Database>;
  /** Those that this node knows of; nobody is asked. */
  known(): readonly DatabaseInfo[];
  /** All that there are now, by name. */
  list(timeoutMs: number): Promise<readonly DatabaseInfo[]>;
  /** Makes an empty one. @throws {QuorliteError} `name-taken`, `invalid-request` */
  create(name: string, timeoutMs: number, settings?: unknown): Promise<DatabaseInfo>;
  /** Changes some of its settings. @throws {QuorliteError} as `checkSettings` does */
  configure(name: string, change: unknown, timeoutMs: number): Promise<DatabaseInfo>;
  /** Gives another name to a copy of it, and drops it; requests wait meanwhile, or are refused. */
  rename(name: string, to: string, timeoutMs: number): Promise<void>;
  /** Makes another database with the content that `name` has now; both go their own ways then. */
  fork(name: string, to: string): Promise<DatabaseInfo>;
  /**
   * Puts a SQLite file in the place of the database `name`, or makes one of it. Until all of it is
   * there and checked, the old content is used.
   *
   * @throws {QuorliteError} `invalid-request` when it is no such file, or damaged; `disk-full`
   */
  load(name: string, pieces: AsyncIterable<Uint8Array>, reader?: Reader): Promise<DatabaseInfo>;
  /** What this node counts; null while it is in no cluster. */
  report(): NodeReport | null;
  /** Removes it, with all of its data. */
  drop(name: string, timeoutMs: number): Promise<void>;
}
