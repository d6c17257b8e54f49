/** `quorlite/better-sqlite3`: the interface of `better-sqlite3`. See docs/reference/drivers.md. */

import { Constructor } from './database.ts';
import { SqliteError as ErrorConstructor } from './errors.ts';
import type * as types from './types.ts';

export type {
  AggregateOptions,
  BackupMetadata,
  BackupOptions,
  ColumnDefinition,
  Database,
  Options,
  PragmaOptions,
  RegistrationOptions,
  RunResult,
  SerializeOptions,
  Statement,
  Transaction,
} from './types.ts';

const BetterSqlite3: types.DatabaseConstructor = Constructor;

// oxlint-disable-next-line typescript/no-namespace -- applications write `Database.Statement`
declare namespace BetterSqlite3 {
  type AggregateOptions = types.AggregateOptions;
  type BackupMetadata = types.BackupMetadata;
  type BackupOptions = types.BackupOptions;
  type ColumnDefinition = types.ColumnDefinition;
  type Database = types.Database;
  type Options = types.Options;
  type PragmaOptions = types.PragmaOptions;
  type RegistrationOptions = types.RegistrationOptions;
  type RunResult = types.RunResult;
  type SerializeOptions = types.SerializeOptions;
  type SqliteError = types.SqliteErrorConstructor;
  type Statement<Values extends types.Bindings = unknown[], Row = unknown> = types.Statement<
    Values,
    Row
  >;
  type Transaction<Body extends types.AnyFunction = types.AnyFunction> = types.Transaction<Body>;
}

/** The class of the errors that SQLite reports. */
export const SqliteError: types.SqliteErrorConstructor = ErrorConstructor;

/** An error that SQLite has reported. */
export type SqliteError = types.SqliteError;

// oxlint-disable-next-line import/no-default-export -- the original has one
export { BetterSqlite3 as default, BetterSqlite3 as 'module.exports' };
