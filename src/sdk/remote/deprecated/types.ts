/** The types of `QuorliteClient`, the client of release 0.1. */

import type { CallOptions, QueryOptions } from '../../api/options.ts';
import type { Parameter } from '../../api/value.ts';

/** Options of the constructor. */
export interface ClientOptions {
  /** One or more node addresses: `http://host:port` or `host:port`. */
  readonly endpoints: readonly string[];
  /** Time limit for each call, including retries. Default 30,000. */
  readonly timeoutMs?: number;
  /** Time limit for connecting to one node. Default 2,000. */
  readonly connectTimeoutMs?: number;
  /** Whether to discover the other nodes of the cluster. Default true. */
  readonly discover?: boolean;
  /** Whether integers beyond 2^53 are returned as bigints, instead of rounded. Default true. */
  readonly exactIntegers?: boolean;
  /** Maximum number of connections per node. Default 64. */
  readonly socketsMax?: number;
}

/** Options of `QuorliteClient.execute`. */
export interface WriteOptions extends CallOptions {
  /** Whether the first error rolls back all statements. Only `QuorliteClient` reads this. */
  readonly transaction?: boolean;
}

/** Options of a read, for `connect` and for `QuorliteClient`. */
export interface ReadOptions extends QueryOptions, WriteOptions {
  /** The name of `maxStalenessMs` in `QuorliteClient`. Only that class reads this. */
  readonly freshnessMs?: number;
}

/** A parameter. A whole number is bound as INTEGER. */
export type BindValue = Parameter;

/** SQL with its parameters: an array for `?`, or an object for `:name`, `@name` and `$name`. */
export interface BoundStatement {
  readonly sql: string;
  readonly params?: readonly BindValue[] | Readonly<Record<string, BindValue>>;
}

/** One statement, with or without parameters. */
export type StatementInput = string | BoundStatement;

/** The statements of one request. */
export type StatementsInput = StatementInput | readonly StatementInput[];

/** A value in a row. Booleans come from columns that are declared BOOLEAN. */
export type RowValue = Parameter;

/** The result of a statement that has columns. */
export interface RowsResult {
  readonly kind: 'rows';
  readonly columns: readonly string[];
  /** The declared types in lower case. A column without one has the type of its first value. */
  readonly types: readonly string[];
  readonly rows: readonly (readonly RowValue[])[];
}

/** The result of a statement that has no columns. */
export interface ChangeResult {
  readonly kind: 'change';
  readonly lastInsertId: number | bigint;
  readonly rowsAffected: number;
}

/** The result of a statement that SQLite rejected. */
export interface FailedResult {
  readonly kind: 'error';
  readonly message: string;
}

/** The result of one statement. */
export type StatementResult = RowsResult | ChangeResult | FailedResult;

/** The response to a request. */
export interface Results {
  /** One result per statement. With `transaction`, they end at the first error. */
  readonly results: readonly StatementResult[];
  /** The log index of a write, or of a linearizable or strong read; 0 for other reads. */
  readonly index: number;
  /** The client address of the node that executed the request. */
  readonly servedBy: string;
}

/** A JSON value. Integers beyond 2^53 are bigints. */
export type Json =
  | null
  | boolean
  | number
  | bigint
  | string
  | readonly Json[]
  | { readonly [name: string]: Json };
