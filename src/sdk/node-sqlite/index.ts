/** `quorlite/node-sqlite`: the interface of `node:sqlite`. See docs/reference/drivers.md. */

import { backup as backUp } from './backup.ts';
import { constants } from './constants.ts';
import { Constructor } from './database.ts';
import { Session as SessionClass } from './session.ts';
import { StatementSync as StatementClass } from './statement.ts';
import type * as types from './types.ts';

export type {
  AggregateOptions,
  ApplyChangesetOptions,
  BackupOptions,
  BackupProgressInfo,
  CreateSessionOptions,
  DatabaseLimits,
  DatabaseSyncOptions,
  DeserializeOptions,
  FunctionOptions,
  ModuleOptions,
  PrepareOptions,
  SQLInputValue,
  SQLOutputValue,
  SQLTagStore,
  StatementColumnMetadata,
  StatementResultingChanges,
} from './types.ts';

/** Opens a database. */
export const DatabaseSync: types.DatabaseConstructor = Constructor;
/** A connection. */
export type DatabaseSync = types.DatabaseSync;

/** The class of prepared statements. */
export const StatementSync = StatementClass as unknown as types.Closed<types.StatementSync>;
/** A prepared statement. */
export type StatementSync = types.StatementSync;

/** The class of sessions. */
export const Session = SessionClass as unknown as types.Closed<types.Session>;
/** Records the changes of a connection. */
export type Session = types.Session;

/** Writes an ordinary file, and resolves to the number of its pages. */
export const backup: types.Backup = backUp;

const sqlite: {
  Database: typeof DatabaseSync;
  DatabaseSync: typeof DatabaseSync;
  Statement: typeof StatementSync;
  StatementSync: typeof StatementSync;
  Session: typeof Session;
  constants: typeof constants;
  backup: typeof backup;
} = {
  Database: DatabaseSync,
  DatabaseSync,
  Statement: StatementSync,
  StatementSync,
  Session,
  constants,
  backup,
};

// Node 26 has the shorter names too.
export { constants, DatabaseSync as Database, StatementSync as Statement };

// oxlint-disable-next-line import/no-default-export -- the original has one
export { sqlite as default, sqlite as 'module.exports' };
