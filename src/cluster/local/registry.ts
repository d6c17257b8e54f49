import type { Caller } from '../../base/pure/caller.ts';
import type { ChainView } from '../../base/pure/chain-policy.ts';
import type { Commit, DroppedDatabase, HistoryWindow, Restored } from '../../base/pure/history.ts';
import type { PageOptions } from '../../base/pure/name-page.ts';
import type { PlacementControl } from '../../base/pure/placement.ts';
import type { RedundancyOptions, RedundancyReport } from '../../base/pure/redundancy.ts';
import type { Database } from '../../database/requests/database.ts';
import type { NodeReport } from '../../database/requests/report.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import type { ScriptOutcome } from '../../sqlite/request/script-part.ts';
import type { SessionState } from '../../sqlite/request/session-state.ts';
import type { NodeLogs } from './node-logs.ts';

/** What belongs to the cluster from which this one was separated. Without one, both are empty. */
export interface Origin {
  readonly clusters: readonly string[];
  /** The URL of its sink from `--cdc-config`, unless that is local to a node. */
  readonly sinks: readonly string[];
}

/** The description of a database that is returned to clients. */
export interface DatabaseInfo {
  readonly name: string;
  /** The id of the database's replication group. A load or a change of protocol changes it. */
  readonly id: number;
  readonly settings: DatabaseSettings;
  /** The nodes that have a copy. */
  readonly nodes: readonly string[];
  /** While the database moves, the nodes that will have a copy. */
  readonly movingTo?: readonly string[];
  /** The chain's nodes, if the database uses chain replication. */
  readonly chain?: ChainView;
  /** Only in a list, and only if this node has an earlier state of the database. */
  readonly history?: HistoryWindow;
}

/** Whether a database belongs in a list. */
export type Where = (name: string, settings: DatabaseSettings) => boolean;

/** A page of the list of databases. */
export interface DatabasePage {
  readonly databases: readonly DatabaseInfo[];
  /** The `after` of the next page. Undefined if this is the last one. */
  readonly next: string | undefined;
  /** How many databases match, on all pages. */
  readonly total: number;
  /** Whether a name is in the range of this page. */
  readonly covers: (name: string) => boolean;
}

/** Which commits of a database to list. */
export interface CommitsRequest {
  /** The time or log index at which the list begins, going back. Null for the newest commit. */
  readonly at: string | null;
  readonly limit: number;
  readonly isSchemaOnly: boolean;
}

/** The moment of a fork or a restore, and its client. */
export interface PastRequest {
  /** A time in RFC 3339, or a log index. Null for the last state. */
  readonly at: string | null;
  /** If this client disconnects, the work is given up. */
  readonly caller?: Caller | undefined;
}

/** A request for a restore. */
export interface RestoreRequest extends PastRequest {
  /** Whether to go ahead even if no node can keep the undo. */
  readonly isForced?: boolean | undefined;
}

/** Options of a load. */
export interface LoadOptions {
  /** If this client disconnects, the load is given up. */
  readonly caller?: Caller | undefined;
  /** Whether to replace a database even if it has no leader. */
  readonly isForced?: boolean | undefined;
  /** Whether FTS3 and FTS4 tables become FTS5 tables. */
  readonly convertsFts?: boolean | undefined;
  /** Whether the load fails instead of creating the database. */
  readonly mustExist?: boolean;
  /** The setting `copies`, if the load creates the database. Default: that of the node. */
  readonly copies?: number;
}

/** A new position for a sink, and the conditions for saving it. */
export interface SinkPosition {
  /** The id of the database. */
  readonly id: number;
  /** The name of the sink. */
  readonly name: string;
  readonly url: string;
  /** Save `to` only if the currently stored position is in this list. '' means none is stored. */
  readonly from: readonly string[];
  readonly to: string;
}

/** The signed tokens that are bound to one database. */
export interface TokenRegistry {
  /** `options` are `TokenOptions`. @throws {QuorliteError} `unknown-database`, `invalid-request` */
  issue(name: string, options: object): Promise<string>;
  /**
   * Like `DatabaseRegistry.find`, but no request reaches another database that has the name.
   * @throws {QuorliteError} `unauthorized` if the name belongs to another database
   */
  find(name: string, identity: string): Promise<Database>;
}

/** Finds and manages the databases of a cluster by name. Available on every node. */
export interface DatabaseRegistry {
  /** The default database, for requests that do not name one. */
  readonly main: Database;
  readonly tokens: TokenRegistry;
  readonly placement: PlacementControl;
  /** Asks all members which losses of nodes would be survived. It needs no majority. */
  redundancy(options?: RedundancyOptions): Promise<RedundancyReport>;
  /** Like `Database.remove`, even if the node may have the only intact copy of some data. */
  removeAcceptingLoss(id: string, timeoutMs: number): Promise<void>;
  /** Deletes a stored loss for all nodes. Resolves with false if no loss has the id. */
  dismissLoss(id: number, timeoutMs: number): Promise<boolean>;
  /**
   * Returns the database called `name`.
   * @throws {QuorliteError} `unknown-database`, listing the existing names
   */
  find(name: string): Promise<Database>;
  /** Lists the databases known locally, without contacting other nodes. */
  known(): readonly DatabaseInfo[];
  /** The same for one name. */
  knownAs(name: string): DatabaseInfo | undefined;
  origin(): Promise<Origin>;
  /** Like `known`, for one page. It describes no other database. */
  knownPage(options: PageOptions, where?: Where): DatabasePage;
  /** Catches up with the cluster, then lists all databases, sorted by name. */
  list(timeoutMs: number): Promise<readonly DatabaseInfo[]>;
  /** Like `list`, for one page. @throws {QuorliteError} `invalid-request` for unusable options */
  listPage(options: PageOptions, timeoutMs: number): Promise<DatabasePage>;
  /** Waits until this node has what the others have. Returns how many databases it still lacks. */
  lacking(timeoutMs: number): Promise<number>;
  /** Creates an empty database. @throws {QuorliteError} `name-taken`, `invalid-request` */
  create(name: string, timeoutMs: number, settings?: unknown): Promise<DatabaseInfo>;
  /** Changes a database's settings. @throws {QuorliteError} if the new settings are invalid */
  configure(name: string, change: unknown, timeoutMs: number): Promise<DatabaseInfo>;
  /** Saves a sink's position. Returns false if the sink or its database has changed or is gone. */
  saveSinkPosition(position: SinkPosition, timeoutMs: number): Promise<boolean>;
  /** Renames a database. It keeps its change history, its sinks and its stored replies. */
  rename(name: string, to: string, timeoutMs: number): Promise<void>;
  /** Creates the database `to` as an independent copy of `name`, now or as it was `at`. */
  fork(name: string, to: string, request?: PastRequest): Promise<DatabaseInfo>;
  /**
   * Replaces a database with its state at an RFC 3339 time or a log index, or brings back one that
   * was dropped. Only that works without `at`.
   * @throws {QuorliteError} `not-kept` if no node has that state; the message says what they have
   */
  restore(name: string, request: RestoreRequest): Promise<Restored>;
  /** Lists commits of a database, which may have been dropped, newest first. */
  commits(name: string, request: CommitsRequest, caller?: Caller): Promise<readonly Commit[]>;
  /** Lists the dropped databases that can be brought back. Call `list` first. */
  dropped(isWanted?: (name: string) => boolean): Promise<readonly DroppedDatabase[]>;
  /** Returns the settings of each database that has a name or ended with it, newest first. */
  lastSettings(name: string, timeoutMs: number): Promise<readonly DatabaseSettings[]>;
  /** Deletes the history of the dropped databases of a name. @throws {QuorliteError} if none */
  erase(name: string, timeoutMs: number): Promise<void>;
  /**
   * Creates or replaces the database `name` from a SQLite file or a script. The old content stays
   * in use until the whole file is received and checked.
   * @throws {QuorliteError} `invalid-request` if the file is invalid or damaged; `disk-full`
   */
  load(
    name: string,
    pieces: AsyncIterable<Uint8Array>,
    options?: LoadOptions,
  ): Promise<DatabaseInfo & { readonly warnings?: readonly string[] }>;
  /** Like `load`, but a script adds to the database. `script` is null for a SQLite file. */
  add(
    name: string,
    pieces: AsyncIterable<Uint8Array>,
    options: LoadOptions & {
      readonly timeoutMs: number;
      /** The session in which a script runs. The result then has its next state. */
      readonly session?: SessionState | undefined;
    },
  ): Promise<{
    readonly script: ScriptOutcome | null;
    readonly session?: SessionState | undefined;
    readonly warnings: readonly string[];
  }>;
  /** Returns this node's metrics, or null if it is not in a cluster. */
  report(): NodeReport | null;
  /** Returns how far this node's logs go, or null if it is not in a cluster. */
  logs(): NodeLogs | null;
  /** Drops a database, and returns warnings. With `isForced`, it needs no leader. */
  drop(name: string, timeoutMs: number, isForced?: boolean): Promise<readonly string[]>;
}
