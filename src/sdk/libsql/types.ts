/**
 * The types of libSQL's client interface, copied from `@libsql/core/api` 0.18 to avoid depending on
 * that package. The tests in test/compat compare them with the originals.
 */

/** A value in a row. */
export type Value = null | string | number | bigint | ArrayBuffer;

/** A statement parameter. */
export type InValue = Value | boolean | Uint8Array | Date;

/** Statement parameters: an array for `?`, or an object for named parameters. */
export type InArgs = InValue[] | Record<string, InValue>;

/** A statement, given as a SQL string or as an object with SQL and parameters. */
export type InStatement = string | { sql: string; args?: InArgs | undefined };

/** The transaction mode. Every mode except `read` allows writes. */
export type TransactionMode = 'write' | 'read' | 'deferred';

/** How INTEGER values are returned. With `number`, a value outside the safe range is an error. */
export type IntMode = 'number' | 'bigint' | 'string';

/** A row whose values are accessible by position and by column name. */
export interface Row {
  length: number;
  [place: number]: Value;
  [name: string]: Value;
}
